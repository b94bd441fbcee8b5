/** What the alert about an outage says: the secret, and the command to run. */

import { hasValidName, type Owner } from '../../../shared/kube/owner.ts';
import { includesVersion, type RecordedVersion } from '../../../shared/wire/revision-record.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import type { Outage } from '../decide/outage.ts';
import { differingVersions } from '../decide/revisions.ts';
import type { GrantedVersion } from '../granted-paths.ts';
import { listed } from '../listed.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { secretsOf } from '../vault-view.ts';
import { annotationLines, realSecretsIn } from '../versions-annotation.ts';
import { commandToRestore } from './vault-commands.ts';

const MAX_SECRETS_IN_COMMAND = 3;
/** The longest `NAMESPACE/NAME` of a Secret. */
const MAX_SECRET_NAME = 63 + 1 + 253;

export function outageLabels(
  workload: TrackedWorkload,
  outage: Outage,
): Record<'secret' | 'reason' | 'command', string> {
  const { owner, status } = workload;
  const { pod, reason } = outage;
  const kubectl = (words: string) => `kubectl ${words} -n ${owner.namespace}`;
  const secret = listed(changedSecrets(workload, outage)) || 'a secret';
  if (status.progress.state === 'stuck' && status.progress.reason === 'pod-to-delete') {
    const command = kubectl(`delete pod ${status.progress.detail}`);
    return { secret, reason: 'pod-to-delete', command };
  }
  const rollback = reason === 'pod-unready' ? rollbackCommand(workload, outage) : undefined;
  if (rollback) return { secret, reason: 'wrong-value', command: rollback };
  const object = pod ? `pod ${pod.name}` : workloadLabel(owner);
  const command = kubectl(`describe ${object}`);
  return { secret, reason: pod?.hasBadInitImage ? 'init-image' : reason, command };
}

export function workloadLabel(owner: Owner): string {
  return `${owner.kind.toLowerCase()}/${hasValidName(owner) ? owner.name : 'NAME'}`;
}

/** Returns the versions that have worked, of the secrets that the failing revision has in another version. */
function replacedVersions({ revision, lastGood }: Outage): RecordedVersion[] {
  return differingVersions(lastGood.versions, revision?.versions ?? []);
}

/** A tenant can write both the annotation and the record, so they only select among the paths granted to its namespace. */
function changedSecrets(workload: TrackedWorkload, outage: Outage): string[] {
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

/** Undefined once Vault has a newer version than the one that failed, because a rollback would overwrite that correction. */
function rollbackCommand(
  { status: { vault } }: TrackedWorkload,
  outage: Outage,
): string | undefined {
  const commands = replacedVersions(outage).map((earlier) => {
    const latest = vault.get(earlier.path);
    const isStillLatest =
      latest && includesVersion(outage.revision?.versions ?? [], { ...latest, path: earlier.path });
    return isStillLatest ? commandToRestore(earlier, vault) : undefined;
  });
  const isUsable = commands.length <= MAX_SECRETS_IN_COMMAND && !commands.includes(undefined);
  return (isUsable && commands.join(' && ')) || undefined;
}
