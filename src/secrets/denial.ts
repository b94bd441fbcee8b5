import { sanitize } from '../base/sanitize.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import type { Engine } from './engine.ts';
import { looksLikeKv, mayNeedDataSegment, policyLine, type SecretRequest } from './request.ts';

export type LoginInfo = Pick<VaultAccess, 'role' | 'serviceAccountLogin'>;

/**
 * Explains what to change when a Vault policy denies a request. The likely fix comes first, because an Event shows only
 * 200 characters.
 * @param request the request as it was sent to Vault
 * @param engine undefined if Vault did not identify the engine, as when the policy allows nothing on the mount
 */
export function explainDenial(
  request: SecretRequest,
  engine: Engine | undefined,
  { role, serviceAccountLogin }: LoginInfo,
): string {
  const roleLabel = `the ${serviceAccountLogin?.gets === 'token' ? 'role' : 'AppRole'} ${role}`;
  const missingRule = `the policy of ${roleLabel} needs: ${suggestRule(request, engine)}`;
  // A pod that uses its namespace's AppRole has a KV folder of its own, such as `secret/apps/shop/`.
  const folder = serviceAccountLogin?.folder;
  if (folder === undefined) return missingRule;
  const mount = engine?.mount ?? guessMount(request.path);
  // The folder is written without the `data/` segment of KV version 2, so remove that segment before comparing.
  const path = engine
    ? request.path.replace(`${mount}data/`, () => mount)
    : request.path.replace('/data/', '/');
  if (path.startsWith(folder)) {
    const advice = 'kubernetes-vault doctor says what is wrong with it';
    return `Vault denies ${sanitize(path)}, though it is in the pod's folder: the policy of ${roleLabel} is missing or was changed, and ${advice}`;
  }
  const outside = `${sanitize(path)} is outside the pod's folder, ${folder}`;
  const isKv = folder.startsWith(mount) || engine?.kvVersion !== undefined || looksLikeKv(path);
  if (isKv)
    return `${outside}: did you mean ${sanitize(folder + guessSecretName(path, mount, folder))}?`;
  return `${outside}, so an administrator must allow it: ${suggestRule(request, engine)}`;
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
 * Guesses which secret was meant by a path outside the pod's folder. For the folder `secret/apps/shop/`, both
 * `secret/shop/db` and `secret/apps/other/db` give `db`.
 */
function guessSecretName(path: string, mount: string, folder: string): string {
  const segments = path.slice(mount.length).split('/');
  const podFolder = folder.split('/').slice(0, -1);
  const folders = segments.slice(0, -1);
  const afterPodFolder = folders.indexOf(podFolder.at(-1) ?? '') + 1;
  // The segment after the shared parent folder (`apps`) is another namespace's folder, so it is dropped too.
  const parentIndex = folders.indexOf(podFolder.at(-2) ?? '');
  const afterOtherFolder = parentIndex < 0 ? 0 : Math.min(parentIndex + 2, folders.length);
  return segments.slice(afterPodFolder || afterOtherFolder).join('/');
}
