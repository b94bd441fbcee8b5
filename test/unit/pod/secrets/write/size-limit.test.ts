import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sizeLimitFor } from '../../../../../src/pod/secrets/write/size-limit.ts';
import { parseFailure } from '../../../../../src/shared/wire/termination.ts';
import type { ModelPodSpec } from '../../../../support/secrets/model-pod.ts';
import { aPod, USER_FILE } from '../../../../support/secrets/started-pod.ts';

const MIB = 2 ** 20;
/** With this memory limit, a sidecar has room for three secrets of `LARGE`, each in one file. */
const MEMORY = 4 * MIB;
const LARGE = 'x'.repeat(100_000);
const WITHOUT_SIDECAR = { KEEP_RENEWING: 'false', STATE_PATH: '' };

const field = (name: string, secret = name) => `${name} = secret/data/${secret}#value`;
const template = (name: string) =>
  `${name} = {{ with secret "secret/data/a" }}{{ .Data.data.value }}{{ end }}`;
const lines = (names: string, line = (name: string) => field(name)) =>
  Array.from(names, (name) => line(name)).join('\n');

/** Each letter names a large secret, except for the small secret `z`. */
function podWith(secrets: string, spec: ModelPodSpec = {}) {
  return aPod({ secrets, memoryLimit: () => MEMORY, ...spec }, {}, ({ kv }) => {
    for (const name of 'abcdefgh') kv.set(name, { value: LARGE, small: 'small' });
    kv.set('z', { value: 'small' });
  });
}

async function isRefused(secrets: string, spec?: ModelPodSpec): Promise<boolean> {
  using rig = await podWith(secrets, spec);
  return parseFailure(rig.pod.runs[0]?.termination() ?? '') !== undefined;
}

test('a new pod over the limit gets no file, and is told which annotation to raise', async () => {
  using rig = await podWith(lines('abcde'));
  const failure = parseFailure(rig.pod.runs[0]?.termination() ?? '');
  assert.deepEqual(failure?.mistakes, [{ kind: 'secrets-too-large' }]);
  assert.match(failure.text, /pod\.boostport\.com\/vault-limits-memory/);
  assert.deepEqual([rig.pod.isReady, rig.pod.file('a')], [false, undefined]);
});

const ofOneSecret = (name: string) => field(name, 'a');
const smallField = (name: string) => `${name} = secret/data/${name}#small`;

for (const [what, line, fitting] of [
  ['a secret in one file counts three times', field, 'abc'],
  ['an answer counts twice, even if the pod uses little of it', smallField, 'abcde'],
  ['a file that has a field as it is counts once', ofOneSecret, 'abcdefgh'],
  ['any other file counts twice', template, 'abcd'],
] as const) {
  test(what, async () => {
    const oneMore = line === ofOneSecret ? 'i' : 'h';
    assert.equal(await isRefused(lines(fitting, line)), false);
    assert.equal(await isRefused(lines(fitting + oneMore, line)), true);
  });
}

test('the limit follows from the memory limit as the manual says', () => {
  const inMib = (savesState: boolean) =>
    [24, 64, 128, 512, Infinity].map((memory) => sizeLimitFor(memory * MIB, savesState) / MIB);
  assert.deepEqual(inMib(true), [6, 16, 32, 160, Infinity]);
  assert.deepEqual(inMib(false), [6, 44, 108, 492, Infinity]);
});

test('a pod without a sidecar has room for more', async () => {
  const secrets = Array.from({ length: 90 }, (_, at) => ofOneSecret(`file-${at}`)).join('\n');
  const memoryLimit = () => 32 * MIB;
  assert.equal(await isRefused(secrets, { memoryLimit }), true);
  assert.equal(await isRefused(secrets, { memoryLimit, environment: WITHOUT_SIDECAR }), false);
});

for (const [what, secrets, value] of [
  ['answer', lines('abcz'), LARGE],
  ['file', lines('abcz'), LARGE.slice(0, 50_000)],
] as const) {
  test(`a running pod keeps its last value if the new ${what} is too large`, async () => {
    let memory = MEMORY;
    using rig = await podWith(secrets, { memoryLimit: () => memory });
    rig.vault.kv.set('z', { value });
    const changed = 'y'.repeat(LARGE.length);
    rig.vault.kv.set('a', { value: changed, small: 'small' });
    const state = async () => ({
      isReady: rig.pod.isReady,
      hasOtherChange: rig.pod.file('a') === changed,
      z: rig.pod.file('z')?.length,
      problems: await rig.problems(),
    });
    const kept = { isReady: true, hasOtherChange: true, z: 5, problems: ['too-large z'] };
    await rig.advanceSeconds(120);
    assert.deepEqual(await state(), kept);
    assert.ok(rig.warned(/vault-limits-memory/));

    rig.pod.killSidecar();
    await rig.advanceSeconds(60);
    assert.deepEqual(await state(), kept);

    memory = 2 * MEMORY;
    await rig.advanceSeconds(60);
    assert.deepEqual(await state(), { ...kept, z: value.length, problems: [] });
  });
}

test('a pod that is over a lowered limit keeps its lease, and follows changes that need no more room', async () => {
  let memory = 2 * MEMORY;
  using rig = await podWith(`${lines('abcde')}\n${USER_FILE}`, { memoryLimit: () => memory });
  memory = MEMORY;
  rig.pod.killSidecar();
  rig.vault.kv.set('a', { value: 'y'.repeat(LARGE.length), small: 'small' });
  rig.vault.passwordOf = (user) => `a-longer-password-of-${user}`;
  rig.vault.revokeAll('leases');
  await rig.advanceSeconds(120);
  assert.deepEqual(
    { user: rig.pod.file('user'), a: rig.pod.file('a')?.[0], problems: await rig.problems() },
    { user: 'user-2', a: 'y', problems: [] },
  );
});
