import { sanitize } from '../../../shared/base/sanitize.ts';
import { type Diagnosis, diagnose } from '../../../shared/wire/diagnosis.ts';
import { isGrantable, type MissingGrant } from '../../../shared/wire/grant.ts';
import type { Mistake } from '../../../shared/wire/mistakes.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import type { VaultAccess } from '../../context/pod-secrets.ts';
import { type Engine, endpointOf, pathsToRead, suggestPath } from './engine.ts';
import {
  looksLikeAction,
  mayNeedDataSegment,
  needsArguments,
  policyLine,
  type SecretRequest,
} from './request.ts';

export type LoginInfo = Pick<VaultAccess, 'role' | 'serviceAccountLogin'>;

/**
 * Explains what to change when a Vault policy denies a request.
 * @param typed the request as the user wrote it, before `data/` was inserted
 * @param engine undefined if Vault did not identify the engine, as when the policy allows nothing on the mount
 */
export function explainDenial(
  typed: SecretRequest,
  engine: Engine | undefined,
  { role, serviceAccountLogin }: LoginInfo,
): Diagnosis {
  const request = typed.args ? typed : { ...typed, path: pathsToRead(typed.path, engine)[0] };
  const shown = { path: typed.path, suggestion: suggestPath(typed.path, engine) };
  // All roles but those for one app share a policy, so no advice may add a rule to that.
  const holder = serviceAccountLogin?.gets === 'role-id' && holderOf(role, serviceAccountLogin);
  if (holder)
    return explainForAccessFile(request, shown, engine, holder, serviceAccountLogin.folder);
  const rule = rulePath(request, engine);
  const kind = request.args
    ? 'no-update-rule'
    : rule === request.path
      ? 'no-read-rule'
      : 'no-kv-rule';
  return { ...diagnose({ kind, ...shown, role, rule }), cause: 'missing-rule' };
}

/** Whom a grant for the pod would name. */
type Holder = Omit<MissingGrant, 'read' | 'write'>;

/** Returns undefined for a role for one app, which has no grants. */
function holderOf(
  role: string,
  login: NonNullable<LoginInfo['serviceAccountLogin']>,
): Holder | undefined {
  const owner = ownerOfRole(role);
  switch (owner.kind) {
    case 'app':
      return undefined;
    case 'group':
      return { namespace: login.namespace ?? '', group: owner.name };
    case 'service-account':
      return { namespace: owner.namespace, serviceAccount: owner.name };
    case 'namespace':
      return { namespace: owner.namespace, serviceAccount: login.serviceAccount };
  }
}

/** @param folder such as `secret/apps/shop/`, or undefined if the pod was not told */
function explainForAccessFile(
  request: SecretRequest,
  shown: Pick<Mistake, 'path' | 'suggestion'>,
  engine: Engine | undefined,
  holder: Holder,
  folder: string | undefined,
): Diagnosis {
  const { namespace, group } = holder;
  const path = withoutDataSegment(request.path, engine);
  // On KV version 2, a folder and a grant cover the secrets' values, but not the other endpoints, such as metadata/.
  const isOtherEndpoint = engine?.kvVersion === 2 && path === request.path;
  if (folder !== undefined && path.startsWith(folder) && !isOtherEndpoint) {
    return diagnose({ kind: 'folder-denied', ...shown });
  }
  if (isOtherEndpoint || !isGrantable(path)) {
    const question = shown.suggestion ? ` (did you mean ${sanitize(shown.suggestion)}?)` : '';
    const ownRole = group ? 'the annotation vault-role' : `a role for one app, ${namespace}.APP`;
    const rule = policyLine({ ...request, path: rulePath(request, engine) });
    return {
      text: `no grant can allow ${sanitize(path)}${question}: use ${ownRole}, with a policy of its own: ${rule}`,
      cause: 'needs-own-role',
    };
  }
  const mayBeKv = engine ? engine.kvVersion !== undefined : !isOfDynamicEngine(request);
  const meant = folder && mayBeKv ? guessOwnSecret(path, folder, namespace) : undefined;
  const isWrite = request.args !== undefined || (!mayBeKv && needsArguments(request));
  const grant = { ...holder, read: isWrite ? [] : [path], write: isWrite ? [path] : [] };
  const suggestion = meant ?? shown.suggestion;
  return { ...diagnose({ kind: 'no-grant', ...shown, suggestion, folder }), grant };
}

/** Returns a path as folders and grants are written, without the `data/` of KV version 2. */
export function withoutDataSegment(path: string, engine?: Engine): string {
  if (engine?.mount === undefined) return path.replace('/data/', '/');
  const endpoint = endpointOf(path, engine) ?? '';
  return engine.kvVersion === 2 ? engine.mount + endpoint.replace(/^data\//, '') : path;
}

/** Guesses from the request alone that its engine makes credentials, and so is not KV. */
function isOfDynamicEngine({ path, args }: SecretRequest): boolean {
  if (path.includes('/data/')) return false;
  return args !== undefined || looksLikeAction(path) || /\/static-creds?\//.test(path);
}

/** Returns the path for a policy's rule. An unknown engine that may be KV is taken for version 2. */
function rulePath(request: SecretRequest, engine: Engine | undefined): string {
  if (engine !== undefined || !mayNeedDataSegment(request)) return request.path;
  const mount = guessMount(request.path);
  return request.path.replace(mount, () => `${mount}data/`);
}

/** Guesses the mount of a path. Most mounts are a single path segment. */
function guessMount(path: string): string {
  return path.slice(0, path.indexOf('/') + 1);
}

/**
 * Guesses which secret in the pod's folder was meant. That is likely only if the path has the namespace's name as a
 * folder, like `secret/shop/db` for `secret/apps/shop/db`. Any other path may well be a shared secret.
 */
function guessOwnSecret(path: string, folder: string, namespace: string): string | undefined {
  const after = (text: string) => text.split(`/${namespace}/`).slice(1).join(`/${namespace}/`);
  const name = after(path);
  const subfolder = after(folder);
  if (name === '') return undefined;
  if (name.startsWith(subfolder)) return folder + name.slice(subfolder.length);
  // With the folder teams/shop/prod/, the path teams/shop/staging/db names another environment on purpose.
  return name.includes('/') ? undefined : folder + name;
}
