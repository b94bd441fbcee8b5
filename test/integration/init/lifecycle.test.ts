import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type TLSSocket } from 'node:tls';
import { START_CLOCK, WITH_HELD_CLOCK } from '../../support/init/held-clock.ts';
import { InitContainer, type InitOptions } from '../../support/init/init-container.ts';
import { post } from '../../support/init/post.ts';
import { goodPush, scriptedVault } from '../../support/init/scripted-vault.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { answeringServer, json } from '../../support/servers/answering-server.ts';
import { until } from '../../support/until.ts';

type Environment = NonNullable<InitOptions['environment']>;

async function endOf(environment: Environment, args: readonly string[] = []) {
  await using container = new InitContainer({ environment, args });
  return { code: await container.ended(), printed: container.printed, log: container.log };
}

test('S28 it reports all wrong variables at once, and exits with 2', async () => {
  const environment = {
    VAULT_ROLE_ID: undefined,
    TOKEN_FILE: tmpdir(),
    TIMEOUT: 'soon',
    VAULT_APPROLE: 'web',
  };
  const { code, log } = await endOf(environment);
  assert.equal(code, 2);
  assert.deepEqual(
    log.map(({ variable }) => variable),
    ['VAULT_ROLE_ID', 'VAULT_APPROLE', 'TOKEN_FILE', 'TIMEOUT'],
  );
});

test('it prints its version and its help, and refuses a wrong argument', async () => {
  const manifest = readFileSync(join(import.meta.dirname, '../../../package.json'), 'utf8');
  const { version } = JSON.parse(manifest) as { version: string };
  for (const args of [['version'], ['--version'], ['-version']]) {
    const { code, printed } = await endOf({}, args);
    assert.deepEqual([code, printed], [0, `${version}\n`]);
  }
  for (const args of [['--help'], ['-h'], ['help']]) {
    const { code, printed } = await endOf({}, args);
    assert.deepEqual([code, /VAULT_ROLE_ID +the AppRole's role_id/.test(printed)], [0, true]);
  }
  for (const args of [['serve'], ['version', 'now']]) {
    const { code, printed } = await endOf({}, args);
    assert.deepEqual([code, /^unknown arguments: /.test(printed)], [2, true]);
  }
});

test('S28 if the port is in use, it exits with 1 at once, and names the address', async () => {
  await using first = await InitContainer.listening();
  const { code, log } = await endOf({ LISTEN_ADDRESS: first.host });
  assert.equal(code, 1);
  assert.match(
    log.at(-1)?.msg ?? '',
    new RegExp(`^cannot listen on ${first.host}:50000: .*EADDRINUSE`),
  );
});

test('S27 if the credentials directory is missing, it exits with 1 at once', async () => {
  const { code, log } = await endOf({ CREDENTIALS_PATH: '/nowhere/at/all' });
  assert.equal(code, 1);
  assert.match(
    log.at(-1)?.msg ?? '',
    /^cannot write \/nowhere\/at\/all \(CREDENTIALS_PATH\): the directory is missing/,
  );
});

test('S28 without a push before TIMEOUT, it exits with 1, and lists what to check', async () => {
  const { code, log } = await endOf({ TIMEOUT: '50ms' });
  assert.equal(code, 1);
  const said = log.at(-1)?.msg ?? '';
  for (const part of [
    'pod.boostport.com/vault-approle',
    'pod.boostport.com/vault-init-container',
    'kubernetes.watchNamespace',
    'controller is running',
    'TCP port 50000',
    'earlier Events',
  ]) {
    assert.ok(said.includes(part), part);
  }
});

test('S28 if all pushes before TIMEOUT failed, it says why the last one did', async () => {
  await using vault = await scriptedVault();
  const environment = {
    VAULT_ADDR: vault.origin,
    VAULT_APPROLE: 'another',
    TIMEOUT: '2s',
    ...WITH_HELD_CLOCK,
  };
  await using container = await InitContainer.listening({ environment });
  await container.push(goodPush(vault.origin));
  container.signal(START_CLOCK);
  assert.equal(await container.ended(), 1);
  assert.match(container.log.at(-1)?.msg ?? '', /pushes: 1, the last answered with pin-mismatch: /);
});

test('S28 if Vault does not answer before TIMEOUT, it answers the push, and the log says why', async () => {
  await using vault = await answeringServer(() => json({}), { https: true });
  const environment = { VAULT_ADDR: vault.origin, TIMEOUT: '4s', ...WITH_HELD_CLOCK };
  await using container = await InitContainer.listening({ environment });
  const answered = container.push(goodPush(vault.origin));
  await until('its first request has failed', () => container.says(/^could not look up a token/));
  container.signal(START_CLOCK);
  const reply = await answered;
  assert.equal(await container.ended(), 1);
  const why = /the certificate of https:\S+ is self-signed, and not among the CA certificates/;
  assert.ok(reply.kind === 'answered' && reply.result === 'vault-unreachable', reply.kind);
  assert.match(reply.reason, why);
  const last = container.log.at(-1);
  assert.equal(last?.level, 'error');
  assert.match(last.msg, /^no credential after 4s \(TIMEOUT\); pushes: 1, the last answered with/);
  assert.match(last.msg, why);
});

/** A container in the middle of an exchange: its login waits at Vault. */
async function exchanging(environment: Environment = {}) {
  await using starting = new AsyncDisposableStack();
  const vault = starting.use(await scriptedVault());
  vault.holdLogins();
  const pins = { VAULT_ADDR: vault.origin, VAULT_APPROLE: 'web' };
  const container = starting.use(
    await InitContainer.listening({ environment: { ...pins, ...environment } }),
  );
  const answer = container.push(goodPush(vault.origin)).then(
    (reply) => (reply.kind === 'answered' ? reply.result : reply.kind),
    () => 'no answer',
  );
  await until('Vault is asked for a login', () => vault.held() > 0);
  const started = starting.move();
  return { vault, container, answer, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

test('S22 during an exchange, it answers other pushes with busy', async () => {
  await using rig = await exchanging();
  for (let others = 0; others < 3; others += 1) {
    const reply = await rig.container.push(goodPush(rig.vault.origin));
    assert.equal(reply.kind === 'answered' && reply.result, 'busy');
  }
  rig.vault.release();
  assert.equal(await rig.answer, 'exchanged');
  assert.equal(await rig.container.ended(), 0);
});

test('S28 it finishes an exchange that is under way at TIMEOUT', async () => {
  await using rig = await exchanging({ TIMEOUT: '2s', ...WITH_HELD_CLOCK });
  rig.container.signal(START_CLOCK);
  await until('TIMEOUT is over', () => rig.container.says(/^TIMEOUT has passed/));
  rig.vault.release();
  assert.equal(await rig.answer, 'exchanged');
  assert.equal(await rig.container.ended(), 0);
});

/** A connection that has sent a valid push. */
function open({ host, port }: InitContainer): TLSSocket {
  const { token, ...push } = goodPush('https://vault');
  const body = JSON.stringify({ token: token.reveal(), ...push });
  const peer = connect({ host, port, rejectUnauthorized: false });
  peer.on('error', () => {});
  peer.write(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  return peer;
}

test('S21 it delivers the credential even if the client disconnects before the answer', async () => {
  await using vault = await scriptedVault();
  vault.holdLogins();
  const environment = { VAULT_ADDR: vault.origin };
  await using container = await InitContainer.listening({ environment });
  const peer = open(container);
  await until('Vault is asked for a login', () => vault.held() > 0);
  peer.destroy();
  vault.release();
  assert.equal(await container.ended(), 0);
  assert.deepEqual(container.files(), ['vault-token']);
});

test('S21 a client that does not read the answer does not delay the pod', async () => {
  await using vault = await scriptedVault();
  await using container = await InitContainer.listening({
    environment: { VAULT_ADDR: vault.origin },
  });
  const peer = open(container);
  peer.pause();
  await until('the credential is written', () => container.files().includes('vault-token'));
  assert.equal(await container.ended(), 0);
  peer.destroy();
});

test('S29 SIGTERM ends it while it waits, or if Vault never answers its login, and it writes nothing', async () => {
  await using waiting = await InitContainer.listening();
  waiting.signal('SIGTERM');
  assert.equal(await waiting.ended(), 143);
  await using rig = await exchanging();
  rig.container.signal('SIGTERM');
  assert.equal(await rig.container.ended(), 143);
  assert.equal(await rig.answer, 'no answer');
  assert.deepEqual(rig.container.files(), []);
});

test('S29 after SIGTERM during a login, it revokes the token that Vault creates', async () => {
  await using rig = await exchanging();
  rig.container.signal('SIGTERM');
  await until('it has got the signal', () => rig.container.printed.includes('stopping during'));
  rig.vault.release();
  assert.equal(await rig.container.ended(), 143);
  const last = rig.vault.requests.at(-1);
  assert.deepEqual(
    [last?.path, last?.headers['x-vault-token'], rig.container.files()],
    ['/v1/auth/token/revoke-self', 'hvs.client', []],
  );
});

for (const [what, address, reached, missed] of [
  ['an IPv4 address', '127.0.0.1', ['127.0.0.1'], ['::1']],
  ['an IPv6 address', '::1', ['::1'], ['127.0.0.1']],
  ['no address', undefined, ['127.0.0.1', '::1'], []],
] as const) {
  test(`S29 with ${what} in LISTEN_ADDRESS, it can be reached at ${reached.join(' and ')}`, async () => {
    const port = await freePort('::');
    const environment = { LISTEN_ADDRESS: address, LISTEN_PORT: String(port) };
    await using container = await InitContainer.listening({ environment });
    assert.ok(container.printed.includes(`:${port}"`));
    for (const host of reached) assert.equal((await post({ host, port, body: '{}' })).status, 400);
    for (const host of missed)
      await assert.rejects(post({ host, port, body: '{}' }), /ECONNREFUSED/);
  });
}
