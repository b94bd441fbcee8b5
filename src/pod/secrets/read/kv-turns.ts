import type { Clock } from '../../../shared/base/clock.ts';
import { concurrencyLimit } from '../../../shared/base/concurrency-limit.ts';
import type { InKvTurn } from '../../context/pod-secrets.ts';

/** A secret of 1 MB takes over 2 MB of memory while it arrives, and its size is unknown before that. */
const FEW_READS = 4;
/** Most pods have only small secrets, and would start slowly with a distant Vault. With 12, large ones no longer fit. */
const MANY_READS = 8;
const MAX_SMALL_LENGTH = 64 * 1024;
/** Otherwise, a Vault that hangs would make each read wait for the timeouts of all earlier ones. */
const MAX_TURN_MS = 1_000;

/** Returns a function that starts a pod's reads of KV secrets a few at a time, and more while all answers are small. */
export function kvTurns(clock: Clock): InKvTurn {
  let [answers, hasLarge] = [0, false];
  const inTurn = concurrencyLimit(() => (hasLarge || answers < FEW_READS ? FEW_READS : MANY_READS));
  const noteSize = (text: string) => {
    answers += 1;
    hasLarge ||= text.length > MAX_SMALL_LENGTH;
    return text;
  };
  return (read) =>
    new Promise((resolve, reject) => {
      const turn = (end: (value?: unknown) => void) => {
        const cancel = clock.callAt(clock.now() + MAX_TURN_MS, end);
        void read().then(noteSize).then(resolve, reject).finally(cancel).then(end);
      };
      void inTurn(() => new Promise(turn));
    });
}
