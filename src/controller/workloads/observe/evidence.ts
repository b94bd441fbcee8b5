import type { Symptom } from '../../../shared/wire/problems/workloads.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { judge, lifeOf, lifeOfLeases, type Verdict } from '../../pods/verdict.ts';
import type { LookUp } from './polled-path.ts';
import type { RealSecrets } from './real-secrets.ts';
import type { SecretUser } from './vault-view.ts';

/** What the leader has found out about the secrets that pods hold. */
export interface Evidence {
  readonly lookUp: LookUp;
  readonly isTokenGone: (uid: string) => boolean;
  readonly realSecrets: Pick<RealSecrets, 'lastChange' | 'whyUnfollowed'>;
  /** Returns why the checks don't prove that the workload is current, if they don't. */
  readonly whyUnchecked: (workload: SecretUser) => Symptom<'unchecked'> | undefined;
  /** The setting `rollouts.minLifetime`. */
  readonly minLifetimeMs: number;
}

/** The verdicts on those of a workload's pods that are not current. */
export type Verdicts = ReadonlyMap<RolloutPod, Verdict>;

export function judgePods(pods: readonly RolloutPod[], evidence: Evidence, now: number): Verdicts {
  const verdicts = new Map<RolloutPod, Verdict>();
  for (const pod of pods) {
    const verdict = judge(lifeOf(pod), findRevokedPaths(pod, evidence, now), now);
    if (verdict.state !== 'current') verdicts.set(pod, verdict);
  }
  return verdicts;
}

/** A refusal or an outage proves nothing. */
function findRevokedPaths(
  pod: RolloutPod,
  { lookUp, isTokenGone }: Evidence,
  now: number,
): string[] {
  // Vault doesn't list an expired lease either.
  if ((lifeOfLeases(pod)?.endsAt ?? now) <= now) return [];
  if (isTokenGone(pod.uid)) return [...new Set(pod.held?.report?.leases?.paths)];
  const revoked = pod.grantedLeases.filter(({ listPath, digest }) => {
    const list = lookUp(listPath);
    return list?.kind === 'leases' && list.revoked.has(digest);
  });
  return [...new Set(revoked.map(({ path }) => path))];
}
