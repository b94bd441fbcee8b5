/** What the alert about an outage says: the secret, the command to run, and what to check before that. */

import { hasValidName, type Owner } from '../../../shared/kube/owner.ts';
import type { RecordedVersion } from '../../../shared/wire/revision-record.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import type { GrantedVersion } from '../../pods/granted-paths.ts';
import type { Outage } from '../decide/outage.ts';
import { differingVersions } from '../decide/revisions.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { listed } from '../listed.ts';
import { secretsOf } from '../observe/vault-view.ts';
import { annotationLines, realSecretsIn } from '../versions-annotation.ts';
import { deletePodCommand } from './kubectl-commands.ts';
import { findRollback } from './vault-commands.ts';

const MAX_SECRETS_IN_COMMAND = 3;
/** The longest `NAMESPACE/NAME` of a Secret. */
const MAX_SECRET_NAME = 63 + 1 + 253;

export function outageLabels(
  workload: KnownWorkload,
  outage: Outage,
): Record<'secret' | 'reason' | 'command' | 'check', string> {
  const { owner, status } = workload;
  const { pod, reason } = outage;
  const secret = listed(changedSecrets(workload, outage)) || 'a secret';
  if (status.progress.state === 'stuck' && status.progress.reason === 'pod-to-delete') {
    const command = deletePodCommand(status.progress.pods, owner);
    return { secret, reason: 'pod-to-delete', command, check: '' };
  }
  const rollback = reason === 'pod-unready' ? rollbackLabels(workload, outage) : undefined;
  if (rollback) return { secret, reason: 'wrong-value', ...rollback };
  const object = pod ? `pod ${pod.name}` : workloadLabel(owner);
  const command = `kubectl describe ${object} -n ${owner.namespace}`;
  return { secret, reason: pod?.hasBadInitImage ? 'init-image' : reason, command, check: '' };
}

export function workloadLabel(owner: Owner): string {
  return `${owner.kind.toLowerCase()}/${hasValidName(owner) ? owner.name : 'NAME'}`;
}

/** Returns the versions that have worked, of the secrets that the failing revision has in another version. */
function replacedVersions({ revision, lastGood }: Outage): RecordedVersion[] {
  return differingVersions(lastGood.versions, revision?.versions ?? []);
}

/** A tenant can write both the annotation and the record, so they only select among the paths granted to its namespace. */
function changedSecrets(workload: KnownWorkload, outage: Outage): string[] {
  const annotation = (outage.pod ?? workload.status).versionsAnnotation;
  const lists = (start: string) => annotationLines(annotation).some((one) => one.startsWith(start));
  const replaced = replacedVersions(outage);
  const hasChanged = (secret: GrantedVersion) =>
    replaced.some(({ path }) => path === secret.path) || lists(`${displayPath(secret)} version `);
  const leases = listed(outage.pod?.grantedLeases.map(({ path }) => path) ?? []);
  return [
    ...secretsOf(workload).filter(hasChanged).map(displayPath),
    ...realSecretsIn(annotation)
      .filter((one) => one.startsWith(`${workload.owner.namespace}/`))
      .map((one) => `the Secret ${one.slice(0, MAX_SECRET_NAME)}`),
    ...(lists('lease due at ') ? [leases || 'a lease'] : []),
    ...(lists('certificate due at ') ? ['a certificate'] : []),
  ];
}

/** Undefined unless each of the changed secrets can be rolled back. */
function rollbackLabels(
  { pods, status: { vault } }: KnownWorkload,
  outage: Outage,
): Record<'command' | 'check', string> | undefined {
  const replaced = replacedVersions(outage);
  if (replaced.length === 0 || replaced.length > MAX_SECRETS_IN_COMMAND) return undefined;
  const failed = outage.revision?.versions ?? [];
  const rollbacks = replaced.flatMap((one) => findRollback(one, failed, { pods, vault }) ?? []);
  if (rollbacks.length < replaced.length) return undefined;
  return {
    command: rollbacks.map(({ command }) => command).join(' && '),
    check: rollbacks.map(({ check }) => check).join(' and '),
  };
}
