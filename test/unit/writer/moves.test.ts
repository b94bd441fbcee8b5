/** A Secret moves from one release to another, and both list it for a while. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Entry } from '../../../src/writer/list.ts';
import { WRITTEN_BY } from '../../../src/writer/live-secret.ts';
import { CERTIFICATE_SECONDS, WriterWorld } from '../../support/writer/writer-world.ts';

const KV = { from: ['secret/db'] };
const certificateFor = (name: string) => ({
  keys: {
    'tls.crt': `pki/issue/web#certificate common_name=${name}`,
    'tls.key': `pki/issue/web#private_key common_name=${name}`,
  },
});
const CERTIFICATE = certificateFor('a.test');

class MoveWorld extends WriterWorld {
  /** The release that the Secret has named after each write. */
  readonly writes: unknown[] = [];

  constructor() {
    super();
    this.vault.kv.set('db', { password: 'one' });
    this.api.onChange = (_name, { annotations }) => this.writes.push(annotations[WRITTEN_BY]);
  }

  /** By default with `takeOver: if-equal`, which every entry from `convert` has. */
  async install(release: string, entry: Partial<Entry>) {
    const labels = { 'secret.boostport.com/release': release };
    const pod = await this.start({ db: { labels, takeOverIfEqual: true, ...entry } }, release);
    await this.advanceSeconds(20);
    return pod;
  }
}

for (const [what, entry] of Object.entries({
  'a KV secret': KV,
  'a certificate': CERTIFICATE,
  'a certificate with a label of its own': {
    ...CERTIFICATE,
    labels: { 'secret.boostport.com/release': 'custom' },
  },
})) {
  test(`${what} moves there and back with one write each, which is no change`, async () => {
    using world = new MoveWorld();
    let former = await world.install('own', entry);
    const before = [world.valuesOf('db'), world.certificatesIssued, await former.changes()];
    for (const release of ['shared', 'own']) {
      const next = await world.install(release, entry);
      await world.advanceSeconds(300);
      for (const pod of [former, next]) {
        assert.deepEqual([await pod.isReady(), await pod.problems()], [true, []]);
        const after = [world.valuesOf('db'), world.certificatesIssued, await pod.changes()];
        assert.deepEqual(after, before);
      }
      former.kill();
      former = next;
    }
    assert.deepEqual(world.writes, ['shop/own', 'shop/shared', 'shop/own']);
  });
}

test('while two releases list a Secret, each change and renewal is written once', async () => {
  using world = new MoveWorld();
  const entry = { ...KV, ...CERTIFICATE };
  const [own, shared] = [await world.install('own', entry), await world.install('shared', entry)];
  for (const password of ['two', 'three', 'four', 'five']) {
    world.vault.kv.set('db', { password });
    await world.advanceSeconds(85);
    assert.equal(world.valuesOf('db')?.['password'], password);
    assert.deepEqual(await own.changes(), await shared.changes());
  }
  await world.advanceSeconds(CERTIFICATE_SECONDS / 2);
  assert.equal(world.writes.length, 2 + 4 + 1);
  assert.doesNotMatch(own.log + shared.log, /repaired|could not update/);
});

test('after a rollback of the new release, the former one follows Vault again', async () => {
  using world = new MoveWorld();
  const own = await world.install('own', KV);
  (await world.install('shared', KV)).kill();
  world.vault.kv.set('db', { password: 'two' });
  await world.advanceSeconds(60);
  assert.deepEqual([world.valuesOf('db'), await own.problems()], [{ password: 'two' }, []]);
});

for (const [what, former, next, problem] of [
  ['has no takeOver', { takeOverIfEqual: false }, {}, /^secret-not-owned/],
  ['would undo a change', {}, { constants: { user: 'x' } }, /^secret-not-equal/],
] as const) {
  test(`a former release that ${what} leaves the Secret alone`, async () => {
    using world = new MoveWorld();
    const own = await world.install('own', { ...KV, ...former });
    (await world.install('shared', { ...KV, ...next })).kill();
    world.vault.kv.set('db', { password: 'two' });
    await world.advanceSeconds(180);
    assert.deepEqual(world.writes, ['shop/own', 'shop/shared']);
    assert.match(String(await own.problems()), problem);
  });
}

for (const [what, entry, values] of [
  ['is for another name', certificateFor('b.test'), {}],
  ['was edited', CERTIFICATE, { 'tls.crt': 'forged' }],
] as const) {
  test(`a certificate that ${what} is not taken over`, async () => {
    using world = new MoveWorld();
    (await world.install('own', CERTIFICATE)).kill();
    world.api.edit('shop/db', 'kubectl-edit', { values });
    const shared = await world.install('shared', entry);
    await world.advanceSeconds(120);
    assert.equal(world.writes.at(-1), 'shop/own');
    assert.match(String(await shared.problems()), /^secret-not-equal/);
  });
}
