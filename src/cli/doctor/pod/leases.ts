import {
  type GrantSettings,
  grantedLeases,
  ownVaultUrlOf,
} from '../../../controller/rollouts/granted-paths.ts';
import { listLeases } from '../../../controller/rollouts/lease-list.ts';
import { terminationMessageOf } from '../../../controller/tokens/claim.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { OWN_TOKEN_PATH, parseVersions } from '../../../shared/wire/versions.ts';
import { about, type Finding } from '../finding.ts';
import type { FoundPod } from './pod-steps.ts';

const it = about('pod.leases');

/** Checks that Vault still has the leases of a pod with rollouts. There is no finding for any other pod. */
export async function examinePodLeases(
  vault: VaultClient,
  settings: GrantSettings,
  { pod, json }: Pick<FoundPod, 'pod' | 'json'>,
): Promise<Finding[]> {
  const report = parseVersions(terminationMessageOf(pod, json.status));
  if (!report?.leases?.paths.some((path) => path !== OWN_TOKEN_PATH)) return [];
  const ownVaultUrl = ownVaultUrlOf(pod, json.spec);
  const leases = grantedLeases(settings, pod.namespace, { versionReport: report, ownVaultUrl });
  const unseen = 'a revoked lease would go unnoticed';
  for (const { listPath, digest } of leases) {
    const listed = await listLeases(vault, listPath).catch(vaultFailure);
    if (isVaultError(listed)) return [it.skipped(`${unseen}: ${listed.message}`)];
    if (listed.has(digest)) continue;
    const deletion = runnable(`kubectl -n ${pod.namespace} delete pod ${pod.name}`);
    const remedy = advise`wait for the controllers to replace the pod, or run: ${deletion}`;
    return [it.failed('one of its leases has expired or was revoked', remedy)];
  }
  if (leases.length !== report.leaseMarks?.length)
    return [it.skipped(`${unseen}: docs/reference/revocation.md#revoke-only-leases`)];
  return [
    it.ok(
      'Vault still has its leases; whether the database or service accepts them is not checked',
    ),
  ];
}
