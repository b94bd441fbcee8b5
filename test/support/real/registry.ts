import { randomBytes } from 'node:crypto';
import { hostPort } from '../../../src/shared/base/ip.ts';
import { execute } from '../execute.ts';
import { AdminClient } from './admin-client.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';
import { createTestCa } from './test-ca.ts';

/** A real container registry, by default on the loopback address. */
export interface Registry extends AsyncDisposable {
  readonly host: string;
  readonly user: string;
  readonly password: string;
  readonly caFile: string;
  /** `path` is what follows `/v2/`. */
  get<T>(path: string): Promise<T>;
}

/** @param isOpen whether it does without TLS and a login, like the registry beside a developer's cluster */
export async function startRegistry({
  isOpen = false,
  address = '127.0.0.1',
} = {}): Promise<Registry> {
  const folder = new ScratchFolder('registry');
  const host = hostPort(address, await freePort(address));
  const [user, password] = ['pusher', randomBytes(16).toString('hex')];
  const ca = await createTestCa('registry test CA');
  const { certPem, keyPem } = await ca.issue('registry', [address]);
  const tls = {
    certificate: folder.write('tls.crt', certPem),
    key: folder.write('tls.key', keyPem),
  };
  const path = folder.write('htpasswd', `${user}:${await bcrypt(password)}\n`);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: folder.file('data') } },
    http: { addr: host, ...(!isOpen && { tls }) },
    ...(!isOpen && { auth: { htpasswd: { realm: 'test', path } } }),
  };
  const headers = {
    authorization: `Basic ${btoa(`${user}:${password}`)}`,
    accept: 'application/vnd.oci.image.manifest.v1+json',
  };
  const client = isOpen
    ? new AdminClient(`http://${host}/v2/`, headers)
    : new AdminClient(`https://${host}/v2/`, headers, ca.caPem);
  const get = <T>(what: string) => client.request<T>('GET', what);
  const args = ['serve', folder.write('config.json', JSON.stringify(config))];
  const server = await ServerProcess.start('docker-registry', args, folder, () => get('_catalog'));
  return {
    host,
    user,
    password,
    caFile: folder.write('ca.crt', ca.caPem),
    get,
    async [Symbol.asyncDispose]() {
      await server.kill();
      folder.remove();
    },
  };
}

/** The registry accepts no other hash. Node lacks this one, and every Debian has Perl. */
async function bcrypt(password: string): Promise<string> {
  const salt = `$2b$04$${randomBytes(11).toString('hex')}`;
  const args = ['-e', 'print crypt(<STDIN>, $ARGV[0])', salt];
  return (await execute('perl', args, { input: password })).stdout;
}
