/** Implements `kubernetes-vault uses`, which lists who uses a secret or a folder. It asks only the API server. */
import { messageOf } from '../../shared/base/errors.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { KubeError } from '../../shared/kube/api/kube-error.ts';
import type { Policy } from '../common/admission/policy.ts';
import { type Cluster, readCluster } from '../common/readers/cluster.ts';
import { templateConfigMapsOf } from '../common/readers/plan-app.ts';
import { readPolicies } from './folders.ts';
import { findUsers, type User } from './users.ts';

export interface UsesCommand {
  readonly path: string;
  readonly namespace?: string;
  readonly allNamespaces?: boolean;
  /** The layout of the namespaces' folders, such as `secret/apps`. */
  readonly folder?: string;
  readonly output?: 'table' | 'json';
}

interface UsesDeps {
  readonly connect: () => KubeClient;
  readonly currentNamespace: () => string;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

const CHANGES: Readonly<Record<User['change'], string>> = {
  'in-place': 'in place',
  rollout: 'by a rollout',
  restart: 'by a restart',
  'new-pod': 'in a new pod',
  release: 'with a release, or after the freeze',
  never: 'never: change ?version=',
};

/** Returns the exit code. */
export async function runUses(command: UsesCommand, deps: UsesDeps): Promise<number> {
  const { path, folder, allNamespaces, output } = command;
  let namespace: string | undefined;
  let cluster: Cluster;
  let policies: readonly Policy[];
  try {
    namespace = allNamespaces ? undefined : (command.namespace ?? deps.currentNamespace());
    const client = deps.connect();
    cluster = await readCluster(client, namespace, templateConfigMapsOf);
    policies = await readPolicies(client);
  } catch (error) {
    deps.complain(`error: ${messageOf(error)}\n`);
    return 1;
  }
  const { forbidden, secretsError } = cluster;
  const { users, unresolved, pathsOfSecret } = findUsers(cluster, path, {
    layout: folder,
    policies,
  });
  if (output === 'json') {
    deps.print(`${JSON.stringify({ path, namespace, users, unresolved, forbidden }, null, 2)}\n`);
  } else {
    if (users.length > 0) deps.print(table(users));
    else if (forbidden.length === 0) deps.print(`Found no user of ${sanitize(path)}.\n`);
    for (const one of unresolved)
      deps.print(
        `Unresolved: ${sanitize(`${one.kind} ${one.namespace}/${one.name}`)}: ${sanitize(one.why)}\n`,
      );
    if (namespace)
      deps.print(
        "Not searched: other namespaces, and paths that their writers' templates compute or read conditionally. Use -A for those, or ask your platform team to.\n",
      );
  }
  if (users.length === 0 && pathsOfSecret.length > 0)
    deps.complain(
      `warning: ${sanitize(path)} was searched as a path in Vault, but pods use a Secret with that name. To list them, search for a path that the Secret comes from: ${sanitize(pathsOfSecret.join(', '))}\n`,
    );
  if (secretsError) deps.complain(secretsWarning(secretsError, namespace));
  if (forbidden.length === 0) return 0;
  deps.complain(
    `error: the list is incomplete, because you don't have permission to list ${forbidden.join(', ')} in ${namespace ?? 'all namespaces'}: specify your own namespace with -n, or ask the cluster's administrator for the ClusterRole view\n`,
  );
  return 1;
}

function secretsWarning(error: KubeError, namespace: string | undefined): string {
  const cause =
    error.kind === 'forbidden'
      ? `you don't have permission to list Secrets in ${namespace ?? 'all namespaces'}, which the ClusterRole edit includes`
      : messageOf(error);
  const writer = namespace ? 'is in another namespace, or is gone' : 'is gone';
  return `warning: the list omits any real Secret whose writer ${writer}, and its users: ${cause}\n`;
}

function table(users: readonly User[]): string {
  const header = [
    'NAMESPACE',
    'WORKLOAD',
    'PATH',
    'AS',
    'A CHANGE ARRIVES',
    'PODS',
    'SINCE',
    'VERSION',
  ];
  const rows = users.map((user) =>
    [
      user.namespace,
      `${user.kind}/${user.name}`,
      user.path,
      user.secret ? `${user.as} (Secret ${user.secret})` : user.as,
      CHANGES[user.change],
      user.pods.length,
      user.since,
      user.version,
    ].map((cell) => sanitize(String(cell ?? '-'))),
  );
  const widths = header.map((title, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), title.length),
  );
  const line = (row: readonly string[]) =>
    row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ');
  return [header, ...rows].map((row) => `${line(row).trimEnd()}\n`).join('');
}
