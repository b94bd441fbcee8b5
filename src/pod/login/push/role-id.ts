import type { Secret } from '../../../shared/base/secret.ts';
import type { CallOptions } from '../../../shared/vault/client/vault-client.ts';
import { FinalVaultError } from '../../../shared/vault/client/vault-error.ts';
import { readRoleId } from '../../../shared/vault/token.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { OwnPod } from '../../context/pod.ts';
import type { ServiceAccountLogin } from '../../settings/login-settings.ts';
import { requestToken } from '../service-account.ts';
import type { Target } from './target.ts';

/** Vault has just answered the push's lookup, so an earlier request that takes longer than this is probably lost. */
const EARLY_GRACE_MS = 1_000;

/** Gets the role_id of a namespace's AppRole. */
export interface RoleIdSource {
  /** Returns the role_id that was read while the pod waited, if that has worked, and does so only once. */
  takeEarly(): Promise<Secret | undefined>;
  /** @throws RetryableVaultError, or InitError if Vault refuses */
  fetch(options: CallOptions): Promise<Secret>;
}

/**
 * Makes one attempt at once, which also opens the connection to Vault before the push arrives. A failure means nothing
 * yet, because the controller may create the role only just before it pushes, and the pod's network may not be ready.
 */
export function startFetchingRoleId(
  pod: Pick<OwnPod, 'readFile' | 'log' | 'clock'>,
  serviceAccountLogin: ServiceAccountLogin,
  target: Target,
  signal: AbortSignal,
): RoleIdSource {
  const { clock } = pod;
  const fetch = fetchRoleId.bind(null, pod, serviceAccountLogin, target);
  const untaken = [fetch({ signal }).catch(() => undefined)];
  const takeEarly = () =>
    new Promise<Secret | undefined>((resolve) => {
      const cancel = clock.callAt(clock.now() + EARLY_GRACE_MS, () => resolve(undefined));
      void Promise.resolve(untaken.pop()).then(resolve).finally(cancel);
    });
  return { takeEarly, fetch };
}

/**
 * Reads the role_id of a namespace's AppRole, after logging in with the pod's service account. The controllers can
 * create a secret_id but cannot read the role_id, so a login to the AppRole needs both them and the service account.
 * @throws RetryableVaultError, or InitError if Vault refuses
 */
async function fetchRoleId(
  pod: Pick<OwnPod, 'readFile' | 'log'>,
  serviceAccountLogin: ServiceAccountLogin,
  { vault, mount, role }: Target,
  options: CallOptions,
): Promise<Secret> {
  const path = `auth/${mount}/role/${role}/role-id`;
  const { token } = await requestToken(pod, vault, serviceAccountLogin, options);
  try {
    return await readRoleId(vault, path, token, options);
  } catch (error) {
    if (!(error instanceof FinalVaultError)) throw error;
    let problem = error.detail;
    if (error.kind === 'denied') {
      problem = `the policy of auth/${serviceAccountLogin.mount}/role/${serviceAccountLogin.role} is missing or was changed, or ${role} is another namespace's role`;
    } else if (error.kind === 'missing') {
      problem = 'the role was deleted after the push';
    }
    throw new InitError('login-refused', `the service account cannot read ${path}: ${problem}`);
  }
}
