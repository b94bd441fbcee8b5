import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { hostPort } from '../../../src/shared/base/ip.ts';
import { AdminClient } from './admin-client.ts';
import { replaceFile, type ScratchFolder } from './scratch-folder.ts';

export interface PlaneAccess {
  readonly address: string;
  readonly port: number;
  readonly caPem: string;
  /** For a user with all rights. */
  readonly adminToken: string;
}

/** A Kubernetes API: kube-apiserver's, or the embedded one. Disposing ends it and removes its files. */
export abstract class Plane implements PlaneAccess, AsyncDisposable {
  readonly url: string;
  readonly address: string;
  readonly port: number;
  readonly caPem: string;
  readonly caFile: string;
  readonly adminToken: string;
  protected readonly folder: ScratchFolder;
  readonly #client: AdminClient;

  constructor({ address, port, caPem, adminToken }: PlaneAccess, folder: ScratchFolder) {
    this.url = `https://${hostPort(address, port)}`;
    this.address = address;
    this.port = port;
    this.caPem = caPem;
    this.caFile = folder.write('ca.crt', caPem);
    this.adminToken = adminToken;
    this.folder = folder;
    this.#client = new AdminClient(this.url, { authorization: `Bearer ${adminToken}` }, caPem);
  }

  /** Like a crash. */
  abstract killApiServer(): Promise<void>;
  /** Starts it again: same port, same data, same credentials. */
  abstract startApiServer(): Promise<void>;
  /** Expires all earlier versions, so that requests for them get 410. */
  abstract forgetHistory(): Promise<void>;
  /** A token of an existing service account. */
  abstract serviceAccountToken(namespace: string, name: string): Promise<string>;

  /**
   * A request as the administrator. A PATCH is a strategic merge patch, unless `type` says otherwise.
   * @throws RequestFailed if the answer is not 2xx
   */
  request<T = unknown>(method: string, path: string, body?: unknown, type?: string): Promise<T> {
    const usual =
      method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
    return this.#client.request(method, path, body, { 'content-type': type ?? usual });
  }

  /** Writes the files that a kubelet mounts into a pod of that account. `caPem` can be a proxy's. */
  async writeServiceAccountDir(namespace: string, name: string, dir: string, caPem = this.caPem) {
    replaceFile(join(dir, 'token'), await this.serviceAccountToken(namespace, name));
    replaceFile(join(dir, 'ca.crt'), caPem);
    replaceFile(join(dir, 'namespace'), namespace);
  }

  /** The environment of a user outside of the cluster. By default that is the administrator. */
  laptop(user: object = { token: this.adminToken }, more = {}): { readonly KUBECONFIG: string } {
    const cluster = { server: this.url, 'certificate-authority': this.caFile, ...more };
    const config = {
      'current-context': 'c',
      contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
      clusters: [{ name: 'k', cluster }],
      users: [{ name: 'u', user }],
    };
    return { KUBECONFIG: this.folder.write(`kubeconfig-${randomUUID()}`, stringify(config)) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killApiServer();
    this.folder.remove();
  }
}
