/** The commands in the remedies for one workload, complete enough to paste. */
import { sanitize } from '../base/sanitize.ts';
import type { Revision } from '../wire/revision-record.ts';
import type { Owner } from './rollout-pod.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import { versionsIn } from './versions-annotation.ts';

export interface Commands {
  readonly restart: string;
  readonly resume: string;
  /** Returns to the last good revision. Undefined if the leader knows none. */
  readonly undo: string | undefined;
  /** A whole clause that says how to replace a wrong value in Vault. */
  readonly fixSecret: string;
  readonly deletePod: (name: string) => string;
}

/** A path that needs no quotes in a shell. */
const PLAIN_PATH = /^\w[\w./@-]*$/;

export function commandsFor(workload: TrackedWorkload): Commands {
  const { owner } = workload;
  const lastGood = workload.status.comparison?.lastGood;
  return {
    restart: `kubectl rollout restart ${target(owner)}`,
    resume: `kubectl rollout resume ${target(owner)}`,
    undo: lastGood && undoCommand(owner, lastGood),
    fixSecret: `if the value is wrong, write a good one, or run ${rollbackCommand(workload)}`,
    deletePod: (name) => `kubectl delete pod ${name} -n ${owner.namespace}`,
  };
}

/**
 * A plain `kubectl rollout undo` returns to the previous revision, which may have failed too. A revision's number changes
 * with each return to it, and the controllers may not read it, so the command looks the number up.
 */
export function undoCommand(owner: Owner, { hash }: Pick<Revision, 'hash'>): string {
  // The hash in the label of a StatefulSet's pod already begins with the StatefulSet's name.
  const name = owner.kind === 'StatefulSet' ? hash : `${nameOf(owner)}-${hash}`;
  const [kind, field] =
    owner.kind === 'Deployment'
      ? ['rs', String.raw`.metadata.annotations.deployment\.kubernetes\.io/revision`]
      : ['controllerrevision', '.revision'];
  const number = `kubectl get ${kind} ${name} -n ${owner.namespace} -o jsonpath='{${field}}'`;
  // If the lookup fails, an empty number makes kubectl stop.
  return `kubectl rollout undo ${target(owner)} --to-revision=$(${number})`;
}

function target(owner: Owner): string {
  return `${sanitize(owner.kind.toLowerCase())}/${nameOf(owner)} -n ${owner.namespace}`;
}

/** The name comes from a pod's ownerReferences, where a tenant can put text that a shell would run. */
function nameOf({ name }: Owner): string {
  return /^[a-z0-9][a-z0-9.-]*$/.test(name) ? name : 'NAME';
}

/** Says how to bring back a secret whose latest version is deleted or destroyed. */
export function restoreSecret(path: string): string {
  const name = PLAIN_PATH.test(path) ? path : 'PATH';
  const version = `$(vault kv metadata get ${name} | awk '$1 == "current_version" { print $2 }')`;
  return `write it again, or, unless it is destroyed, run vault kv undelete -versions=${version} ${name}`;
}

/** Names the version to restore only if a single secret is in question. */
function rollbackCommand({ status, pods }: TrackedWorkload): string {
  const isStuck = status.progress.state === 'stuck';
  const [secret, ...others] = isStuck
    ? (status.comparison?.secrets ?? [])
    : versionsIn(status.changes);
  const inUse = isStuck
    ? (status.comparison?.lastGood?.versions ?? [])
    : pods.flatMap((pod) => pod.grantedVersions);
  const earlier = inUse.find(
    ({ path, version }) => path === secret?.path && version < secret.version,
  );
  if (earlier === undefined || others.length > 0 || !PLAIN_PATH.test(earlier.path))
    return 'vault kv rollback';
  // Version 0 is an optional secret that did not exist.
  return earlier.version === 0
    ? `vault kv delete ${earlier.path}`
    : `vault kv rollback -version=${earlier.version} ${earlier.path}`;
}
