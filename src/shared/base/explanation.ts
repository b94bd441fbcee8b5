import { commandsIn, contactOf, type Remedy } from './advice.ts';
import { SENTENCE_BY_CONTACT } from './whom-to-ask.ts';

/** What is wrong, and what to do about it. Each is one sentence, without its capital and its full stop. */
export interface Explanation {
  readonly message: string;
  readonly remedy: Remedy;
}

/** An Event's message is cut after this many characters. */
export const MAX_MESSAGE_LENGTH = 1_024;

/** Returns the text of a warning, as an Event shows it: the cause, the steps, and then whom to ask. */
export function inSentences({ message, remedy }: Explanation): string {
  return `${asHeadline(message)}. ${stepsAndContact(remedy)}`;
}

/** A sentence that only introduces a command, such as "The writer's log has the details: ". */
const INTRODUCTION = /(?<=\. )[A-Z][^.;“”]*: $/;

/** A command that ends the remedy also ends the Event, because anything after it would be copied with it. */
function stepsAndContact(remedy: Remedy): string {
  const steps = capitalized(String(remedy));
  const contact = SENTENCE_BY_CONTACT[contactOf(remedy) ?? 'nobody'];
  const command = commandsIn(remedy).find((one) => steps.endsWith(one));
  if (command === undefined)
    return [steps.endsWith('?') ? steps : `${steps}.`, contact].filter(Boolean).join(' ');
  if (contact === undefined) return steps;
  const words = steps.slice(0, -command.length);
  return INTRODUCTION.test(words)
    ? words.replace(INTRODUCTION, `${contact} $&`) + command
    : `${words.replace(/:? $/, '')} the command below. ${contact} Command: ${command}`;
}

/** Paths and names are case-sensitive, so only a plain word gets a capital. */
export function asHeadline(message: string): string {
  return /^[a-z]+ /.test(message) ? capitalized(message) : message;
}

/** Sets a pod's text apart from our words, between quotation marks that it cannot close. */
export function quoted(text: string): string {
  return `“${text.replace(/[“”„‟″〞]/g, '"')}”`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
