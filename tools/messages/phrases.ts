/** Tells a message's own words from the data of its sample. */
import { ASK_NAMESPACE_ADMIN, WHOM_TO_ASK } from '../../src/shared/base/whom-to-ask.ts';

/** Quotations, and words that are paths, numbers, variables or the names in the samples. */
const DATA =
  /“.*?”|".*?"|\(.*?\)|\S*(?:[\d/_=]|\w[.-]\w|[A-Z]{2})\S*|\b(?:shop|web|registry|Deployment|StatefulSet)\b/;

/** Splits a message into what has happened, and what to do. Only an Event says whom to ask, so that is left out. */
export function partsOf(message: string): { problem: string; remedy: string } {
  const own = message
    .replace(` ${WHOM_TO_ASK}`, '')
    .replace(` ${ASK_NAMESPACE_ADMIN}`, '')
    .replace(' the command below. Command:', '');
  const [problem = '', ...rest] = own.split(/[.?] (?=[A-Z])/);
  return { problem, remedy: rest.join('. ') };
}

/**
 * Returns the text between the data.
 * @throws Error if there is none
 */
export function phrasesOf(sentence: string): string[] {
  const phrases = sentence.split(DATA).flatMap((part) => /\w(?:.*\w)?/.exec(part)?.[0] ?? []);
  if (phrases.length === 0) throw new Error(`there are no words to recognise in "${sentence}"`);
  return phrases;
}

/** The cause `held-back` also covers its variants, such as the sample `held-back, lost`. */
export function hasCause(sample: string, cause: string): boolean {
  return `${sample},`.startsWith(`${cause},`);
}
