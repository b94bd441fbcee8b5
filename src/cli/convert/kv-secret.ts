import { looksLikeAction } from '../../pod/secrets/read/request.ts';
import { withoutFinalSlashes } from '../../shared/base/slashes.ts';
import { isGrantable } from '../../shared/wire/grant.ts';
import { requireNoVariable, UnconvertibleError } from './objects.ts';

/** A key's value, under the name of the entry's field that takes it. */
export interface KeySource {
  readonly kind: 'keys' | 'binaryKeys' | 'constants';
  readonly text: string;
}

/** Which Vault an object reads. The address is undefined if it is the operator's default, which is not an object. */
export interface Vault {
  readonly address: string | undefined;
  readonly namespace: string;
}

export function vaultAt(address: string | undefined, namespace = ''): Vault {
  return {
    address: address && withoutFinalSlashes(address),
    namespace: withoutEmptyParts(namespace),
  };
}

/** A store or a connection can also name its Vault namespace in a header. */
export function namespaceIn(headers: Readonly<Record<string, string>> = {}): string | undefined {
  return Object.entries(headers).find(([name]) => /^x-vault-namespace$/i.test(name))?.[1];
}

/** As Vault's client cleans a path. */
export function withoutEmptyParts(path: string): string {
  return path.split('/').filter(Boolean).join('/');
}

interface Place {
  readonly vault: Vault;
  readonly mount: string;
  readonly kvVersion: 1 | 2;
  readonly name: string;
  /** The version of the secret. Empty or 0 for the latest. */
  readonly version?: string | undefined;
}

/** What a grant needs to know of a path. A path outside the KV engines has no version. */
export type VaultPath = Pick<KvSecret, 'mount' | 'path' | 'apiPath' | 'grantedPath'> &
  Partial<Pick<KvSecret, 'kvVersion'>>;

export class KvSecret {
  readonly vault: Vault;
  readonly mount: string;
  readonly kvVersion: 1 | 2;
  /** As `vault kv get` takes it. */
  readonly path: string;
  /** As Vault's API takes it. */
  readonly apiPath: string;
  /** As a grant takes it. */
  readonly grantedPath: string;
  /** As a line takes it. */
  readonly source: string;
  /** The template expression for Vault's answer. */
  readonly call: string;
  /** The template expression for the secret's fields. */
  readonly fields: string;

  /** @throws UnconvertibleError */
  constructor({ vault, mount, kvVersion, name, version = '' }: Place) {
    [this.vault, this.mount, this.kvVersion] = [vault, mount, kvVersion];
    this.path = `${mount}/${name}`;
    requireNoVariable(this.path);
    if (!isGrantable(this.path) || !/^\d*$/.test(version)) {
      throw new UnconvertibleError(
        `reads ${this.path}, whose path or version has unusual characters`,
        'if an overlay fills the path in, convert the output of `kustomize build`. Otherwise check the path, also in its store, or write its VaultSecret by hand',
      );
    }
    const apiPath = kvVersion === 2 ? `${mount}/data/${name}` : this.path;
    this.apiPath = apiPath;
    const query = kvVersion === 2 && Number(version) > 0 ? `?version=${version}` : '';
    // In a short path, a folder with one of these names would be taken for an endpoint of the engine.
    this.source = (/^(?:data|metadata|subkeys)\//.test(name) ? apiPath : this.path) + query;
    this.grantedPath = /^(?:data|metadata)\//.test(name) ? apiPath : this.path;
    this.call = `secret "${apiPath}${query}"`;
    this.fields = `(${this.call}).Data${kvVersion === 2 ? '.data' : ''}`;
  }

  field(name: string): KeySource {
    return { kind: 'keys', text: `${this.source}#${name}` };
  }
}

export const FOR_LEASES =
  'give its pods vault-as-secret (docs/how-to/from-external-secrets.md#move-a-database-user-or-certificate-from-an-operator), or write a VaultSecret for a static role';

const OTHER_ENGINE =
  /^(?:ad|alicloud|aws|azure|consul|cubbyhole|database|gcp|gcpkms|kubernetes|ldap|mongodbatlas|nomad|openldap|pki|rabbitmq|ssh|terraform|totp|transit)(?:[_-]|$)/;
const OTHER_ENDPOINT = /\/(?:static-creds?|static-account|impersonated-account|roleset|library)\//;

/**
 * For KV version 1, both operators send a plain read, which any engine answers. The input doesn't say which engine a
 * mount has, so this goes by the usual names of the other engines and of their endpoints.
 * @throws UnconvertibleError
 */
export function requirePlainlyKv({ kvVersion, mount, path }: KvSecret): void {
  if (kvVersion === 2 || /^(?:secrets?|kv(?:-?v?1)?)$/.test(mount)) return;
  if (!OTHER_ENGINE.test(mount) && !OTHER_ENDPOINT.test(path) && !looksLikeAction(path)) return;
  throw new UnconvertibleError(
    `reads from ${mount}, which doesn't look like a KV engine, so its secret may have a lease`,
    `${FOR_LEASES}. If \`vault secrets list\` shows the type kv, tell convert so with \`engines: { ${mount}: 1 }\` in the access file`,
  );
}

/** Whether a line can name this field. */
export function isPlainField(name: string): boolean {
  return /^\w[\w.@-]*$|^\.[\w.-]+$/.test(name);
}
