import type { HttpOptions, SimServer } from '../../test/embedded/http-server.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import { type FaultyProxy, faultyProxy } from '../../test/support/servers/faulty-proxy.ts';
import { likeOpenBao274 } from '../../test/support/servers/openbao-2.7.4.ts';
import { ADDRESSES } from '../cluster/layout.ts';
import type { Reader } from './reader.ts';

/** Makes the reader, and so the installation, reach Vault through a proxy that can slow it down. */
export function proxyVault(reader: Reader, vault: OpenBao): Promise<FaultyProxy> {
  return putInFront(reader, (options) => faultyProxy(vault.addr, vault.caPem, options));
}

/** Makes the reader, and so the installation, reach Vault through a proxy that behaves like OpenBao 2.7.4. */
export function vaultLikeOpenBao274(reader: Reader, vault: OpenBao): Promise<SimServer> {
  return putInFront(reader, (options) => likeOpenBao274(vault, options));
}

/** The proxy has its own port and its own CA. */
async function putInFront<Server extends SimServer>(
  reader: Reader,
  start: (options: HttpOptions) => Promise<Server>,
): Promise<Server> {
  const ca = await createTestCa('proxy');
  const { certPem: cert, keyPem: key } = await ca.issue('vault', [ADDRESSES.node]);
  const proxy = await start({ host: ADDRESSES.node, tls: { cert, key } });
  reader.writes('proxy.crt', ca.caPem);
  for (const prefix of ['VAULT', 'BAO'])
    reader.exports({
      [`${prefix}_ADDR`]: proxy.url,
      [`${prefix}_CACERT`]: reader.path('proxy.crt'),
    });
  return proxy;
}
