/** Finds characters that got into a file by copying or saving it, and that its author can't see. */
import * as yaml from 'yaml';
import { MISDECODED } from '../../base/user-text.ts';
import type { Flaw, FlawInText } from '../problem.ts';

/**
 * Web pages and word processors produce no-break spaces. YAML treats one as a letter, so in the indentation, after a
 * colon or before a comment, it changes the file's structure, often without a syntax error.
 */
const NO_BREAK_SPACE_AS_SYNTAX = /(?<=^[ -]*|:)\u00a0|\u00a0#/my;

const NO_BREAK_SPACE: Flaw = {
  message: 'this is a no-break space (U+00A0)',
  remedy: 'replace each one with an ordinary space',
};

const NOT_UTF8: Flaw = { message: 'this is not UTF-8', remedy: 'save the file as UTF-8' };

/** Returns the first one in a key or a value, or at a syntax error. A comment may contain anything. */
export function strayCharacter(document: yaml.Document, text: string): FlawInText | undefined {
  let found: FlawInText | undefined;
  yaml.visit(document, {
    Scalar(_, scalar) {
      found = strayIn(scalar, text);
      return found === undefined ? undefined : yaml.visit.BREAK;
    },
  });
  const error = document.errors.find(({ pos }) => text[pos[0]] === '\u00a0');
  return found ?? (error && { offset: error.pos[0], ...NO_BREAK_SPACE });
}

function strayIn({ range, type }: yaml.Scalar, text: string): FlawInText | undefined {
  const [start, end] = range ?? [0, 0];
  const misdecoded = text.slice(start, end).search(MISDECODED);
  if (misdecoded >= 0) return { offset: start + misdecoded, ...NOT_UTF8 };
  for (let offset = start; offset < end; offset += 1) {
    if (type !== 'PLAIN' || text[offset] !== '\u00a0') continue;
    NO_BREAK_SPACE_AS_SYNTAX.lastIndex = offset;
    if (NO_BREAK_SPACE_AS_SYNTAX.test(text)) return { offset, ...NO_BREAK_SPACE };
  }
  return undefined;
}
