/** At this depth, a value in the sidecar's state is at most one secret or one file. */
const SPLIT_DEPTH = 4;
const MIN_PIECE_LENGTH = 64 * 1024;

/**
 * Yields the JSON of plain data in pieces, so that the whole text is never in memory.
 * @param afterPiece is called after each piece but the last has been used
 */
export function* jsonPieces(value: object, afterPiece: () => void): Generator<string> {
  let piece = '';
  for (const part of partsOf(value, SPLIT_DEPTH)) {
    piece += part;
    if (piece.length < MIN_PIECE_LENGTH) continue;
    yield piece;
    piece = '';
    afterPiece();
  }
  yield piece;
}

function* partsOf(value: unknown, depth: number): Generator<string> {
  if (depth === 0 || typeof value !== 'object' || value === null) {
    yield JSON.stringify(value ?? null);
    return;
  }
  const isList = Array.isArray(value);
  const entries = Object.entries(value).filter(([, item]) => isList || item !== undefined);
  yield isList ? '[' : '{';
  for (const [index, [name, item]] of entries.entries()) {
    yield `${index > 0 ? ',' : ''}${isList ? '' : `${JSON.stringify(name)}:`}`;
    yield* partsOf(item, depth - 1);
  }
  yield isList ? ']' : '}';
}
