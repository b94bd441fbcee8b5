import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { periodicToken, roleToken } from '../../../support/real/provision-vault.ts';
import { replaceFile } from '../../../support/real/scratch-folder.ts';
import { type FaultyProxy, faultyProxy } from '../../../support/servers/faulty-proxy.ts';
import { until } from '../../../support/until.ts';
import { controllersOf } from '../../own-token/controllers.ts';

const home = await sharedInstallation({
  plane: startControlPlane(),
  podNamespaces: ['shop', 'shop-2'],
});
const vault = home.servers.vault;
const start = await controllersOf(home);

const revoke = (token: string) => vault.request('POST', 'auth/token/revoke', { token });

const REFUSED = {
  level: 'error',
  msg: quoting(
    'src/shared/vault/own-token/keeper.ts',
    /^/,
    "Vault has stopped accepting the controller's token",
  ),
};
const RENEWED = {
  msg: quoting(
    'src/shared/vault/own-token/held-token.ts',
    /^/,
    "renewed the controller's token for",
    / 20s$/,
  ),
};

// The others run while the first one waits. All at once, their starts would starve the short tokens.
describe("the controller's token", { concurrency: 3 }, () => {
  test('S30 a token with a period of 20 s is renewed for a minute (which the test takes)', async () => {
    const token = await periodicToken(vault, 'short', '20s');
    await using one = await start({ token });
    await one.isReady();
    const renewals = () => one.controller.said(RENEWED);
    await until('it is renewed for the sixth time', () => renewals().length >= 6, 90_000);
    const times = renewals().map(({ time }) => Date.parse(String(time)));
    const gaps = times.slice(1).map((at, index) => at - (times[index] ?? 0));
    assert.ok(
      gaps.every((gap) => gap > 9_000),
      `half a TTL apart: ${gaps.join()}`,
    );
    assert.ok((await home.lookedUp(token)).ttl > 8);
    assert.deepEqual(one.controller.said({ level: 'error' }), []);
    await one.isReady();
  });

  test('S30 a revoked token is noticed within a minute, and with another one in its file the controller is ready again', async () => {
    const token = await periodicToken(vault, 'in-a-file');
    const file = home.write('token', `${token}\n`);
    await using one = await start({ token: undefined, tokenFile: file }, 'shop');
    await one.isReady();
    await home.servedPod({ namespace: 'shop' });
    await revoke(token);
    await one.isNotReady(/\[-\]vault-token failed: invalid: .*403/, 70_000);
    const waiting = await home.pod({ namespace: 'shop' });
    replaceFile(file, await periodicToken(vault, 'in-a-file'));
    await one.isReady();
    await waiting.served();
    await one.controller.says(REFUSED);
    const accepted = () =>
      one.controller.said({
        msg: quoting(
          'src/shared/vault/own-token/keeper.ts',
          /^/,
          "the controller's token is",
          / /,
          'valid for',
          / 2[34]h/,
        ),
      });
    await until('both tokens were accepted', () => accepted().length === 2);
  });

  test('S30 when a mint is refused, the token’s file is read again at once', async () => {
    const token = await periodicToken(vault, 'in-a-file-2');
    const file = home.write('token-2', token);
    await using one = await start({ token: undefined, tokenFile: file }, 'shop-2');
    await one.isReady();
    await revoke(token);
    const waiting = await home.pod({ namespace: 'shop-2' });
    await one.controller.says(REFUSED);
    replaceFile(file, await periodicToken(vault, 'in-a-file-2'));
    await waiting.served();
  });

  test('S30 a root token ends the start with code 1, and the error names every broken rule', async () => {
    await using one = await start({ token: vault.rootToken });
    assert.equal(await one.controller.ended, 1);
    const wrongs = one.controller.said({ level: 'error' }).map(({ msg }) => msg);
    assert.equal(wrongs.length, 5);
    const rules = [
      quoting('src/shared/vault/own-token/requirements.ts', 'root token'),
      quoting('src/shared/vault/own-token/requirements.ts', 'no TTL'),
      quoting('src/shared/vault/own-token/requirements.ts', 'not renewable'),
      quoting('src/shared/vault/own-token/requirements.ts', 'token role'),
    ];
    for (const [index, what] of rules.entries()) {
      assert.match(wrongs[index] ?? '', what);
    }
    assert.match(wrongs[4] ?? '', quoting('src/bin/parts/controller.ts', /^/, 'fatal error', /: /));
  });

  test('S30 the log’s commands create a valid token', async () => {
    const commands = new Set<string>();
    const limits = { token_explicit_max_ttl: '1h', renewable: false };
    let token = await roleToken(vault, 'own', limits);
    {
      await using one = await start({ token });
      assert.equal(await one.controller.ended, 1);
      for (const { remedy } of one.controller.said({ level: 'error' })) {
        for (const command of commandsIn(String(remedy))) commands.add(command);
      }
    }
    assert.ok(commands.delete('vault token create -role=own'), [...commands].join('\n'));
    assert.equal(commands.size, 3, [...commands].join('\n'));
    for (const command of commands) await carryOut(command);
    token = await roleToken(vault, 'own');
    await using one = await start({ token });
    await one.isReady();
  });

  test('S30 the controller waits if Vault is unavailable when it starts', async () => {
    await using proxy = await faultyProxy(vault.addr);
    await proxy.stop();
    await using one = await start({ addr: proxy.url });
    await one.controller.watches();
    await one.isNotReady(
      quoting(
        'src/shared/vault/own-token/keeper.ts',
        /vault-token failed: /,
        'not checked yet',
        /: .*ECONNREFUSED/,
      ),
    );
    await proxy.start();
    await one.isReady();
  });

  for (const [what, status, body, words] of [
    ['204', 204, '', quoting('src/shared/vault/client/vault-client.ts', 'the answer is empty')],
    [
      'an empty body',
      200,
      '',
      quoting('src/shared/vault/client/vault-client.ts', 'the answer is empty'),
    ],
    [
      'HTML',
      200,
      '<!doctype html><p>sign in</p>',
      quoting(
        ['src/shared/vault/client/vault-client.ts', 'src/shared/base/strict-fields.ts'],
        'the answer',
        / /,
        'is not JSON',
      ),
    ],
    [
      'a field of a wrong type',
      200,
      '{"data":{"policies":["x"],"renewable":"yes","ttl":60,"creation_ttl":60}}',
      quoting('src/shared/base/strict-fields.ts', /data\.renewable /, 'is not', / /, 'a boolean'),
    ],
  ] as const) {
    test(`S31 ${what} instead of the token is reported, and the file is read again`, async () => {
      await using proxy = await faultyProxy(vault.addr);
      proxy.insteadOf(({ url }) => (url.endsWith('/lookup-self') ? { status, body } : undefined));
      await using one = await start({ addr: proxy.url });
      await one.isNotReady(words);
      assert.match(await one.readiness(), /look up the token: /);
      proxy.insteadOf(undefined);
      await one.isReady();
    });
  }

  test('S30 with an AppRole of its own, it logs in again before its token ends', async () => {
    const limits = { token_ttl: '4s', token_max_ttl: '8s', token_policies: ['kubernetes-vault'] };
    const auth = await home.ownAppRole('the-controller', limits);
    await using proxy = await faultyProxy(vault.addr);
    await using one = await start({ addr: proxy.url, token: undefined, auth });
    await one.isReady();
    const logins = () => proxy.callsTo('auth/approle/login').length;
    await until('it has logged in three times', () => logins() >= 3, 30_000);
    assert.ok(proxy.callsTo('auth/token/renew-self').length > 0, 'it renews while that helps');
    assert.deepEqual(one.controller.said({ level: 'error' }), [], 'before the token ends');
    await one.isReady();
  });

  test('S30 a service account logs in by the real API server, and again when its token is revoked', async () => {
    const { plane, home: installed } = home.servers;
    await vault.request('POST', 'sys/auth/kubernetes', { type: 'kubernetes' });
    await vault.request('POST', 'auth/kubernetes/config', {
      kubernetes_host: plane.url,
      kubernetes_ca_cert: plane.caPem,
      token_reviewer_jwt: plane.adminToken,
    });
    await vault.request('POST', 'auth/kubernetes/role/kubernetes-vault', {
      bound_service_account_names: [installed.serviceAccount],
      bound_service_account_namespaces: [installed.namespace],
      token_policies: ['kubernetes-vault'],
      token_period: '1h',
    });
    await using proxy = await faultyProxy(vault.addr);
    const auth = { kubernetes: { role: 'kubernetes-vault' } };
    await using one = await start({ addr: proxy.url, token: undefined, auth });
    await one.isReady();
    await revoke(loggedIn(proxy));
    const logins = () => proxy.callsTo('auth/kubernetes/login').length;
    await until('it has logged in again', () => logins() > 1, 70_000);
    await one.isReady();
  });

  test('S30 after a refused login, the controller waits and says why', async () => {
    const secretIdFile = home.write('wrong-secret-id', 'wrong');
    const auth = { approle: { roleId: 'wrong', secretIdFile } };
    await using one = await start({ token: undefined, auth });
    await one.controller.says({
      level: 'error',
      msg: quoting(
        'src/shared/vault/own-token/keeper.ts',
        /^/,
        'the controller cannot log in to Vault',
        /: .*HTTP 400/,
      ),
    });
    await one.isNotReady(
      quoting('src/shared/vault/token.ts', /invalid: /, 'log in with the AppRole'),
    );
    assert.equal(await one.controller.stop(), 0);
  });
});

test('S18 no token was printed', () => {
  assert.deepEqual(home.leaks(), []);
});

/** The token of the last login. */
function loggedIn(proxy: FaultyProxy): string {
  const login = proxy.callsTo(/^auth\/\w+\/login$/).findLast(({ answer }) => answer !== '');
  return JSON.parse(login?.answer ?? '').auth.client_token;
}

function commandsIn(remedy: string): string[] {
  return remedy.split(', then ').filter((part) => part.startsWith('vault '));
}

/** Runs `vault write PATH KEY=VALUE…`. */
async function carryOut(command: string): Promise<void> {
  const [, write, path = '', ...settings] = command.split(' ');
  assert.equal(write, 'write', command);
  const body = Object.fromEntries(settings.map((one) => one.split('=', 2)));
  await vault.request('POST', path, body);
}
