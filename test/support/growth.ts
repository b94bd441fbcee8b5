/** Tells linear from quadratic growth by CPU time, which doesn't depend on what else the machine does. */
import assert from 'node:assert/strict';

const PIECES = 16;
/** One large input takes as long as all small ones if the time is linear, and 16 times as long if it is quadratic. */
const MAX_RATIO = 5;
/** Below this, compilation and garbage collection decide the ratio. */
const NEGLIGIBLE_MS = 150;
const ATTEMPTS = 3;

async function cpuMsOf(work: () => unknown): Promise<number> {
  const before = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1_000;
}

/** @param size large enough that quadratic time would be a second or so */
export async function assertLinear(
  what: string,
  size: number,
  run: (size: number) => unknown,
): Promise<void> {
  const seen: string[] = [];
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const large = await cpuMsOf(() => run(size));
    if (large < NEGLIGIBLE_MS) return;
    let small = 0;
    for (let piece = 0; piece < PIECES; piece += 1)
      small += await cpuMsOf(() => run(Math.ceil(size / PIECES)));
    if (large < MAX_RATIO * small) return;
    seen.push(`${Math.round(large)} ms against ${Math.round(small)} ms`);
  }
  assert.fail(`${what} takes longer in one piece than in ${PIECES}: ${seen.join(', ')}`);
}

/** A text with a part that is repeated to about this length. */
export type Stretched = readonly [before: string, repeated: string, after: string];

export function stretch([before, repeated, after]: Stretched, length: number): string {
  return before + repeated.repeat(Math.ceil(length / repeated.length)) + after;
}

export function times(count: number, make: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => make(index)).join('');
}
