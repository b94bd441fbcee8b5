/** Keeps the manual's quotes from Events true, because readers search it for the text that they see. */
import { hasCause, partsOf, phrasesOf } from './phrases.ts';
import type { Message, Section } from './section.ts';

/** A quote, and its cause in test/messages.md: `has no field`<!--event:missing-field--> */
const QUOTE = /`([^`\n]+)`(<!--event:(.+?)-->)/g;
/** A code block, and below it the cause of each Event in it: <!--events:delivered; missing--> */
const CODE_BLOCK = /^```.*\n(?:.*\n)*?```$(?:\n<!--events:(.+?)-->)?/gm;
/** An Event as `kubectl describe` lists it: the type, the reason, the age and the source, and then the message. */
const LISTED_EVENT = /^( *(?:Normal|Warning) +(\w+) +\S+ +kubernetes-vault +).*/gm;

/**
 * Replaces each quote that its Event no longer contains by the Event's longest phrase. In a quote, … stands for any text.
 * An Event in a listing gets the whole message of its sample.
 * @throws Error if no sample has the cause of a quote
 */
export function withCurrentQuotes(page: string, sections: readonly Section[]): string {
  const all = sections.flatMap(({ messages }) => messages);
  return withCurrentListings(page, all).replace(
    QUOTE,
    (unchanged, quote: string, marker: string, cause: string) => {
      const texts = all.filter(({ sample }) => hasCause(sample, cause)).map((one) => one.message);
      if (texts[0] === undefined) throw new Error(`no sample in tools/messages is for ${marker}`);
      const hasQuote = (text: string) =>
        quote.split('…').every((part) => text.includes(part.trim()));
      if (texts.some(hasQuote)) return unchanged;
      const [longest] = phrasesOf(partsOf(texts[0]).problem).sort((a, b) => b.length - a.length);
      return `\`${longest}\`${marker}`;
    },
  );
}

function withCurrentListings(page: string, all: readonly Message[]): string {
  return page.replace(CODE_BLOCK, (block: string, marked: string | undefined) => {
    const causes = marked?.split('; ') ?? [];
    return block.replace(LISTED_EVENT, (line: string, columns: string, reason: string) => {
      const cause = causes.shift();
      if (cause === undefined)
        throw new Error(`name the cause of this Event in <!--events:…--> below its block: ${line}`);
      const found = all.find((one) => one.reason === reason && hasCause(one.sample, cause));
      if (!found) throw new Error(`no sample in tools/messages is for ${reason} (${cause})`);
      return columns + found.message;
    });
  });
}
