import { MAX_MESSAGE_LENGTH } from '../../src/shared/base/explanation.ts';
import { eventType } from '../../src/shared/kube/events/reasons.ts';
import type { Message, Section } from './section.ts';

const INTRODUCTION = `# Messages

These are the Events as users see them. \`make generate\` writes this file by running the real code on the samples in \`tools/messages/\`.
It is the one test of wording, so read its diff. Other tests assert names and commands, and look a cause up here with
\`messageFor\` from \`test/support/messages.ts\`.

A warning is one or two plain sentences: what is wrong, and then what to do. If that takes more than \`edit\` in the namespace,
a sentence after the steps says whom to ask. Where it is missing, give the remedy a tag from \`src/shared/base/advice.ts\`.
`;

/** @throws Error if a message is too long */
export function messagesPage(sections: readonly Section[]): string {
  const parts = sections.map(
    ({ title, messages }) => `## ${title}\n\n\`\`\`text\n${messages.map(entry).join('\n')}\`\`\`\n`,
  );
  return [INTRODUCTION, ...parts].join('\n');
}

function entry({ sample, reason, message }: Message): string {
  const type = reason === 'ProbeWarning' ? 'Warning' : eventType(reason);
  const text = `${type} ${reason} (${sample})\n${message}\n`;
  if (message.length > MAX_MESSAGE_LENGTH)
    throw new Error(`an Event is cut after ${MAX_MESSAGE_LENGTH} characters:\n${text}`);
  return text;
}
