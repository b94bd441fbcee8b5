import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readReleaseSettings } from '../../../../tools/release/settings.ts';

const OF_A_COMMIT = { REVISION: 'abc', SOURCE_DATE_EPOCH: '1700000000' };

const read = (env: NodeJS.ProcessEnv) => readReleaseSettings({ ...OF_A_COMMIT, ...env }, '/');

test('a release is by default for every architecture, and built by buildah', async () => {
  const usual = await read({});
  const architectures = usual.platforms.map(({ platform }) => platform.architecture);
  assert.deepEqual([architectures, usual.env['ENGINE']], [['amd64', 'arm64'], 'buildah']);
  const one = await read({ PLATFORM: 'linux/arm64', ENGINE: 'podman' });
  assert.deepEqual(
    [one.platforms.map(({ platform }) => platform.architecture), one.env['ENGINE']],
    [['arm64'], 'podman'],
  );
});

test("a release has the command line's archives for all platforms, or for those of PLATFORM", async () => {
  const names = async (env: NodeJS.ProcessEnv) =>
    (await read(env)).cli.map(({ os, architecture }) => `${os}/${architecture}`);
  assert.deepEqual(await names({}), ['linux/amd64', 'linux/arm64', 'darwin/arm64']);
  assert.deepEqual(await names({ PLATFORM: 'linux/arm64' }), ['linux/arm64']);
});

const REFUSED: readonly [env: NodeJS.ProcessEnv, why: RegExp][] = [
  [
    { ENGINE: 'docker' },
    /^ENGINE=docker builds different images each time: use podman or buildah$/,
  ],
  [
    { PLATFORM: 'linux/arm64,linux/s390x' },
    /^there is no image for linux\/s390x: set PLATFORM to linux/,
  ],
  [{ BASE: '/usr' }, /^BASE is a folder, which has one architecture: set PLATFORM/],
];

for (const [env, why] of REFUSED) {
  test(`${JSON.stringify(env)} is refused, and the error says what to write`, async () => {
    await assert.rejects(read(env), { name: 'Failure', message: why });
  });
}
