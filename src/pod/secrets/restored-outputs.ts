/**
 * Sorts out what a restarted sidecar has saved. It can't tell whether the app has stopped too, so a secret that no longer
 * works counts as missing: the sidecar doesn't start until it has a new one, as in a new pod.
 */
import { pause } from '../../shared/base/clock.ts';
import type { FirstDeps } from './first-outputs.ts';
import type { SecretPlan } from './plan/plan.ts';
import { type SecretAnswer, wasRotated } from './read/answer.ts';
import { isGenerated } from './read/lifetime.ts';
import { mergeRequested } from './read/request.ts';
import { endNow, expiresAt } from './refresh/due-time.ts';
import { endLease, ignoreVaultError, isLeaseRevoked, isRevocable } from './refresh/leases.ts';
import { answersIn, type Output, planOf } from './write/outputs.ts';

/** If Vault takes longer to check the saved secrets, they are used unverified. The pod is unready during the wait. */
const VERIFY_TIMEOUT_MS = 2_000;

/**
 * Puts a new answer into the reader for each saved secret that is dead.
 * @param read reads all secrets of a plan, or throws an InitError
 * @returns the saved outputs that still work
 */
export async function replaceDeadSecrets(
  deps: FirstDeps,
  saved: readonly Output[],
  read: (plan: SecretPlan) => Promise<unknown>,
): Promise<Output[]> {
  const { clock, reader, plan } = deps;
  const inUse = new Set(answersIn(saved));
  const isDead = (answer: SecretAnswer | undefined) => !!answer && expiresAt(answer) <= clock.now();
  const answers = [...new Set([...inUse, ...reader.answers.values()])].filter((one) => !!one);
  const checks = answers.filter((one) => !isDead(one)).map((one) => markIfEnded(deps, one));
  await Promise.race([Promise.all(checks), pause(clock, VERIFY_TIMEOUT_MS)]);

  // What never got into a file may be unusable, so it is read again. A lease has to be given up first.
  const isKept = async (answer: SecretAnswer | undefined) => {
    if (answer === undefined) return false;
    if (inUse.has(answer)) return isGenerated(answer);
    return isRevocable(answer) && !(await ignoreVaultError(endLease(reader.access, answer)));
  };
  const replaced = new Set<Output>();
  // More secrets can expire while the pod waits for the first.
  for (;;) {
    for (const [key, answer] of reader.answers) if (isDead(answer)) reader.answers.delete(key);
    const others = saved.filter((output) => !replaced.has(output));
    const dead = others.filter((output) => answersIn([output]).some(isDead));
    if (dead.length === 0) return others;
    for (const output of dead) replaced.add(output);
    for (const key of mergeRequested(dead.flatMap(({ sources }) => sources)).keys())
      if (!(await isKept(reader.answers.get(key)))) reader.answers.delete(key);
    await read(planOf(plan, [...replaced]));
  }
}

/** Asks Vault whether a lease was revoked, or a static role's password was rotated, while the sidecar was down. */
async function markIfEnded({ clock, reader }: FirstDeps, answer: SecretAnswer): Promise<void> {
  const hasEnded = async () => {
    if (isRevocable(answer)) return await isLeaseRevoked(reader.access, answer);
    if (answer.lifetime.kind !== 'rotated') return false;
    const next = await reader.read({ request: answer.request, optional: false });
    return next !== undefined && wasRotated(answer, next);
  };
  // The refresher reports a secret that can't be read.
  if (await hasEnded().catch(() => false)) endNow(answer, clock.now());
}
