/**
 * The advice on a secret in Vault. It names only commands that work with the versions which Vault still has. An Event stays
 * visible for an hour after a correction, so a command that replaces the latest version always comes with a check.
 */
import { type Advice, advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { includesVersion, type RecordedVersion } from '../../../shared/wire/revision-record.ts';
import { namespacePath } from '../../../shared/wire/vault-address.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { isLost, type KvMetadata } from '../observe/kv-metadata.ts';
import type { VaultView } from '../observe/vault-view.ts';

/** A path that needs no quotes in a shell. */
export const PLAIN_PATH = /^\w[\w./@-]*$/;

export interface SecretsInUse {
  readonly pods: readonly RolloutPod[];
  readonly vault: VaultView;
}

export interface Rollback {
  /** After this command, new pods read the value of an earlier version. */
  readonly command: string;
  /** A clause that is true only until someone writes the secret again. */
  readonly check: Advice;
}

/**
 * Says how to replace a wrong value.
 * @param suspects the versions that may be wrong
 */
export function fixSecret(
  earlier: RecordedVersion | undefined,
  suspects: readonly RecordedVersion[],
  inUse: SecretsInUse,
): Remedy {
  const rollback = earlier && findRollback(earlier, suspects, inUse);
  return advise`if the new value is wrong, write a correct one${orRollBack(rollback)}`;
}

/**
 * Says how to bring back a secret whose latest version is deleted or destroyed. If the pods have an earlier version,
 * someone has probably deleted a wrong one, which must not return.
 */
export function restoreSecret(wanted: RecordedVersion | undefined, inUse: SecretsInUse): Remedy {
  const latest = wanted && inUse.vault.get(wanted.path);
  if (wanted === undefined || latest === undefined) return 'write it again';
  const flag = namespaceFlag(wanted.path, inUse.pods);
  if (flag === undefined || !latest.canUndelete || latest.createdAt !== wanted.createdAt)
    return advise`write it again${orRollBack(rollbackTo(wanted, latest, inUse.pods))}`;
  const undelete = `vault kv undelete${flag} -versions=${wanted.version} ${wanted.path}`;
  return advise`write it again or run ${runnable(undelete)}`;
}

/** Returns undefined unless Vault's latest version is a suspect, because any other one may be the correction. */
export function findRollback(
  earlier: RecordedVersion,
  suspects: readonly RecordedVersion[],
  { pods, vault }: SecretsInUse,
): Rollback | undefined {
  const latest = vault.get(earlier.path);
  const isSuspect = latest && includesVersion(suspects, { ...latest, path: earlier.path });
  return isSuspect ? rollbackTo(earlier, latest, pods) : undefined;
}

/** The controllers know only that the earlier value has worked. It may have been revoked since, as part of a rotation. */
function orRollBack(rollback: Rollback | undefined): Remedy {
  if (rollback === undefined) return '';
  return advise` or, if the old value is still valid and ${rollback.check}, run ${runnable(rollback.command)}`;
}

function rollbackTo(
  wanted: RecordedVersion,
  latest: KvMetadata,
  pods: readonly RolloutPod[],
): Rollback | undefined {
  const { path, version } = wanted;
  const flag = namespaceFlag(path, pods);
  if (flag === undefined || isLost(wanted, latest)) return undefined;
  const kv = (verb: string, ...flags: string[]) =>
    [`vault kv ${verb}${flag}`, ...flags, path].join(' ');
  const check = advise`${runnable(kv('metadata get'))} still shows current_version ${latest.version}`;
  // Version 0 is an optional secret that did not exist.
  if (version === 0) return { check, command: kv('delete') };
  // `kv rollback` takes a version for deleted as soon as its deletion is scheduled.
  const command = latest.hasExpiringVersions
    ? `${kv('get', `-version=${version} -format=json -field=data`)} | ${kv('put', `-cas=${latest.version}`)} -`
    : kv('rollback', `-version=${version}`);
  return { check, command };
}

/**
 * If the pods log in to another Vault namespace than the controllers, the same path may be another secret for the reader.
 * Returns undefined if the path or the namespace, which a tenant chooses, is not safe to put into a command.
 */
function namespaceFlag(path: string, pods: readonly RolloutPod[]): string | undefined {
  if (!PLAIN_PATH.test(path)) return undefined;
  const pod = pods.find(({ grantedVersions }) =>
    grantedVersions.some((one) => one.path === path && displayPath(one) !== path),
  );
  const namespace = namespacePath(pod?.held?.report?.vaultNamespace ?? '');
  if (namespace === '') return '';
  return PLAIN_PATH.test(namespace) ? ` -namespace=${namespace}` : undefined;
}
