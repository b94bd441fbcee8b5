import type { Clock } from '../../../shared/base/clock.ts';
import { concurrencyLimit, type InTurn } from '../../../shared/base/concurrency-limit.ts';
import type { InKvTurn } from '../../context/pod-secrets.ts';

/** Each needs its own connection, whose handshake costs the pod and Vault more CPU than the read. */
const READS_AT_ONCE = 16;
/** A secret of 1 MB takes over 2 MB of memory while it arrives. */
const LARGE_ANSWERS_AT_ONCE = 4;
/** Otherwise, a Vault that hangs would make each read wait for the timeouts of all earlier ones. */
const MAX_TURN_MS = 1_000;

/** Returns a function that sends many of a pod's reads of KV secrets at once, but receives few large answers at once. */
export function kvTurns(clock: Clock): InKvTurn {
  const inTurn = shortTurns(clock, READS_AT_ONCE);
  const inLargeTurn = shortTurns(clock, LARGE_ANSWERS_AT_ONCE);
  return (read) => inTurn(() => read({ inLargeTurn }));
}

/** Like `concurrencyLimit`, but a task that takes too long goes on without its turn. */
function shortTurns(clock: Clock, max: number): InTurn {
  const inTurn = concurrencyLimit(max);
  return (work) =>
    new Promise((resolve, reject) => {
      const turn = (end: (value?: unknown) => void) => {
        const cancel = clock.callAt(clock.now() + MAX_TURN_MS, end);
        void work().then(resolve, reject).finally(cancel).then(end);
      };
      void inTurn(() => new Promise(turn));
    });
}
