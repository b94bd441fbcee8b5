/** The entries under `secrets` in the access file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterSecret } from '../../../../src/shared/wire/vault-secret.ts';
import { NOTE } from '../../../../src/writer/note.ts';
import { ClusterWorld } from '../../../support/writer/cluster-world.ts';

const REGISTRY = { from: 'secret/shared/registry', namespaces: ['*'] };

async function served(registry: ClusterSecret = REGISTRY, prepare = (_world: ClusterWorld) => {}) {
  const world = new ClusterWorld();
  world.vault.kv.set('shared/registry', { password: 'first' });
  for (const name of ['billing', 'shop', 'pr-1', 'unlisted', 'kube-system', 'kube-public'])
    world.addNamespace(name);
  prepare(world);
  return Object.assign(world, { writer: await world.startWriter({ secrets: { registry } }) });
}

const namespacesIn = (world: ClusterWorld) =>
  [...world.api.secrets.keys()].map((id) => id.split('/')[0] ?? '').sort();
const readsIn = (world: ClusterWorld) => world.audit.filter((line) => line.includes('secret/data'));

test("every served namespace gets the Secret, also a new one, from one read with the writer's own token", async () => {
  using world = await served();
  assert.deepEqual(namespacesIn(world), ['billing', 'pr-1', 'shop']);
  world.audit.length = 0;
  await world.advanceSeconds(60);
  assert.deepEqual(readsIn(world), ['writer secret/data/shared/registry']);
  world.addNamespace('pr-2');
  await world.advanceSeconds(0);
  assert.deepEqual(world.dataOf('pr-2/registry'), { password: 'first' });
  assert.deepEqual([world.loggedIn(), [...world.roles.keys()]], [[], ['group_previews']]);
});

test("only its name reaches one of Kubernetes' own namespaces", async () => {
  using world = await served({ ...REGISTRY, namespaces: ['pr-*', 'kube-*', 'kube-system'] });
  assert.deepEqual(namespacesIn(world), ['kube-system', 'pr-1']);
});

test("a stream of new namespaces doesn't put off the others' refresh", async () => {
  using world = await served();
  world.vault.kv.set('shared/registry', { password: 'second' });
  for (let index = 2; index < 14; index += 1) {
    world.addNamespace(`pr-${index}`);
    await world.advanceSeconds(5);
  }
  assert.deepEqual(world.dataOf('shop/registry'), { password: 'second' });
});

test("a team's Secret of that name stays, and the leader hears of it", async () => {
  using world = await served(REGISTRY, ({ api }) =>
    api.edit('shop/registry', 'kubectl', { values: { own: 'x' } }),
  );
  await world.advanceSeconds(120);
  assert.deepEqual(world.dataOf('shop/registry'), { own: 'x' });
  const failing = [...world.writer.report().failing()].map(
    ([id, [first]]) => `${id} ${first?.reason}`,
  );
  assert.deepEqual(failing, ['shop/registry secret-not-owned']);
});

test("a team that edits its copy's note can't hold back the others' Secrets", async () => {
  using world = await served();
  const note = JSON.parse(world.api.secrets.get('billing/registry')?.annotations[NOTE] ?? '');
  const annotations = { [NOTE]: JSON.stringify({ ...note, issued: ['password'] }) };
  const forged = world.api.secrets.get('billing/registry');
  Object.assign(forged?.annotations ?? {}, annotations);
  world.vault.kv.set('shared/registry', { password: 'second' });
  await world.advanceSeconds(60);
  assert.deepEqual(world.dataOf('shop/registry'), { password: 'second' });
});

test("an entry can't put the writer's own token or a role_id into the teams' Secrets", async () => {
  using world = await served({ keys: { token: 'auth/token/lookup-self#id' }, namespaces: ['*'] });
  await world.advanceSeconds(10);
  assert.deepEqual(namespacesIn(world), []);
  assert.equal(world.writer.report().expiry.problems?.[0]?.entry?.cause, 'not-for-all');
});

test('a secret with a lease is refused, and creates no further database users', async () => {
  using world = await served({ from: 'database/creds/app', namespaces: ['*'] }, ({ grants }) =>
    grants.set('writer', ['database/']),
  );
  await world.advanceSeconds(600);
  assert.deepEqual([namespacesIn(world), world.vault.leases.size], [[], 1]);
});

test("a namespace whose writes hang doesn't delay a new one", async () => {
  using world = await served(REGISTRY, ({ api }) => api.hanging.add('billing'));
  world.addNamespace('pr-2');
  await world.advanceSeconds(0);
  assert.deepEqual(namespacesIn(world), ['pr-1', 'pr-2', 'shop']);
});
