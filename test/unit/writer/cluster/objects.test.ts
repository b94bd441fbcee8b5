/** One VaultSecret through its life. test/real/vault-secrets.test.ts has the real servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterWorld } from '../../../support/writer/cluster-world.ts';

const SETTINGS = { from: './settings' };
const CERTIFICATE = {
  type: 'kubernetes.io/tls',
  keys: {
    'tls.crt': 'pki/issue/web#certificate common_name=a.test',
    'tls.key': 'pki/issue/web#private_key common_name=a.test',
  },
};

async function served() {
  const world = new ClusterWorld();
  world.vault.kv.set('apps/shop/settings', { password: 'first-value' });
  const writer = await world.startWriter();
  world.apply('shop/settings', SETTINGS);
  await world.advanceSeconds(0);
  return Object.assign(world, { writer });
}

function grant(world: ClusterWorld, path: string): void {
  world.grants.set('grants.shop', [path]);
  world.roles.set('shop', 'grants.shop,own-folder');
}

test("a new object gets its Secret at once, with the namespace's own role, which the writer creates", async () => {
  using world = await served();
  assert.deepEqual(world.dataOf('shop/settings'), { password: 'first-value' });
  assert.equal(world.stateOf('shop/settings'), 'True Synced');
  assert.deepEqual(world.events, []);
  assert.deepEqual(
    world.audit.filter((line) => line.includes('secret/data')),
    ['shop secret/data/apps/shop/settings'],
  );
});

test('a change in Vault arrives, and neither a refresh nor a restart writes the status or an Event', async () => {
  using world = await served();
  world.vault.kv.set('apps/shop/settings', { password: 'second-value' });
  await world.advanceSeconds(60);
  assert.deepEqual(world.dataOf('shop/settings'), { password: 'second-value' });
  const before = structuredClone(world.api.secrets.get('shop/settings'));
  world.writer.kill();
  await world.startWriter();
  await world.advanceSeconds(600);
  assert.deepEqual(world.api.secrets.get('shop/settings'), before);
  assert.deepEqual([world.statusWrites, world.events.length], [1, 0]);
});

test('the annotation refresh-at refreshes at once, and the status repeats it only after a success', async () => {
  using world = await served();
  const refreshedAt = () => world.objects.get('shop/settings')?.status?.refreshedAt;
  world.vault.kv.set('apps/shop/settings', { password: 'second-value' });
  world.apply('shop/settings', SETTINGS, 'one');
  await world.advanceSeconds(0);
  assert.deepEqual(
    [world.dataOf('shop/settings'), refreshedAt()],
    [{ password: 'second-value' }, 'one'],
  );
  world.vault.isAway = true;
  world.apply('shop/settings', SETTINGS, 'two');
  await world.advanceSeconds(120);
  assert.equal(refreshedAt(), 'one');
  world.vault.isAway = false;
  await world.advanceSeconds(60);
  assert.equal(refreshedAt(), 'two');
});

test('in an outage the Secret stays, and is restored if it is deleted. Only a lasting one shows in the status', async () => {
  using world = await served();
  world.vault.isAway = true;
  world.apply('shop/settings', SETTINGS, 'now');
  await world.advanceSeconds(20);
  assert.equal(world.stateOf('shop/settings'), 'True Synced');
  world.api.secrets.delete('shop/settings');
  await world.advanceSeconds(3_600);
  assert.deepEqual(world.dataOf('shop/settings'), { password: 'first-value' });
  assert.equal(world.stateOf('shop/settings'), 'False VaultUnavailable');
  world.vault.isAway = false;
  await world.advanceSeconds(60);
  assert.deepEqual(
    world.events.map((one) => one.split(' ')[1]),
    ['VaultUnavailable', 'Synced'],
  );
});

test("deleting the object leaves the Secret, and the namespace's last object takes its token along", async () => {
  using world = await served();
  world.apply('shop/other', SETTINGS);
  await world.advanceSeconds(0);
  world.remove('shop/other');
  await world.advanceSeconds(0);
  assert.deepEqual(world.loggedIn(), ['shop']);
  world.remove('shop/settings');
  world.vault.kv.set('apps/shop/settings', { password: 'second-value' });
  await world.advanceSeconds(120);
  assert.deepEqual(
    [world.dataOf('shop/settings'), world.loggedIn()],
    [{ password: 'first-value' }, []],
  );
});

test("a writer whose watch lags doesn't restore a deleted object's Secret", async () => {
  using world = await served();
  world.isWatchStalled = true;
  world.remove('shop/settings');
  world.api.secrets.delete('shop/settings');
  await world.advanceSeconds(120);
  assert.equal(world.dataOf('shop/settings'), undefined);
});

test('a first grant, a revoked token and half a day of running need no restart, and leave no heap of tokens', async () => {
  using world = await served();
  world.vault.kv.set('shared/mail', { key: 'mail-key' });
  world.apply('shop/mail', { from: 'secret/shared/mail' });
  await world.advanceSeconds(3_600);
  assert.deepEqual([world.stateOf('shop/mail'), world.loggedIn()], ['False Denied', ['shop']]);
  assert.match(
    world.messageOf('shop/mail'),
    /- \{namespaces: \[shop\], read: \[secret\/shared\/mail\]\}$/,
  );
  grant(world, 'secret/data/shared/mail');
  await world.advanceSeconds(65);
  assert.deepEqual(world.dataOf('shop/mail'), { key: 'mail-key' });

  world.remove('shop/mail');
  world.vault.revokeAll('tokens');
  world.vault.kv.set('apps/shop/settings', { password: 'second-value' });
  await world.advanceSeconds(75);
  assert.deepEqual(world.dataOf('shop/settings'), { password: 'second-value' });
  const tokens = world.vault.tokens.size;
  await world.advanceSeconds(13 * 3_600);
  assert.equal(world.vault.tokens.size, tokens);
  assert.ok(world.audit.includes('shop auth/token/renew-self'));
  assert.deepEqual(world.events, ['shop/mail Denied', 'shop/mail Synced']);
});

test('a first grant applies at the first retry after the pause between two checks of the token', async () => {
  using world = await served();
  world.vault.kv.set('shared/mail', { key: 'mail-key' });
  world.apply('shop/mail', { from: 'secret/shared/mail' });
  await world.advanceSeconds(2);
  grant(world, 'secret/data/shared/mail');
  await world.advanceSeconds(10);
  const reads = () => world.audit.filter((line) => line.endsWith('secret/data/shared/mail')).length;
  const before = reads();
  while (world.dataOf('shop/mail') === undefined && reads() === before)
    await world.advanceSeconds(1);
  assert.deepEqual(world.dataOf('shop/mail'), { key: 'mail-key' });
});

test('a policy that is taken from the role stops applying, although the token still has it', async () => {
  using world = await served();
  world.vault.kv.set('shared/mail', { key: 'mail-key' });
  grant(world, 'secret/data/shared/mail');
  world.apply('shop/mail', { from: 'secret/shared/mail' });
  await world.advanceSeconds(10);
  assert.equal(world.stateOf('shop/mail'), 'True Synced');
  world.roles.set('shop', 'own-folder');
  await world.advanceSeconds(12 * 60);
  assert.equal(world.stateOf('shop/mail'), 'False Denied');
});

test("a certificate moves here from a namespace's own writer, and back, without being issued again, and is renewed", async () => {
  using world = new ClusterWorld();
  const annotations = {
    'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
    'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
    'helm.sh/resource-policy': 'keep',
    'kustomize.toolkit.fluxcd.io/prune': 'disabled',
    'secret.boostport.com/written-by': 'shop/secrets',
  };
  const ofChart = {
    ...CERTIFICATE,
    annotations,
    labels: { 'secret.boostport.com/release': 'secrets' },
  };
  const pod = await world.start({ tls: ofChart });
  const first = structuredClone(world.dataOf('shop/tls'));
  grant(world, 'pki/issue/web');
  const writer = await world.startWriter();
  world.apply('shop/tls', CERTIFICATE);
  await world.advanceSeconds(0);
  assert.equal(world.stateOf('shop/tls'), 'False SecretNotOwned');
  assert.match(world.messageOf('shop/tls'), /the release shop\/secrets/);
  world.apply('shop/tls', { ...CERTIFICATE, takeOver: 'if-equal' });
  await world.advanceSeconds(300);
  pod.kill();
  assert.deepEqual([world.stateOf('shop/tls'), world.dataOf('shop/tls')], ['True Synced', first]);
  await world.advanceSeconds(1_600);
  assert.equal(world.certificatesIssued, 2);
  writer.kill();
  const back = await world.start({ tls: { ...ofChart, takeOverIfEqual: true } });
  assert.deepEqual([await back.isReady(), world.certificatesIssued], [true, 2]);
});

test('the status names the path, the field and the remedy, but nothing that a template has computed', async () => {
  using world = await served();
  const computed =
    '{{ with secret "./settings" }}{{ secret (print "secret/data/apps/billing/" .Data.data.password) }}{{ end }}';
  const cases = {
    missing: [
      { from: './absent' },
      'EntryMissing',
      /Write the secret in Vault.* Path: secret\/apps\/shop\/absent$/,
    ],
    field: [
      { keys: { a: './settings#pasword' } },
      'EntryUnusable',
      /field pasword.*did you mean password/,
    ],
    template: [
      { keys: { a: '{{ with secret "./settings" }}' } },
      'EntryUnusable',
      /line 1, column \d+/,
    ],
    computed: [{ keys: { a: computed } }, 'Denied', /the template computes it/],
  } as const;
  for (const [name, [spec]] of Object.entries(cases)) world.apply(`shop/${name}`, spec);
  await world.advanceSeconds(0);
  for (const [name, [, reason, message]] of Object.entries(cases)) {
    assert.equal(world.stateOf(`shop/${name}`), `False ${reason}`);
    assert.match(world.messageOf(`shop/${name}`), message);
    assert.doesNotMatch(world.messageOf(`shop/${name}`), /first-value|release|init container/);
    assert.equal(world.dataOf(`shop/${name}`), undefined);
  }
  assert.ok(world.audit.includes('shop secret/data/apps/billing/first-value'));
});

test("a refused login is shown as the platform's problem, and is tried once for all of a namespace's objects", async () => {
  using world = new ClusterWorld();
  world.vault.denied.add('auth/pods/role/shop/secret-id');
  await world.startWriter();
  for (let index = 0; index < 100; index += 1) world.apply(`shop/s${index}`, SETTINGS);
  await world.advanceSeconds(300);
  assert.match(world.messageOf('shop/s99'), /refuses the writer's login.*doctor.*role shop/);
  assert.ok(world.audit.filter((line) => line.endsWith('/secret-id')).length < 50);
});

test("a conflict in Vault's storage doesn't delay a new namespace, or give it a warning", async () => {
  using world = await served();
  world.conflicts = 2;
  world.vault.kv.set('apps/billing/settings', { password: 'first-value' });
  world.apply('billing/settings', SETTINGS);
  await world.advanceSeconds(0);
  assert.deepEqual([world.stateOf('billing/settings'), world.events], ['True Synced', []]);
});

test('a computed path stays out of the status and the log, also if another key has read it', async () => {
  using world = await served();
  world.vault.kv.set('apps/shop/first-value', { present: 'x' });
  const reading = (field: string, folder = './') =>
    `{{ with secret "./settings" }}{{ with secret (print "${folder}" .Data.data.password) }}{{ .Data.data.${field} }}{{ end }}{{ end }}`;
  world.apply('shop/cached', { keys: { a: reading('present'), b: reading('absent') } });
  world.vault.failing.add('secret/data/apps/shop/down/first-value');
  world.apply('shop/failing', { keys: { a: reading('present', './down/') } });
  await world.advanceSeconds(10);
  assert.deepEqual(
    ['cached', 'failing'].map((name) => world.stateOf(`shop/${name}`)),
    ['False EntryUnusable', 'False VaultUnavailable'],
  );
  assert.doesNotMatch(JSON.stringify([[...world.objects.values()], world.logLines]), /first-value/);
});

test("a Secret with the namespace's token follows a revocation, and a writer that stops leaves only that token valid", async () => {
  using world = await served();
  const token = () => world.dataOf('billing/token')?.['token'] ?? '';
  world.apply('billing/token', { keys: { token: 'auth/token/lookup-self#id' } });
  await world.advanceSeconds(0);
  world.vault.revokeAll('tokens');
  await world.advanceSeconds(120);
  assert.ok(world.vault.validTokens().includes(token()));
  await world.writer[Symbol.asyncDispose]();
  assert.deepEqual(world.loggedIn(), ['billing']);
});

test('a Secret is restored in an outage although its spec has changed meanwhile', async () => {
  using world = await served();
  world.vault.isAway = true;
  world.apply('shop/settings', { ...SETTINGS, labels: { new: 'yes' } });
  await world.advanceSeconds(1);
  world.api.secrets.delete('shop/settings');
  await world.advanceSeconds(60);
  assert.deepEqual(
    [world.dataOf('shop/settings'), world.stateOf('shop/settings')],
    [{ password: 'first-value' }, 'False VaultUnavailable'],
  );
  world.vault.isAway = false;
  await world.advanceSeconds(60);
  assert.equal(world.stateOf('shop/settings'), 'True Synced');
});
