import { type Clock, every } from '../base/clock.ts';
import { inSentences } from '../base/explanation.ts';
import type { Logger } from '../base/logger.ts';
import type { Metrics } from './metrics/metrics.ts';
import type { MemoryUse } from './process-memory.ts';

interface MemoryMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Pick<Metrics, 'memory'>;
  readonly readMemory: () => readonly MemoryUse[];
}

export interface MemoryState extends MemoryUse {
  readonly warning: { readonly message: string; readonly remedy: string } | null;
}

const SAMPLE_MS = 15_000;
/** The lowest of a minute's samples counts, so that the garbage of a burst raises no alarm. */
const SAMPLES = 4;
/** V8 can give up on a heap that is 80% full, and a relist needs room. The alert KubernetesVaultMemoryHigh has the same share. */
const WARN_ABOVE = 0.7;
/** A use that hovers around the threshold gets one warning. */
const CLEAR_BELOW = 0.65;

/** Warns in the log, the metrics and the status before a controller runs out of memory. */
export class MemoryMonitor implements Disposable {
  readonly #deps: MemoryMonitorDeps;
  readonly #timer: Disposable;
  readonly #samples = new Map<MemoryUse['kind'], readonly number[]>();
  readonly #states = new Map<MemoryUse['kind'], MemoryState>();

  constructor(deps: MemoryMonitorDeps) {
    this.#deps = deps;
    const sample = () => {
      for (const use of deps.readMemory()) this.#take(use);
    };
    sample();
    this.#timer = every(deps.clock, SAMPLE_MS, sample);
  }

  states(): MemoryState[] {
    return [...this.#states.values()];
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #take({ kind, usedBytes, limitBytes }: MemoryUse): void {
    const { logger, metrics } = this.#deps;
    const samples = [...(this.#samples.get(kind) ?? []), usedBytes].slice(-SAMPLES);
    this.#samples.set(kind, samples);
    const use = { kind, usedBytes: Math.min(...samples), limitBytes };
    metrics.memory.used.set({ kind }, use.usedBytes);
    metrics.memory.limit.set({ kind }, limitBytes);

    const wasHigh = Boolean(this.#states.get(kind)?.warning);
    const isHigh = use.usedBytes > limitBytes * (wasHigh ? CLEAR_BELOW : WARN_ABOVE);
    const warning = isHigh ? warningOf(use) : null;
    this.#states.set(kind, { ...use, warning });
    if (warning && !wasHigh) logger.warn(use, inSentences(warning));
    if (wasHigh && !warning) logger.info(use, 'the controller has enough memory again');
  }
}

function warningOf({ kind, usedBytes, limitBytes }: MemoryUse): MemoryState['warning'] {
  const [used, limit] = [mebibytes(usedBytes), mebibytes(limitBytes)];
  return {
    message: `the controller uses ${used} of its ${kind}'s ${limit} MiB, and may stall or crash near that limit`,
    remedy:
      kind === 'container'
        ? `raise resources.limits.memory to ${2 * limit}Mi`
        : `set NODE_OPTIONS to --max-old-space-size=${2 * limit} in extraEnv, and resources.limits.memory to at least ${3 * limit}Mi`,
  };
}

function mebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
