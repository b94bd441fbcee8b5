import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { hostPort } from '../../base/ip.ts';
import { Secret } from '../../base/secret.ts';
import { hasKubeconfig, type KubeAccess, ofCurrentContext, readKubeconfig } from './kubeconfig.ts';
import { LoginPlugins } from './kubeconfig-user.ts';

/** Tokens and CAs rotate, so access is looked up for each request. */
export interface KubeCredentials {
  /** @throws an Error that says what could not be read */
  access(): Promise<KubeAccess>;
  /** The server refused the credentials: read them again for the next request. */
  refused(): void;
}

/** A token or CA is read again after this time, as in client-go. */
const REREAD_AFTER_MS = 60_000;

/** The directory of this pod's service account credentials. */
export function serviceAccountDir(variables: Readonly<Record<string, string | undefined>>): string {
  return (
    variables['KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR'] ??
    '/var/run/secrets/kubernetes.io/serviceaccount'
  );
}

/** As for kubectl, a kubeconfig takes precedence even in a pod, such as that of a CI job. */
export function usesServiceAccount(environment: NodeJS.ProcessEnv): boolean {
  return Boolean(environment['KUBERNETES_SERVICE_HOST']) && !hasKubeconfig(environment);
}

/**
 * The namespace that kubectl uses without `--namespace`: that of the kubeconfig's context, or else this pod's.
 * @throws Error if a kubeconfig cannot be read
 */
export function currentNamespace(environment: NodeJS.ProcessEnv): string {
  const file = join(serviceAccountDir(environment), 'namespace');
  const isInPod = Boolean(environment['KUBERNETES_SERVICE_HOST']) && existsSync(file);
  const ofPod = isInPod && (environment['POD_NAMESPACE'] || readFileSync(file, 'utf8').trim());
  return ofCurrentContext(environment, 'namespace') ?? (ofPod || 'default');
}

/**
 * The credentials of the kubeconfig, or else those of this pod's service account.
 * @throws Error if there are none
 */
export function findCredentials(environment: NodeJS.ProcessEnv, clock: Clock): KubeCredentials {
  if (usesServiceAccount(environment)) return serviceAccountCredentials(environment, clock);
  if (!environment['KUBECONFIG'] && !environment['HOME'] && !hasKubeconfig(environment)) {
    throw new Error(
      'cannot find the API server: none of KUBERNETES_SERVICE_HOST (in a pod), KUBECONFIG and HOME is set',
    );
  }
  const plugins = new LoginPlugins(environment, clock);
  return cached(
    clock,
    () => readKubeconfig(environment, plugins),
    () => plugins.forget(),
  );
}

export function serviceAccountCredentials(
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): KubeCredentials {
  return cached(clock, () => readServiceAccount(environment));
}

/** The kubelet replaces the account's `token` and `ca.crt` when they rotate. */
async function readServiceAccount(environment: NodeJS.ProcessEnv): Promise<KubeAccess> {
  const directory = serviceAccountDir(environment);
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = 443 } = environment;
  // One after the other: if both files are missing, the error is always about the same one.
  const token = await readText(join(directory, 'token'));
  const ca = await readText(join(directory, 'ca.crt'));
  return {
    server: new URL(`https://${hostPort(host, Number(port))}`),
    tls: { ca },
    token: new Secret(token),
    headers: {},
  };
}

async function readText(file: string): Promise<string> {
  const content = (await readFile(file, 'utf8').catch(explainMissing)).trim();
  if (content === '') throw new Error(`${file} is empty`);
  return content;
}

function explainMissing(error: NodeJS.ErrnoException): never {
  if (error.code !== 'ENOENT') throw error;
  const remedy = 'set automountServiceAccountToken: true for the pod, or leave it out';
  throw new Error(`'${error.path}' does not exist: ${remedy}`, { cause: error });
}

/** The same credentials, but acting as `user`. They need the right to impersonate it. */
export function impersonating(credentials: KubeCredentials, user: string): KubeCredentials {
  return {
    async access() {
      const access = await credentials.access();
      return { ...access, headers: { 'Impersonate-User': user } };
    },
    refused: () => credentials.refused(),
  };
}

/**
 * Reads once a minute and when the credentials expire, however many callers there are. If that fails, the last
 * result serves until it is refused.
 */
function cached(
  clock: Clock,
  read: () => Promise<KubeAccess>,
  onRefused?: () => void,
): KubeCredentials {
  let known: KubeAccess | undefined;
  let reading: Promise<KubeAccess> | undefined;
  let rereadAt = 0;

  const reread = async (): Promise<KubeAccess> => {
    try {
      known = await read();
    } catch (error) {
      if (known === undefined) throw error;
    } finally {
      reading = undefined;
      rereadAt = clock.now() + REREAD_AFTER_MS;
    }
    return known;
  };
  return {
    access() {
      const isFresh = clock.now() < rereadAt && clock.wallClock() < (known?.expiresAt ?? Infinity);
      if (known !== undefined && isFresh) return Promise.resolve(known);
      reading ??= reread();
      return reading;
    },
    refused() {
      known = undefined;
      onRefused?.();
    },
  };
}
