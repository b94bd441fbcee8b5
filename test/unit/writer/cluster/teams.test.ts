/** What keeps the teams apart in the cluster's writer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CpuShare } from '../../../../src/writer/cluster/cpu-share.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';
import { ClusterWorld } from '../../../support/writer/cluster-world.ts';

const SETTINGS = { from: './settings' };

async function twoTeams() {
  const world = new ClusterWorld();
  for (const folder of ['apps/shop', 'apps/billing', 'apps/unlisted', 'previews'])
    world.vault.kv.set(`${folder}/settings`, { of: folder });
  return Object.assign(world, { writer: await world.startWriter() });
}

test("an answer that one team has read never serves another, and a group's namespaces have a token each", async () => {
  using world = await twoTeams();
  for (const id of ['billing/own', 'pr-1/own', 'pr-2/own']) world.apply(id, SETTINGS);
  world.apply('shop/theirs', { from: 'secret/apps/billing/settings' });
  await world.advanceSeconds(120);
  assert.deepEqual(
    [world.stateOf('shop/theirs'), world.dataOf('shop/theirs')],
    ['False Denied', undefined],
  );
  assert.deepEqual(world.dataOf('pr-2/own'), { of: 'previews' });
  assert.deepEqual(world.loggedIn(), ['billing', 'group_previews', 'group_previews', 'shop']);
  assert.deepEqual([...world.roles.keys()].sort(), ['billing', 'group_previews', 'shop']);
});

test("a template can't use the writer's own token, or see its environment", async () => {
  using world = await twoTeams();
  world.apply('billing/own', SETTINGS);
  world.apply('shop/role', { keys: { id: 'auth/pods/role/billing/role-id#role_id' } });
  world.apply('shop/env', { keys: { env: '{{ env "POD_NAMESPACE" }}:{{ env "PATH" }}' } });
  await world.advanceSeconds(0);
  assert.deepEqual(
    [world.stateOf('shop/role'), world.dataOf('shop/env')],
    ['False Denied', { env: 'shop:' }],
  );
});

test("a namespace that isn't served gets a status, and no role, login or Secret", async () => {
  using world = await twoTeams();
  world.apply('unlisted/own', SETTINGS);
  await world.advanceSeconds(600);
  assert.equal(world.stateOf('unlisted/own'), 'False NamespaceNotServed');
  assert.deepEqual([world.audit, world.api.secrets.size, world.statusWrites], [[], 0, 1]);
});

test("a second installation's writer leaves the status of the first one's objects alone", async () => {
  using world = await twoTeams();
  await world.startWriter({ ownNamespace: 'other', isServed: (name) => name === 'unlisted' });
  for (const id of ['shop/own', 'unlisted/own']) world.apply(id, SETTINGS);
  await world.advanceSeconds(600);
  assert.deepEqual(
    [world.stateOf('shop/own'), world.stateOf('unlisted/own'), world.statusWrites],
    ['True Synced', 'True Synced', 2],
  );
});

test("one team's thousand new and broken objects delay neither another's new object, nor its refresh or retry", async () => {
  using world = await twoTeams();
  world.apply('billing/old', SETTINGS);
  for (let index = 0; index < 1_000; index += 1)
    world.apply(`shop/s${index}`, index % 2 ? SETTINGS : { from: './absent' });
  await world.advanceSeconds(1);
  world.apply('billing/new', SETTINGS);
  world.apply('billing/late', { from: './late' });
  await world.advanceSeconds(0.2);
  assert.deepEqual(
    [world.stateOf('billing/new'), world.stateOf('shop/s999')],
    ['True Synced', undefined],
  );
  await world.advanceSeconds(4);
  world.vault.kv.set('apps/billing/late', { a: 'b' });
  world.vault.kv.set('apps/billing/settings', { of: 'changed' });
  await world.advanceSeconds(12);
  assert.equal(world.stateOf('billing/late'), 'True Synced');
  await world.advanceSeconds(45);
  assert.deepEqual(world.dataOf('billing/old'), { of: 'changed' });
});

test('the writer begins 200 new objects a second, and 50 after a restart', async () => {
  using world = await twoTeams();
  const readsInASecond = async () => {
    await world.advanceSeconds(0.5);
    world.audit.length = 0;
    await world.advanceSeconds(1);
    return world.audit.filter((line) => line.includes(' secret/data/')).length;
  };
  for (let index = 0; index < 350; index += 1) world.apply(`shop/s${index}`, SETTINGS);
  const first = await readsInASecond();
  await world.advanceSeconds(1);
  world.writer.kill();
  await world.startWriter();
  const again = await readsInASecond();
  assert.ok(Math.abs(first - 200) <= 2 && Math.abs(again - 50) <= 2, `${first} and ${again}`);
});

test("a new object doesn't wait for the regular refreshes after a restart", async () => {
  using world = await twoTeams();
  for (let index = 0; index < 500; index += 1) world.apply(`pr-${index % 100}/s${index}`, SETTINGS);
  await world.advanceSeconds(20);
  world.writer.kill();
  await world.startWriter();
  world.apply('pr-7/new', SETTINGS);
  await world.advanceSeconds(0.2);
  assert.equal(world.stateOf('pr-7/new'), 'True Synced');
});

test("what would fill the writer's memory or thread is refused for that object alone", async () => {
  using world = await twoTeams();
  const numbered = (count: number, source: (index: number) => string) =>
    Object.fromEntries(Array.from({ length: count }, (_, index) => [`k${index}`, source(index)]));
  for (let index = 0; index < 6; index += 1)
    world.vault.kv.set(`apps/shop/large${index}`, { large: 'x'.repeat(900_000), small: 'x' });
  const cases = {
    steps: [
      { keys: { a: '{{ range loop 500 }}{{ range loop 500 }}{{ end }}{{ end }}' } },
      /too many steps/,
    ],
    reads: [{ keys: numbered(6, (index) => `./large${index}#small`) }, /more than 4 MiB/],
    copies: [{ keys: numbered(1_000, () => './large0#large') }, /limit of 1 MiB/],
    spec: [{ keys: { a: '{{1}}'.repeat(110_000) } }, /exceed 4 MiB in total/],
  } as const;
  for (const [name, [spec]] of Object.entries(cases)) world.apply(`shop/${name}`, spec);
  world.apply('shop/own', SETTINGS);
  await world.advanceSeconds(10);
  for (const [name, [, message]] of Object.entries(cases))
    assert.match(world.messageOf(`shop/${name}`), message);
  assert.deepEqual([...world.api.secrets.keys()], ['shop/own']);
});

test("the writer keeps only 4 MiB of a namespace's values in memory, and the rest still follows Vault", async () => {
  using world = await twoTeams();
  const ids = Array.from({ length: 5 }, (_, index) => `shop/s${index}`);
  for (const value of ['x', 'y']) {
    world.vault.kv.set('apps/shop/settings', { large: value.repeat(900_000) });
    for (const id of ids) world.apply(id, SETTINGS, value);
    await world.advanceSeconds(10);
    assert.deepEqual(
      ids.map((id) => world.dataOf(id)?.['large']?.[0]),
      Array(5).fill(value),
    );
  }
  world.vault.isAway = true;
  world.api.secrets.clear();
  await world.advanceSeconds(60);
  assert.equal(world.api.secrets.size, 3);
});

test('slow templates get a fifth of the thread, however many of them wait', async () => {
  const clock = virtualClock();
  let busyMs = 0;
  const share = new CpuShare({
    ...clock,
    now: () => clock.now() + busyMs,
    callAt: (at, run) => clock.callAt(at - busyMs, run),
  });
  for (let index = 0; index < 1_000; index += 1)
    void share.inTurn(() => {
      busyMs += 250;
    });
  await clock.advanceAsync(80_000);
  assert.ok(Math.abs(busyMs / (80_000 + busyMs) - 0.2) < 0.02, String(busyMs));
});

test("a group's many namespaces delay another team no more than one namespace does", async () => {
  using world = await twoTeams();
  for (let index = 0; index < 1_000; index += 1)
    world.apply(`pr-${index % 200}/s${index}`, SETTINGS);
  world.apply('billing/new', SETTINGS);
  await world.advanceSeconds(0.2);
  assert.equal(world.stateOf('billing/new'), 'True Synced');
});

test("an entry whose many sources use one large answer takes turns with other teams' work", async () => {
  using world = await twoTeams();
  // Each look at the clock stands for a millisecond of work.
  let busyMs = 0;
  const now = () => world.clock.now() + ++busyMs;
  const callAt = (at: number, run: () => void) => world.clock.callAt(at - busyMs, run);
  world.writer.kill();
  await world.startWriter({ clock: { ...world.clock, now, callAt } });
  world.apply('shop/heavy', { from: Array<string>(2_000).fill('./settings') });
  await world.advanceSeconds(0);
  assert.equal(world.stateOf('shop/heavy'), undefined);
  assert.ok(busyMs < 2_000, String(busyMs));
  await world.advanceSeconds(40);
  assert.equal(world.stateOf('shop/heavy'), 'True Synced');
});

test("an old writer that still serves a namespace during an upgrade doesn't leave its objects ready", async () => {
  using world = await twoTeams();
  world.apply('shop/own', SETTINGS);
  await world.startWriter({ isServed: () => false });
  await world.advanceSeconds(70);
  world.writer.kill();
  await world.advanceSeconds(10);
  assert.equal(world.stateOf('shop/own'), 'False NamespaceNotServed');
});
