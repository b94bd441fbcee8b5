/** Finds the flaws that show in a Secret of one of Kubernetes' types. */
import { X509Certificate } from 'node:crypto';
import { fields, valueIn } from '../shared/base/json.ts';
import { parseCertificates } from '../shared/base/pem.ts';
import type { EntryCause } from '../shared/wire/problems/writer-causes.ts';
import { asConfigJson, lacksCredentials, whyUnreadable } from './docker-config.ts';
import { unusable } from './entry-error.ts';
import type { Flaw } from './flaws.ts';
import type { Entry } from './list.ts';
import type { SecretData } from './live-secret.ts';

const SSH_KEY_BEGIN = /-----BEGIN [A-Z ]*PRIVATE KEY-----\s*?\n/;
const SSH_KEY_END = /-----END [A-Z ]*PRIVATE KEY-----/;
/** The formats of ssh.com and of PuTTY. */
const OTHER_SSH_KEY = /---- BEGIN SSH2 ENCRYPTED PRIVATE KEY|PuTTY-User-Key-File-/;

export function flawOfType({ type, constants }: Entry, data: SecretData): Flaw | undefined {
  const absent = (key: string) => (data[key] === undefined ? missingKey(key) : undefined);
  // A constant is a placeholder, such as the empty key beside a CA's certificate.
  const inVault = (key: string, find: (text: string) => Flaw | undefined) =>
    key in constants ? undefined : find(textOf(data, key));
  switch (type) {
    case 'kubernetes.io/dockerconfigjson':
      return absent('.dockerconfigjson') ?? flawOfPullSecret('.dockerconfigjson', data);
    case 'kubernetes.io/dockercfg':
      return absent('.dockercfg') ?? flawOfPullSecret('.dockercfg', data);
    case 'kubernetes.io/tls':
      return absent('tls.crt') ?? absent('tls.key') ?? inVault('tls.crt', flawOfCertificates);
    case 'kubernetes.io/ssh-auth':
      if (!data['ssh-privatekey']) return missingKey('ssh-privatekey');
      return inVault('ssh-privatekey', flawOfSshKey);
    case 'kubernetes.io/basic-auth':
      if (absent('username') && absent('password')) return missingKey('password');
      return data['username'] || data['password'] ? undefined : inVault('password', emptyLogin);
    default:
      return undefined;
  }
}

function flawOfPullSecret(key: string, data: SecretData): Flaw | undefined {
  const json = valueIn(textOf(data, key));
  if (typeof json !== 'object' || Array.isArray(json)) {
    const remedy = 'correct it in Vault, or use toJSON for each value in its template';
    return flaw('unreadable', 'not-json', key, `is not a valid JSON object: ${remedy}`);
  }
  const config = asConfigJson(key, fields(json));
  const remedy = 'store what kubectl create secret docker-registry would write';
  const reason = whyUnreadable(config);
  if (reason !== undefined) {
    const problem = `can't be read by the kubelet, because ${reason}: ${remedy}`;
    return flaw('unreadable', 'not-docker-config', key, problem);
  }
  if (!lacksCredentials(config)) return undefined;
  return flaw('doubtful', 'no-credentials', key, `has no password for any registry: ${remedy}`);
}

/** `requireKeyPair` has checked only the first certificate, and only if the key is from Vault too. */
function flawOfCertificates(pem: string): Flaw | undefined {
  try {
    if (pem.includes('-----BEGIN CERTIFICATE-----')) parseCertificates(pem);
    else new X509Certificate(pem);
    return undefined;
  } catch {
    const problem = 'holds no PEM certificate, or a damaged one: store the whole chain as PEM';
    return flaw(pem === '' ? 'doubtful' : 'unreadable', 'not-pem', 'tls.crt', problem);
  }
}

/** Kubernetes prescribes no format, so an app may have one of its own. */
function flawOfSshKey(text: string): Flaw | undefined {
  if ((SSH_KEY_BEGIN.test(text) && SSH_KEY_END.test(text)) || OTHER_SSH_KEY.test(text))
    return undefined;
  const problem = "holds no private key: store the key's whole file, with its line breaks";
  return flaw('doubtful', 'not-ssh-key', 'ssh-privatekey', problem);
}

/** One of the two is enough, as for a token. */
function emptyLogin(): Flaw {
  const problem = 'and username are both empty: store them in Vault';
  const keys = ['username', 'password'];
  return { ...flaw('doubtful', 'no-credentials', 'password', problem), keys };
}

function missingKey(key: string): Flaw {
  const problem = "is missing, but the Secret's type requires it: add it in Vault or in the entry";
  return flaw('unreadable', 'required-key', key, problem);
}

function flaw(kind: Flaw['kind'], cause: EntryCause, key: string, problem: string): Flaw {
  return { keys: [key], kind, error: unusable(cause, `${key} ${problem}`, key) };
}

function textOf(data: SecretData, key: string): string {
  return Buffer.from(data[key] ?? '', 'base64').toString();
}
