import { readFileSync } from 'node:fs';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import type { ControlPlane } from '../../support/real/control-plane.ts';
import { jsonLines } from '../../support/real/json-lines.ts';
import type { OpenBao } from '../../support/real/openbao.ts';
import { DEPLOY, type Overlay } from './kubectl.ts';

const ACCOUNT = 'system:serviceaccount:kubernetes-vault:kubernetes-vault';

interface KubeRequest {
  readonly user: { readonly username: string };
  readonly verb: string;
  readonly objectRef?: {
    readonly apiGroup?: string;
    readonly resource: string;
    readonly namespace?: string;
  };
  readonly responseStatus?: { readonly code: number };
}

/** The requests of the controllers' account to the API server, as `verb group/resource namespace`. */
export function usedRights(plane: ControlPlane): { used: string[]; refused: string[] } {
  const requests = jsonLines<KubeRequest>(plane.auditFile).filter(
    ({ user, objectRef }) => user.username === ACCOUNT && objectRef !== undefined,
  );
  const refused = requests.filter(({ responseStatus }) => responseStatus?.code === 403);
  return { used: distinct(requests.map(rightOf)), refused: distinct(refused.map(rightOf)) };
}

function rightOf({ verb, objectRef }: KubeRequest): string {
  const { apiGroup = '', resource, namespace = '*' } = objectRef ?? { resource: '' };
  return `${verb} ${apiGroup}/${resource} ${namespace}`;
}

/** The rights in the Roles and ClusterRoles of the account, in the same form. */
export function grantedRights(objects: readonly KubeObject[]): string[] {
  const bindings = objects.filter(
    ({ kind, subjects = [] }) =>
      /^(Cluster)?RoleBinding$/.test(kind) &&
      subjects.some(({ name, namespace }: KubeObject) => ACCOUNT.endsWith(`${namespace}:${name}`)),
  );
  const rights = bindings.flatMap(({ roleRef, metadata }) => {
    const role = objects.find(
      (one) =>
        one.kind === roleRef.kind &&
        one.metadata.name === roleRef.name &&
        one.metadata.namespace === metadata.namespace,
    );
    return rightsOf(role, metadata.namespace ?? '*');
  });
  return distinct(rights);
}

function rightsOf({ rules }: KubeObject, namespace: string): string[] {
  return rules.flatMap(({ apiGroups, resources, verbs }: KubeObject) =>
    verbs.map((verb: string) => `${verb} ${apiGroups[0]}/${resources[0]} ${namespace}`),
  );
}

interface VaultRequest {
  readonly auth?: { readonly token_policies?: readonly string[] };
  readonly request: { readonly path: string };
}

/** The paths in the controllers' policy that no token with that policy has requested. */
export function unusedPaths(vault: OpenBao, overlay: Overlay): string[] {
  const policy = readFileSync(`${DEPLOY}/${overlay}/policies/controller.hcl`, 'utf8');
  const used = jsonLines<VaultRequest>(vault.auditFile)
    .filter(({ auth }) => auth?.token_policies?.includes('kubernetes-vault'))
    .map(({ request }) => request.path);
  const allowed = [...policy.matchAll(/^path "([^"]+)"/gm)].map(([, path = '']) => path);
  return allowed.filter((path) => !used.includes(path));
}

function distinct(all: readonly string[]): string[] {
  return [...new Set(all)].toSorted();
}
