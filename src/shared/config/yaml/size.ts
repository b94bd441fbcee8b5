/**
 * Estimates the size of a YAML text's syntax tree, which can take 400 times the memory of the text. Node can't recover
 * from a full heap, and even the parser's own lexer would take many seconds to find that a text is too large.
 */

/** What a text's marks stand for. A key, a value, a collection, and an entry of a collection are one part each. */
const PARTS = { pair: 3, item: 2, key: 1, collection: 1, document: 4 } as const;
/** Measured on Node 24, by the smallest heap in which a List of objects can be read. */
export const BYTES_PER_PART = 380;

/** Comments, anchors, tags, opening quotes, and brackets. */
const ANYWHERE = String.raw`#.*|[&!][^\s,\]}]*|["']|\[\]|\{\}|[[\]{}]`;
/** Both end with a plain scalar, so that the marks inside of one are not counted. */
const IN_BLOCK = String.raw`${ANYWHERE}|(?:^---|[-:?])(?=\s)|:|\S.*?(?=:\s|\s#|$)`;
const IN_FLOW = String.raw`${ANYWHERE}|[,:]|\S.*?(?=:\s|\s#|[,[\]{}]|$)`;

/** @param limit beyond this many parts, the rest of the text is assumed to be like its beginning */
export function estimateParts(text: string, limit: number): number {
  const [inBlock, inFlow] = [new RegExp(IN_BLOCK, 'gm'), new RegExp(IN_FLOW, 'gm')];
  let [parts, depth, offset] = [0, 0, 0];
  let [previous, beforePrevious] = ['', ''];
  while (parts <= limit) {
    const pattern = depth > 0 ? inFlow : inBlock;
    pattern.lastIndex = offset;
    const token = pattern.exec(text)?.[0];
    if (token === undefined) return parts;
    offset = pattern.lastIndex;
    if (token === '"' || token === "'") offset = endOfQuoted(text, offset, token);
    else if (token === '[]' || token === '{}') parts += PARTS.collection;
    else if (token === '[' || token === '{') {
      depth += 1;
      parts += PARTS.collection + PARTS.item;
    } else if (depth > 0) {
      if (token === ']' || token === '}') depth -= 1;
      else if (token === ',') parts += PARTS.item;
      else if (token === ':') parts += PARTS.key;
    } else if (token === ':') parts += PARTS.pair + collectionAfter(beforePrevious);
    else if (token === '-' || token === '?') parts += PARTS.item + collectionAfter(previous);
    else if (token === '---') parts += PARTS.document;
    else if (token[0] === '|' || token[0] === '>') offset = endOfBlockScalar(text, offset);
    beforePrevious = previous;
    previous = token;
  }
  return (parts * text.length) / offset;
}

/** An entry that stands where a value is due begins a collection. */
function collectionAfter(token: string): number {
  return token === ':' || token === '-' ? PARTS.collection : 0;
}

function endOfQuoted(text: string, start: number, quote: string): number {
  let at = start;
  while (at < text.length && text[at] !== quote) at += quote === '"' && text[at] === '\\' ? 2 : 1;
  return at + 1;
}

/** A block scalar ends before the first line that is indented less than its own first line. */
function endOfBlockScalar(text: string, start: number): number {
  const indentation = /\n *(?=[^ \n])/g;
  indentation.lastIndex = start;
  let line = indentation.exec(text);
  const least = Math.max(line?.[0].length ?? 0, '\n '.length);
  while (line !== null && line[0].length >= least) line = indentation.exec(text);
  return line?.index ?? text.length;
}
