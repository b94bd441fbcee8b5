import { sanitize } from '../base/sanitize.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import type { Engine } from './engine.ts';
import { looksLikeKv, mayNeedDataSegment, policyLine, type SecretRequest } from './request.ts';

export type LoginInfo = Pick<VaultAccess, 'role' | 'account'>;

/**
 * What to change if the policy denies a request. An Event shows 200 characters, so the likely fix comes first.
 * @param request as it was sent
 * @param engine undefined if Vault has not named it, as for a mount on which the policy allows nothing
 */
export function explainDenial(
  request: SecretRequest,
  engine: Engine | undefined,
  { role, account }: LoginInfo,
): string {
  const owner = `the ${account?.gets === 'token' ? 'role' : 'AppRole'} ${role}`;
  const needs = `the policy of ${owner} needs: ${ruleFor(request, engine)}`;
  const folder = account?.folder;
  if (folder === undefined) return needs;
  const mount = engine?.mount ?? mountOf(request.path);
  const path = engine
    ? request.path.replace(`${mount}data/`, () => mount)
    : request.path.replace('/data/', '/');
  if (path.startsWith(folder)) {
    const advice = 'kubernetes-vault doctor says what is wrong with it';
    return `Vault denies ${sanitize(path)}, though it is in the pod's folder: the policy of ${owner} is missing or was changed, and ${advice}`;
  }
  const outside = `${sanitize(path)} is outside the pod's folder, ${folder}`;
  const isKv = folder.startsWith(mount) || engine?.kvVersion !== undefined || looksLikeKv(path);
  if (isKv) return `${outside}: did you mean ${sanitize(folder + nameIn(path, mount, folder))}?`;
  return `${outside}, so an administrator must allow it: ${ruleFor(request, engine)}`;
}

function ruleFor(request: SecretRequest, engine: Engine | undefined): string {
  if (engine !== undefined || !mayNeedDataSegment(request)) return policyLine(request);
  const mount = mountOf(request.path);
  const path = request.path.replace(mount, () => `${mount}data/`);
  return `${policyLine({ ...request, path })}, or without data/ if ${sanitize(mount)} is not KV version 2`;
}

/** A guess: most mounts have a name of one part. */
function mountOf(path: string): string {
  return path.slice(0, path.indexOf('/') + 1);
}

/** What a path that misses the folder `secret/apps/shop/` names: `db` for `secret/shop/db` or `secret/apps/other/db`. */
function nameIn(path: string, mount: string, folder: string): string {
  const [parts, own] = [path.slice(mount.length).split('/'), folder.split('/').slice(0, -1)];
  const folders = parts.slice(0, -1);
  const afterRole = folders.indexOf(own.at(-1) ?? '') + 1;
  // The folder after the common one is another namespace's.
  const common = folders.indexOf(own.at(-2) ?? '');
  const afterOther = common < 0 ? 0 : Math.min(common + 2, folders.length);
  return parts.slice(afterRole || afterOther).join('/');
}
