/** Decides whether a Secret gets a VaultSecret, or an entry of the access file's `secrets`. */
import { groupOf } from '../../shared/wire/access.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { namespaceFlaw } from '../common/access/options/rules.ts';
import { TOKEN_TYPES } from '../common/access/options/secret-rules.ts';
import type { Converted } from './entry.ts';
import { UnconvertibleError } from './objects.ts';

/** Whether Vault has a role with which the writer can read for this namespace. */
export function hasRole(namespace: string, layout: SetupOptions): boolean {
  return Boolean(groupOf(layout.groups ?? [], namespace)) || !namespaceFlaw(layout, namespace);
}

function isReserved(namespace: string, layout: SetupOptions): boolean {
  return namespace === 'kube-system' || namespace === layout.namespace;
}

/** Whether an entry of the access file may name this namespace. */
export function isReachable(namespace: string, layout: SetupOptions): boolean {
  return isReserved(namespace, layout) || hasRole(namespace, layout);
}

/** @throws UnconvertibleError */
export function placed(one: Converted, layout: SetupOptions): Converted {
  const { namespace, secretName, spec, reads, differences } = one;
  if (TOKEN_TYPES.includes(spec.type ?? ''))
    throw new UnconvertibleError(
      `makes a Secret of the type ${spec.type}, which gives access to the cluster, so the cluster's writer may not write it`,
      'leave it to the tool that writes it now',
    );
  if (isReserved(namespace, layout)) {
    if (reads.some(({ isWrite }) => isWrite))
      throw new UnconvertibleError(
        `is in ${namespace}, where only the access file's secrets apply, and those can't have Vault issue a certificate`,
        `move the entry to a release of vault-secrets without \`shared\`, in a namespace of the platform team, with namespaces: [${namespace}] and takeOver: if-equal`,
      );
    const inAccessFile = { key: `${namespace}.${secretName}`, namespaces: [namespace] };
    return { ...one, inAccessFile, differences: [...differences, 'system-entry'] };
  }
  if (hasRole(namespace, layout)) return one;
  throw new UnconvertibleError(
    'is in a namespace that gets no role, so the writer would not serve it',
    `add the namespace to \`namespaces\` in the access file, run ${APPLY_COMMAND}, and convert again`,
  );
}
