/** Node can't recover from a full heap, so a file that is too large is refused before it is parsed. */
import { getHeapStatistics } from 'node:v8';

const MIB = 2 ** 20;
/** The syntax tree of dense manifests takes 75 to 110 times the size of their text, measured on Node 24. */
const HEAP_PER_BYTE = 128;

const HEAP_MIB = getHeapStatistics().heap_size_limit / MIB;
/**
 * The limit follows the heap, so that users who have a larger file and enough memory can raise it. It is rounded down to
 * a power of two, because the heap's size includes the space for short-lived objects, which can't hold the tree.
 */
const MAX_MIB = Math.max(1, 2 ** Math.floor(Math.log2(HEAP_MIB / HEAP_PER_BYTE)));
export const MAX_MANIFEST_BYTES: number = MAX_MIB * MIB;

/**
 * The message continues "cannot read FILE: …".
 * @param trees how many syntax trees of the text are in memory at once
 */
export function sizeProblem(bytes: number, trees = 1): string | undefined {
  if (bytes * trees <= MAX_MANIFEST_BYTES) return undefined;
  const size = Math.ceil((10 * bytes) / MIB) / 10;
  return `its size is ${size} MiB, and the limit is ${MAX_MIB / trees} MiB. ${remedyFor(size * trees)}`;
}

/** Like `sizeProblem`, for a pipe, whose size is unknown because it isn't read to its end. */
export const PIPE_TOO_LARGE: string = `it is larger than the limit of ${MAX_MIB} MiB. ${remedyFor(2 * MAX_MIB)}`;

function remedyFor(mebibytes: number): string {
  const heap = 2 ** Math.ceil(Math.log2(mebibytes)) * HEAP_PER_BYTE;
  return `Pass fewer objects at a time, or raise the limit with NODE_OPTIONS=--max-old-space-size=${heap} on a machine with that many MiB of memory`;
}
