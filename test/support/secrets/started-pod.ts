import { virtualClock } from '../virtual-clock.ts';
import { ModelPod, type ModelPodSpec } from './model-pod.ts';
import { type Lifetimes, ModelVault } from './model-vault.ts';

export const CREDS = 'database/creds/shop';
export const DATABASE = `DB_USER = ${CREDS}#username\nDB_PASSWORD = ${CREDS}#password`;
export const USER_FILE = `user = ${CREDS}#username`;

/** A pod whose app has started. SECRETS_REFRESH is a minute. */
export async function aPod(
  spec: ModelPodSpec,
  lifetimes: Partial<Lifetimes> = {},
  prepare?: (vault: ModelVault) => void,
) {
  const clock = virtualClock();
  const vault = new ModelVault(clock, lifetimes);
  vault.kv.set('app', { a: 'one', b: 'one', empty: '' });
  prepare?.(vault);
  const environment = { SECRETS_REFRESH: '1m', ...spec.environment };
  const pod = new ModelPod(clock, vault, { ...spec, environment });
  const advanceSeconds = (seconds: number) => clock.advanceAsync(seconds * 1_000);
  await advanceSeconds(10);
  return {
    clock,
    vault,
    pod,
    advanceSeconds,
    problems: async () =>
      (await pod.problems()).map(({ reason, names }) => `${reason} ${names.join()}`),
    warned: (text: RegExp) => pod.warnings.some((one) => text.test(one.text)),
    log: () => JSON.stringify(pod.runs.map(({ lines }) => lines)),
    [Symbol.dispose]: () => pod[Symbol.dispose](),
  };
}
