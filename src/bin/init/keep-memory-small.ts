import { every, systemClock } from '../../shared/base/clock.ts';

/** By then the app has been started, so the first collection delays nothing. */
const FIRST_COLLECTION_MS = 5_000;
/** For the garbage of renewals, in a sidecar that gets few probes or none. */
const COLLECTION_PERIOD_MS = 300_000;
/** Each TLS connection leaves about 50 kB behind, most of which V8 does not know about. */
const CONNECTIONS_PER_COLLECTION = 10;
/** A pod with small secrets allocates less while it starts, so no collection delays its app. */
const MAX_GARBAGE_BYTES = 6 * 2 ** 20;

let collector: NodeJS.GCFunction | undefined;
let leastBytes = Infinity;

/**
 * Makes a sidecar return its garbage to the system. V8 would let tens of megabytes pile up first, in every pod.
 * docs/adr/0018-native-sidecar.md has the reasons for each measure.
 */
export function keepMemorySmall(): void {
  systemClock.callAt(systemClock.now() + FIRST_COLLECTION_MS, collect);
  every(systemClock, COLLECTION_PERIOD_MS, collect);
  let connections = 0;
  process.getBuiltinModule('node:diagnostics_channel').subscribe('net.server.socket', () => {
    connections += 1;
    if (connections % CONNECTIONS_PER_COLLECTION === 0) collect();
  });
}

/** Collects garbage if memory has grown by a few megabytes. V8 would wait even if the container reached its limit. */
export function limitGarbage(): void {
  const bytes = allocatedBytes();
  leastBytes = Math.min(leastBytes, bytes);
  if (bytes - leastBytes < MAX_GARBAGE_BYTES) return;
  collect();
  leastBytes = allocatedBytes();
}

function allocatedBytes(): number {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

function collect(): void {
  collector ??= prepareV8();
  // Only this flavor also shrinks the heap, and frees the pages that it no longer needs.
  collector({ type: 'major', execution: 'sync', flavor: 'last-resort' });
}

/**
 * Turns off the optimizing compilers, and returns V8's function for a collection. On Node's command line, these options
 * would invalidate the precompiled code of Node's own modules, and so slow down the start.
 */
function prepareV8(): NodeJS.GCFunction {
  process.getBuiltinModule('node:v8').setFlagsFromString('--expose-gc --no-turbofan --no-maglev');
  // Only a context that is created after that call has the function.
  return process.getBuiltinModule('node:vm').runInNewContext('gc');
}
