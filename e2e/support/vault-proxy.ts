import type { OpenBao } from '../../test/support/real/openbao.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import { type FaultyProxy, faultyProxy } from '../../test/support/servers/faulty-proxy.ts';
import { ADDRESSES } from '../cluster/layout.ts';
import type { Reader } from './reader.ts';

/** Makes the reader, and so the installation, reach Vault through a proxy that can slow it down. */
export async function proxyVault(reader: Reader, vault: OpenBao): Promise<FaultyProxy> {
  const ca = await createTestCa('proxy');
  const { certPem: cert, keyPem: key } = await ca.issue('vault', [ADDRESSES.node]);
  const options = { host: ADDRESSES.node, tls: { cert, key } };
  const proxy = await faultyProxy(vault.addr, vault.caPem, options);
  reader.writes('proxy.crt', ca.caPem);
  for (const prefix of ['VAULT', 'BAO'])
    reader.exports({
      [`${prefix}_ADDR`]: proxy.url,
      [`${prefix}_CACERT`]: reader.path('proxy.crt'),
    });
  return proxy;
}
