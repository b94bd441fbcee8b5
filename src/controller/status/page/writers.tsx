import type { VNode } from 'preact';
import { asHeadline } from '../../../shared/base/explanation.ts';
import * as say from '../describe-writers.ts';
import type { WriterStatus, Writers } from '../status.ts';
import { Mark, Remedy, Section } from './sections.tsx';

/** Most clusters have no writer, so the section appears only if it has something to say. */
export function WriterList({ list, now }: { list: Writers; now: string }): VNode | null {
  if (list.count === 0 && list.gap === null) return null;
  const { entries, notes } = say.shownWriters(list);
  return (
    <Section title="Writers of real Secrets" note={list.gap}>
      {entries.map((writer) => (
        <Writer key={`${writer.namespace}/${writer.name}`} writer={writer} now={now} />
      ))}
      <p class="quiet">{notes.join(' ')}</p>
    </Section>
  );
}

function Writer({ writer, now }: { writer: WriterStatus; now: string }): VNode {
  const { severity, message } = say.summaryOf(writer, now);
  return (
    <article class={`card group ${severity}`}>
      <p>
        <Mark severity={severity} /> <code>{`${writer.namespace}/${writer.name}`}</code> {message}
      </p>
      {writer.problems.map(({ message, ...advice }) => (
        <p key={message}>
          {asHeadline(message)}. <strong>What to do:</strong> <Remedy {...advice} />
        </p>
      ))}
    </article>
  );
}
