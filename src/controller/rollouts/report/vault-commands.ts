/** The advice on a secret in Vault. It names only commands that work with the versions which Vault still has. */
import { advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import type { RecordedVersion } from '../../../shared/wire/revision-record.ts';
import { isLost } from '../kv-metadata.ts';
import type { VaultView } from '../vault-view.ts';

/** A path that needs no quotes in a shell. */
export const PLAIN_PATH = /^\w[\w./@-]*$/;

/** Says how to replace a wrong value. */
export function fixSecret(earlier: RecordedVersion | undefined, vault: VaultView): Remedy {
  return advise`if the new value is wrong, write a correct one${orRestore(earlier, vault)}`;
}

/**
 * Says how to bring back a secret whose latest version is deleted or destroyed. If the pods have an earlier version,
 * someone has probably deleted a wrong one, which must not return.
 */
export function restoreSecret(inUse: RecordedVersion | undefined, vault: VaultView): Remedy {
  return advise`write it again${orRestore(inUse, vault)}`;
}

function orRestore(wanted: RecordedVersion | undefined, vault: VaultView): Remedy {
  const command = wanted && commandToRestore(wanted, vault);
  return command ? advise` or run ${runnable(command)}` : '';
}

/** Returns the command after which new pods read the value of this version, or undefined if there is none. */
export function commandToRestore(
  { path, version, createdAt }: RecordedVersion,
  vault: VaultView,
): string | undefined {
  const latest = vault.get(path);
  if (latest === undefined || !PLAIN_PATH.test(path)) return undefined;
  // Version 0 is an optional secret that did not exist.
  if (version === 0) return `vault kv delete ${path}`;
  if (latest.canUndelete && latest.createdAt === createdAt)
    return `vault kv undelete -versions=${version} ${path}`;
  if (isLost({ version, createdAt }, latest)) return undefined;
  // `kv rollback` takes a version for deleted as soon as its deletion is scheduled.
  return latest.hasExpiringVersions
    ? `vault kv get -version=${version} -format=json -field=data ${path} | vault kv put -cas=${latest.version} ${path} -`
    : `vault kv rollback -version=${version} ${path}`;
}
