import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { InitContainer } from '../../support/init/init-container.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { until } from '../../support/until.ts';

const SIDECAR = { KEEP_RENEWING: 'true' };
const CERTIFICATE = 'a = pki/issue/web#certificate common_name=a.test';
const STORED = { password: 'p', expiration: 1 };

const rig = await shared(secretsVault());
const policy = 'path "*" { capabilities = ["create", "read", "update"] }';
await rig.vault.request('POST', 'sys/policies/acl/shop', { policy });
await rig.vault.request('POST', 'old/db', STORED);

/** An init container after its push, whose policy allows everything. */
async function served(lines: string, environment = {}, role = {}): Promise<InitContainer> {
  const usual = { token_num_uses: 0, token_type: 'service' };
  await rig.vault.request('POST', 'auth/approle/role/shop', { ...usual, ...role });
  const container = await InitContainer.listening({
    environment: {
      VAULT_ROLE_ID: rig.approle.roleId('shop'),
      VAULT_SECRETS: lines,
      ...environment,
    },
  });
  await container.push(await rig.approle.push('shop'));
  return container;
}

/** The log of an init container that exits with 1. */
async function failure(...how: Parameters<typeof served>): Promise<string> {
  await using container = await served(...how);
  assert.equal(await container.ended(), 1);
  return container.printed;
}

test('neither a line nor a template writes to a KV engine', async () => {
  await rig.vault.request('POST', 'sys/mounts/older', { type: 'generic' });
  const lines = ['a = old/db b=c', 'a = older/db b=c', 'a = {{secret (print "old/" "db") ""}}'];
  for (const line of lines) assert.match(await failure(line), /would overwrite this KV secret/);
  assert.deepEqual((await rig.vault.request<{ data: object }>('GET', 'old/db')).data, STORED);
  await assert.rejects(rig.vault.request('GET', 'older/db'), { status: 404 });
});

test('nothing is written to an engine of an unknown type', async () => {
  await using proxy = await faultyProxy(rig.vault.addr);
  const fault = { kind: 'answer', status: 404, body: '{"errors":[]}' } as const;
  proxy.faults.order({ url: /ui\/mounts/, fault });
  assert.match(await failure('a = old/db b=c', { VAULT_ADDR: proxy.url }), /engine is unknown/);
  assert.deepEqual((await rig.vault.request<{ data: object }>('GET', 'old/db')).data, STORED);
});

test('a field of a KV secret does not make it expire', async () => {
  await using container = await served('a = old/db');
  assert.equal(await container.ended(), 0);
  assert.doesNotMatch(container.printed, /these secrets expire/);
});

test('a field that is asked of the metadata, or in the place of KV version 1, gets a hint', async () => {
  await rig.put('shop/app', { key: 'k' });
  assert.match(
    await failure('a = secret/metadata/shop/app#key'),
    /secret\/metadata\/shop\/app.* secret\/shop\/app\b/,
  );
  await using container = await served('a = {{or (secret "secret/shop/app").Data.key "default"}}');
  assert.equal(await container.ended(), 0);
  assert.ok(container.says(/in KV version 2, write \.Data\.data\.NAME/));
});

test('a deleted version, a folder and #data each get advice that works', async () => {
  for (const name of ['deleted', 'destroyed', 'mail/smtp'])
    await rig.put(`shop/${name}`, { key: 'k' });
  await rig.vault.request('DELETE', 'secret/data/shop/deleted');
  await rig.vault.request('POST', 'secret/destroy/shop/destroyed', { versions: [1] });
  const log = await failure(`a = secret/data/shop/deleted#key
    b = secret/shop/mail/
    c = secret/shop/mail/smtp#data
    d = secret/shop/destroyed`);
  assert.match(log, /vault kv undelete -versions=1 secret\/shop\/deleted/);
  assert.match(log, /secret\/shop\/mail\/ .* a folder/);
  assert.match(log, /replace #data/);
  assert.match(log, /destroyed, which doesn't exist/);

  await rig.vault.request('POST', 'secret/undelete/shop/deleted', { versions: [1] });
  await using container = await served(`a = secret/data/shop/deleted#key
    b = secret/shop/mail/smtp
    c = {{ with secret "secret/shop/mail/smtp/" }}{{ .Data.data.key | base64Encode }}{{ end }}`);
  assert.equal(await container.ended(), 0);
  assert.deepEqual(
    ['a', 'b', 'c'].map((name) => container.file(name)),
    ['k', '{"key":"k"}', btoa('k')],
  );
});

test('a line and a template share one new token', async () => {
  const tokens = await rig.tokens();
  await using container = await served(`a = auth/token/create#client_token policies=default
    b = {{with secret "auth/token/create" "policies=default"}}{{.Auth.ClientToken}}{{end}}`);
  assert.equal(await container.ended(), 0);
  assert.equal(container.file('a'), container.file('b'));
  assert.equal(await rig.tokens(), tokens + 2);
});

test('a write that returns no secret is not repeated', async () => {
  assert.match(await failure('a = auth/token/roles/x orphan=true'), /returned no secret/);
});

test('SSH certificates and certificates in DER are replaced', async () => {
  await rig.vault.request('POST', 'sys/mounts/ssh', { type: 'ssh' });
  await rig.vault.request('POST', 'ssh/config/ca', { key_type: 'ed25519' });
  const role = { key_type: 'ca', allow_user_certificates: true, default_user: 'job' };
  await rig.vault.request('POST', 'ssh/roles/job', { ...role, allowed_users: 'job', ttl: '6s' });
  const lines = {
    der: 'pki/issue/web#certificate common_name=a.test format=der ttl=6s',
    ed25519: 'ssh/issue/job#signed_key key_type=ed25519',
    ec: 'ssh/issue/job#signed_key key_type=ec',
    rsa: 'ssh/issue/job#signed_key key_type=rsa key_bits=2048',
  };
  const text = Object.entries(lines).map((line) => line.join(' = '));
  await using container = await served(text.join('\n'), SIDECAR);
  const files = () => Object.keys(lines).map((name) => container.file(name));
  const first = files();
  await until('all are replaced', () => files().every((file) => !first.includes(file)));
  assert.doesNotMatch(container.printed, /expired when it arrived/);
});

test('a sidecar says that its clock is ahead, and keeps its certificate', async () => {
  const ahead = encodeURIComponent('const{now}=Date;Date.now=()=>now()+5400e3');
  const NODE_OPTIONS = `--import=data:text/javascript,${ahead}`;
  await using container = await served(CERTIFICATE, { ...SIDECAR, NODE_OPTIONS });
  container.signal('SIGTERM');
  await container.ended();
  assert.match(container.printed, /clock is 1h30m ahead of Vault's/);
  assert.doesNotMatch(container.printed, /expired/);
});

test('#full_chain is the certificate and then #ca_chain, as PEM without the key', async () => {
  const args = 'common_name=a.test format=pem_bundle';
  await using container = await served(`full = pki/issue/web#full_chain ${args}
    chain = pki/issue/web#ca_chain ${args}`);
  const [full, chain] = [container.file('full'), container.file('chain')];
  const leaf = new X509Certificate(full);
  assert.equal(full, leaf.toString() + chain);
  assert.ok(leaf.checkIssued(new X509Certificate(chain)));
});

test('a refusal by PKI keeps the common name readable', async () => {
  assert.match(
    await failure('a = pki/issue/web common_name=shop.example'),
    /name shop\.example not allowed/,
  );
});

test('a token that is used up, or a batch token, is named instead of the policy', async () => {
  const usedUp = await failure(`b = old/db\n${CERTIFICATE}`, {}, { token_num_uses: 1 });
  assert.match(usedUp, /has token_num_uses=1, .* set token_num_uses=0/);
  const batch = { token_type: 'batch' };
  const refused = await failure('a = auth/token/create policies=default', {}, batch);
  assert.match(refused, /issues batch tokens, .* set token_type=service/);
  assert.doesNotMatch(usedUp + refused, /policy of the AppRole/);
  await using sidecar = await served('b = old/db', SIDECAR, batch);
  await until('the sidecar warns', () => sidecar.says(/keep restarting, .* batch tokens/));
  sidecar.signal('SIGTERM');
  assert.equal(await sidecar.ended(), 0);
});

test('templates from Windows are decoded, keep their line ends, and read variables', async () => {
  const folder = new ScratchFolder('templates');
  const text = '\uFEFFé {{(secret (env "WHICH")).Data.password}}\r\n';
  folder.write('a', text);
  writeFileSync(folder.file('b'), text, 'utf16le');
  await using container = await served('', { TEMPLATES_PATH: folder.path, WHICH: 'old/db' });
  assert.deepEqual([container.file('a'), container.file('b')], ['é p\r\n', 'é p\r\n']);
});

test('a line that check refuses ends the container before it listens, so it never gets a token', async () => {
  const VAULT_SECRETS = 'a = old/db version=1\nb.json=old/db c.json=old/api';
  await using container = new InitContainer({ environment: { VAULT_SECRETS } });
  assert.equal(await container.ended(), 2);
  assert.match(container.printed, /line 1: arguments would overwrite.*line 2: .* several lines/s);
});
