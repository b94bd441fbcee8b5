import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Diagnosis } from '../../../shared/wire/diagnosis.ts';
import { isGrantable } from '../../../shared/wire/grant.ts';
import type { VaultAccess } from '../../pod-secrets.ts';
import { type Engine, endpointOf } from './engine.ts';
import {
  looksLikeAction,
  mayNeedDataSegment,
  needsArguments,
  policyLine,
  type SecretRequest,
} from './request.ts';

export type LoginInfo = Pick<VaultAccess, 'role' | 'serviceAccountLogin'>;

/**
 * Explains what to change when a Vault policy denies a request. The likely fix comes first, because an Event shows only
 * 200 characters besides a grant.
 * @param request the request as it was sent to Vault
 * @param engine undefined if Vault did not identify the engine, as when the policy allows nothing on the mount
 */
export function explainDenial(
  request: SecretRequest,
  engine: Engine | undefined,
  { role, serviceAccountLogin }: LoginInfo,
): Diagnosis {
  const rule = suggestRule(request, engine);
  if (serviceAccountLogin?.gets !== 'role-id') {
    return missingRule(
      `the policy of the ${serviceAccountLogin ? 'role' : 'AppRole'} ${role} needs: ${rule}`,
    );
  }
  // All namespaces' roles share one policy, and a role for one app may have it too, so no advice may add a rule to that.
  if (role.includes('.'))
    return missingRule(`the AppRole ${role} needs, in a policy of its own: ${rule}`);
  return explainForNamespace(request, engine, role, serviceAccountLogin.folder);
}

/** @param folder such as `secret/apps/shop/`, or undefined if the pod was not told */
function explainForNamespace(
  request: SecretRequest,
  engine: Engine | undefined,
  namespace: string,
  folder: string | undefined,
): Diagnosis {
  const path = withoutDataSegment(request.path, engine);
  const shown = sanitize(path);
  // On KV version 2, a folder and a grant cover the secrets' values, but not the other endpoints, such as metadata/.
  const isOtherEndpoint = engine?.kvVersion === 2 && path === request.path;
  if (folder !== undefined && path.startsWith(folder) && !isOtherEndpoint) {
    return {
      text: `Vault denies ${shown}, though it is in the pod's folder: the policy of the AppRole ${namespace} is missing or was changed, and kubernetes-vault doctor says what is wrong with it`,
    };
  }
  if (isOtherEndpoint || !isGrantable(path)) {
    return missingRule(
      `no grant can allow ${shown}: use a role for one app, ${namespace}.APP, with a policy of its own: ${suggestRule(request, engine)}`,
    );
  }
  const mount = engine?.mount ?? guessMount(path);
  const mayBeKv = engine ? engine.kvVersion !== undefined : !isOfDynamicEngine(request);
  const meant = folder && mayBeKv && guessOwnSecret(path, folder, namespace);
  const problem =
    folder === undefined
      ? `the namespace ${namespace} has no grant for ${shown}`
      : `${shown} is outside the pod's folder, ${folder}${meant ? ` (did you mean ${sanitize(meant)}?)` : ''}`;
  const isWrite = request.args !== undefined || (!mayBeKv && needsArguments(request));
  const grant = {
    namespace,
    read: isWrite ? [] : [path],
    write: isWrite ? [path] : [],
    mayNeedEngine: mayBeKv && !folder?.startsWith(mount),
  };
  return { text: problem, grant };
}

function missingRule(text: string): Diagnosis {
  return { text, cause: 'missing-rule' };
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

function suggestRule(request: SecretRequest, engine: Engine | undefined): string {
  if (engine !== undefined || !mayNeedDataSegment(request)) return policyLine(request);
  const mount = guessMount(request.path);
  const path = request.path.replace(mount, () => `${mount}data/`);
  return `${policyLine({ ...request, path })}, or without data/ if ${sanitize(mount)} is not KV version 2`;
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
