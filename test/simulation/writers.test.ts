/** Two writers of one release overlap, through upgrades, stalls, restarts and outages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../src/shared/base/clock.ts';
import { RetryableVaultError } from '../../src/shared/vault/client/vault-error.ts';
import { UnavailableError } from '../../src/writer/api.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { type Entries, WriterWorld } from '../support/writer/writer-world.ts';
import { forEachSeed } from './seeds.ts';

const RUN_S = 2 * 3_600;
const NAMESPACES = ['shop', 'jobs'];
const SERIAL = 'pki/issue/web#serial_number common_name=a.test';
const MIXED =
  '{{ (secret "pki/issue/web" "common_name=a.test").Data.serial_number }}' +
  '{{ if (secret "secret/data/db").Data }}{{ end }}';

/** Every value is a number that only grows. */
function entriesOf(revision: number): Entries {
  const common = { namespaces: NAMESPACES, from: ['secret/db'] };
  return {
    kv: common,
    upgraded: { ...common, constants: { revision: String(revision) } },
    certificate: { ...common, keys: { serial: SERIAL } },
    mixed: { ...common, keys: { serial: MIXED } },
  };
}

/** Returns how often a Secret has changed. */
async function play(seed: number): Promise<number> {
  const random = seededRandom(seed);
  const pick = <T>(...all: T[]) => all[Math.floor(random() * all.length)] as T;
  using world = new WriterWorld();
  const { clock, vault, api } = world;
  let [version, revision, changes] = [1, 1, 0];
  vault.kv.set('db', { version: '1' });
  world.upgrade(entriesOf(revision));

  const last = new Map<string, Record<string, string>>();
  const setbacks: string[] = [];
  api.onChange = (name, { values }) => {
    changes += 1;
    for (const [key, before] of Object.entries(last.get(name) ?? {})) {
      if (!(Number(values[key]) >= Number(before)))
        setbacks.push(`${name}#${key}: ${before}, then ${values[key]} at ${clock.now()} ms`);
    }
    last.set(name, values);
  };

  let isStormy = true;
  const delay = () =>
    pause(clock, isStormy && random() < 0.05 ? pick(5_000, 100_000, 400_000) : random() * 50);
  const newWriter = () => {
    const pod = world.newPod();
    const downUntil = { vault: 0, api: 0 };
    pod.link = async (to, send) => {
      const failIfDown = () => {
        if (clock.now() >= downUntil[to]) return;
        throw to === 'api'
          ? new UnavailableError()
          : new RetryableVaultError('unreachable', '', '');
      };
      await delay();
      failIfDown();
      const answer = await send();
      // The request has taken effect, but its answer can be late or lost.
      await delay();
      failIfDown();
      return answer;
    };
    return { pod, downUntil };
  };
  const writers = [newWriter(), newWriter()];
  const outage = (those: typeof writers) => {
    const [to, until] = [
      pick<'vault' | 'api'>('vault', 'api'),
      clock.now() + pick(10, 100, 600) * 1_000,
    ];
    for (const { downUntil } of those) downUntil[to] = until;
  };
  const change = () => vault.kv.set('db', { version: String(++version) });
  const troubles = [
    change,
    change,
    change,
    () => pick(...writers).pod.restart(),
    () => pick(...writers).pod.syncVolume(),
    () => outage([pick(...writers)]),
    () => outage(writers),
    function upgrade() {
      world.upgrade(entriesOf(++revision));
      writers.splice(pick(0, 1), 1, newWriter())[0]?.pod.kill();
    },
  ];
  while (clock.now() < RUN_S * 1_000) {
    pick(...troubles)();
    await world.advanceSeconds(random() * 120);
  }

  isStormy = false;
  await world.advanceSeconds(1_800);
  assert.deepEqual(setbacks, []);
  for (const name of Object.keys(entriesOf(0))) {
    for (const namespace of NAMESPACES)
      assert.equal(world.valuesOf(name, namespace)?.['version'], String(version));
  }
  assert.equal(world.valuesOf('upgraded')?.['revision'], String(revision));
  assert.deepEqual(world.valuesOf('certificate'), world.valuesOf('certificate', 'jobs'));
  return changes;
}

test('no Secret ever goes back or loses a key, and all are current once the troubles end', async () => {
  await forEachSeed(Number(process.env['SEEDS'] ?? 12), async (seed) => {
    assert.ok((await play(seed)) > 50);
  });
});
