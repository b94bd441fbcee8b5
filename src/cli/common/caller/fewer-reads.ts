/** A gateway in front of Vault may allow a client fewer connections than the pool has. */
import type { SecretReader } from '../../../pod/secrets/read/reader.ts';
import { concurrencyLimit } from '../../../shared/base/concurrency-limit.ts';
import { LateError } from '../../../shared/base/timeouts.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';

const FEW_READS = 4;

/** Once a read of a KV secret is turned away, this lets the others end, and then repeats it and goes on with a few at a time. */
export function fewerReadsIfTurnedAway(): NonNullable<SecretReader['access']['inKvTurn']> {
  const running = new Set<Promise<string>>();
  const inTurn = concurrencyLimit(FEW_READS);
  let othersEnded: Promise<unknown> | undefined;
  return async (read) => {
    if (othersEnded === undefined) {
      const attempt = read({});
      running.add(attempt);
      try {
        return await attempt;
      } catch (error) {
        if (!isTurnedAway(error)) throw error;
        othersEnded ??= Promise.allSettled(running);
      } finally {
        running.delete(attempt);
      }
    }
    await othersEnded;
    return await inTurn(() => read({}));
  };
}

/** A timeout doesn't count, because repeating it would only delay the error. */
function isTurnedAway(error: unknown): boolean {
  if (!isVaultError(error)) return false;
  return error.kind === 'unreachable' ? !(error.cause instanceof LateError) : error.status === 503;
}
