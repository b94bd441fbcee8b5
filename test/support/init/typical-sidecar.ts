import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { InitContainer } from './init-container.ts';
import { secretsVault } from './secrets-vault.ts';

/** Two KV secrets and a certificate, by the names of their files. */
const TYPICAL_TEMPLATES = {
  'api-key': '{{ with secret "secret/data/shop/api" }}{{ .Data.data.key }}{{ end }}',
  'database-url':
    '{{ with secret "secret/data/shop/db" }}postgres://{{ .Data.data.user }}:{{ .Data.data.password }}@db{{ end }}',
  'tls.pem':
    '{{ with secret "pki/issue/web" "common_name=shop.test" }}{{ .Data.certificate }}{{ .Data.private_key }}{{ end }}',
} as const;

type TypicalVault = Awaited<ReturnType<typeof typicalVault>>;

/** Starts a real Vault with TLS that has the secrets of `TYPICAL_TEMPLATES`. */
export async function typicalVault() {
  const rig = await secretsVault({ tls: true });
  await rig.put('shop/api', { key: 'a-key' });
  await rig.put('shop/db', { user: 'shop', password: 'a-password' });
  return rig;
}

/** Starts a sidecar, and waits until it has written the files of `TYPICAL_TEMPLATES`. */
export async function typicalSidecar(
  { vault, approle }: TypicalVault,
  variables: Readonly<Record<string, string>>,
  node?: readonly string[],
): Promise<InitContainer> {
  const lines = Object.entries(TYPICAL_TEMPLATES).map(([file, source]) => `${file} = ${source}`);
  const sidecar = await InitContainer.listening({
    node,
    environment: {
      VAULT_ROLE_ID: approle.roleId('shop'),
      VAULT_ADDR: vault.addr,
      VAULT_CACERT: vault.caFile,
      VAULT_SECRETS: lines.join('\n'),
      KEEP_RENEWING: 'true',
      ...variables,
    },
  });
  const reply = await sidecar.push(await approle.push('shop'));
  assert.equal(reply.kind === 'answered' && reply.result, 'exchanged', sidecar.printed);
  return sidecar;
}

/**
 * Asks for `/readyz` as the kubelet does: on a new connection, with a full TLS handshake.
 * @throws unless the sidecar is ready
 */
export async function probeReadiness({ host, port }: InitContainer): Promise<void> {
  const headers = { 'user-agent': 'kube-probe/1.37' };
  const probe = { host, port, path: '/readyz', headers, agent: false, rejectUnauthorized: false };
  const [answer] = await once(get(probe), 'response');
  assert.equal(await text(answer), 'ok');
}
