/** The input is not the JSON that was expected. */
export class MalformedJsonError extends Error {
  override readonly name = 'MalformedJsonError';
}

/** Joins chunks of bytes that were split at arbitrary places. `what` names the content in errors. */
export function byteCollector(what: string, limit: number) {
  let parts: Buffer[] = [];
  let size = 0;
  return {
    /** @throws MalformedJsonError above the size limit */
    add(part: Buffer): void {
      if (part.length === 0) return;
      size += part.length;
      if (size > limit) throw new MalformedJsonError(`${what} is longer than ${limit} bytes`);
      parts.push(part);
    },
    /** All bytes since the last `take`. */
    take(): Buffer {
      const [first] = parts;
      const whole = parts.length === 1 && first !== undefined ? first : Buffer.concat(parts, size);
      parts = [];
      size = 0;
      return whole;
    },
    size: (): number => size,
  };
}

/** @throws MalformedJsonError, which never quotes the input */
export function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    throw new MalformedJsonError('not valid JSON');
  }
}

const NEWLINE = 0x0a;

/** Splits a stream of bytes into lines. Buffers at most one unfinished line, of up to `longest` bytes. */
export function lineSplitter(longest: number) {
  const line = byteCollector('a line', longest);
  return {
    /**
     * Returns the lines that end within this chunk, without their newlines.
     * @throws MalformedJsonError for a line above the size limit
     */
    push(chunk: Buffer): Buffer[] {
      const lines: Buffer[] = [];
      let from = 0;
      for (let to = chunk.indexOf(NEWLINE); to >= 0; to = chunk.indexOf(NEWLINE, from)) {
        line.add(chunk.subarray(from, to));
        lines.push(line.take());
        from = to + 1;
      }
      line.add(chunk.subarray(from));
      return lines;
    },
    /** The number of bytes since the last newline. */
    pendingBytes: (): number => line.size(),
  };
}

/** The metadata of a list (resource version, continue token) takes a few hundred bytes. */
const MAX_FRAME_BYTES = 1024 * 1024;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

/** The elements are in an array in the top-level object. */
const ARRAY_DEPTH = 2;

/**
 * Splits a Kubernetes list while it is received. For `{"metadata": …, "items": [A, B, …]}` it
 * returns the bytes of A, B and so on, and at the end the frame, `{"metadata": …, "items": []}`.
 * Memory then depends on the largest pod, not on the page, and no long JSON.parse blocks the event
 * loop. Elements may be objects or arrays of up to `longestElement` bytes.
 */
export function listScanner(longestElement: number) {
  const element = byteCollector('an element', longestElement);
  const frame = byteCollector('the text around the elements', MAX_FRAME_BYTES);
  const structure = structureFinder();
  let depth = 0;
  let inArray = false;

  /**
   * Returns the elements that end within this chunk.
   * @throws MalformedJsonError for an element above the size limit
   */
  const push = (chunk: Buffer): Buffer[] => {
    const found: Buffer[] = [];
    let from = 0;
    for (let at = structure(chunk, 0); at >= 0; at = structure(chunk, at + 1)) {
      const byte = chunk[at];
      const betweenElements = depth === ARRAY_DEPTH && inArray;
      if (byte === COMMA) {
        if (!betweenElements) continue;
        frame.add(chunk.subarray(from, at));
        from = at + 1;
      } else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
        if (betweenElements) {
          frame.add(chunk.subarray(from, at));
          from = at;
        }
        depth++;
        if (depth === ARRAY_DEPTH) inArray = byte === OPEN_BRACKET;
      } else if (--depth === ARRAY_DEPTH && inArray) {
        element.add(chunk.subarray(from, at + 1));
        found.push(element.take());
        from = at + 1;
      }
    }
    const within = depth > ARRAY_DEPTH && inArray ? element : frame;
    within.add(chunk.subarray(from));
    return found;
  };
  // The frame is valid JSON only after the last chunk.
  return { push, frame: (): Buffer => frame.take() };
}

/** Counts commas, and opening braces and brackets. That is room for over 6,000 variables, or 500 statuses of containers. */
const MAX_MARKS_IN_A_LIST = 20_000;
/** A smaller object takes a few megabytes at most, which is not worth a second pass. */
const LARGE_OBJECT_BYTES = 128 * 1024;

/**
 * Like `parseJson`, for an object that a tenant can write. A legal pod can hold 650,000 times `{}`, which would take
 * 42 MB once parsed. So in a large object, a list with far too many values is read as empty: the innermost such list,
 * so that a container loses only its `env`, for example. Half a list could pass for a whole one.
 * @throws MalformedJsonError
 */
export function parseTenantJson(bytes: Buffer): unknown {
  if (bytes.length < LARGE_OBJECT_BYTES) return parseJson(bytes);
  const parts: Buffer[] = [];
  let keptFrom = 0;
  for (const { from, to } of overlongLists(bytes)) {
    parts.push(bytes.subarray(keptFrom, from));
    keptFrom = to;
  }
  return parseJson(keptFrom === 0 ? bytes : Buffer.concat([...parts, bytes.subarray(keptFrom)]));
}

/** Where the elements of those lists are, in order. */
function overlongLists(bytes: Buffer): { readonly from: number; readonly to: number }[] {
  const structure = structureFinder();
  const open: { readonly from: number; readonly marksBefore: number }[] = [];
  let found: { from: number; to: number }[] = [];
  let marks = 0;
  for (let at = structure(bytes, 0); at >= 0; at = structure(bytes, at + 1)) {
    if (bytes[at] !== CLOSE_BRACE && bytes[at] !== CLOSE_BRACKET) marks += 1;
    if (bytes[at] === OPEN_BRACKET) open.push({ from: at + 1, marksBefore: marks });
    const list = bytes[at] === CLOSE_BRACKET ? open.pop() : undefined;
    if (list === undefined || marks - list.marksBefore <= MAX_MARKS_IN_A_LIST) continue;
    found = [...found.filter(({ to }) => to < list.from), { from: list.from, to: at }];
    marks = list.marksBefore;
  }
  return found;
}

/**
 * Returns the index of the next comma, brace or bracket outside strings, or -1 at the end of the
 * chunk. It keeps state, so it must see every byte once, in order.
 */
function structureFinder(): (chunk: Buffer, from: number) => number {
  let quoted = false;
  let escaped = false;
  return (chunk, from) => {
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at];
      if (escaped) escaped = false;
      else if (byte === QUOTE) quoted = !quoted;
      else if (quoted) escaped = byte === BACKSLASH;
      else if (isStructure(byte)) return at;
    }
    return -1;
  };
}

function isStructure(byte: number | undefined): boolean {
  return (
    byte === COMMA ||
    byte === OPEN_BRACE ||
    byte === CLOSE_BRACE ||
    byte === OPEN_BRACKET ||
    byte === CLOSE_BRACKET
  );
}
