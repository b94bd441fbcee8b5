import type { Clock } from '../../../shared/base/clock.ts';
import { concurrencyLimit, type InTurn } from '../../base/concurrency-limit.ts';

/** A secret of 1 MB takes over 2 MB of memory while it arrives, and its size is unknown before that. */
const MAX_CONCURRENT_READS = 4;
/** Otherwise, a Vault that hangs would make each read wait for the timeouts of all earlier ones. */
const MAX_TURN_MS = 1_000;

/** Returns a function that starts a pod's reads of KV secrets a few at a time. */
export function kvTurns(clock: Clock): InTurn {
  const inTurn = concurrencyLimit(MAX_CONCURRENT_READS);
  return <T>(read: () => Promise<T>) =>
    new Promise<T>((resolve, reject) => {
      const turn = (end: (value?: unknown) => void) => {
        const cancel = clock.callAt(clock.now() + MAX_TURN_MS, end);
        void read().then(resolve, reject).finally(cancel).then(end);
      };
      void inTurn(() => new Promise(turn));
    });
}
