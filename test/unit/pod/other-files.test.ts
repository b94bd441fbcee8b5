/** What our container leaves alone in a volume that it shares with the app's data, and what it keeps out of it. */
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { test } from 'node:test';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { ModelPod } from '../../support/secrets/model-pod.ts';
import { aPod } from '../../support/secrets/started-pod.ts';

const secrets = 'a = secret/data/app#a';
const FILES = ['notes', '.hidden', 'data/rows', 'ca.crt'];

function addFilesOfApp(pod: ModelPod): void {
  mkdirSync(pod.path('volume/data'));
  for (const name of FILES) writeFileSync(pod.path(`volume/${name}`), name);
  symlinkSync('data', pod.path('volume/latest'));
}

function assertFilesOfAppStay(pod: ModelPod): void {
  const kept = FILES.map((name) => pod.file(name));
  assert.deepEqual([kept, pod.file('latest/rows')], [FILES, 'data/rows']);
}

test("the app's files outlast the first write, and a change of a secret", async () => {
  const environment = { WRITE_TOKEN: 'true' };
  using rig = await aPod({ secrets, environment, beforeStart: addFilesOfApp });
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.file('a'), 'two');
  assertFilesOfAppStay(rig.pod);
});

test("the app's files stay when a restored pod discards the secrets and the token of the original", async () => {
  using rig = await aPod({ secrets, environment: { POD_UID: 'one' }, beforeStart: addFilesOfApp });
  rig.vault.isAway = true;
  const TOKEN_FILE = new ScratchFolder('token').write('token', 'hvs.token-1');
  using copy = new ModelPod(rig.clock, rig.vault, {
    secrets,
    environment: { POD_UID: 'two', TOKEN_FILE },
    beforeStart(pod) {
      for (const name of ['volume', 'state'])
        cpSync(rig.pod.path(name), pod.path(name), { recursive: true, verbatimSymlinks: true });
    },
  });
  await rig.advanceSeconds(10);
  assert.deepEqual([copy.file('a'), existsSync(TOKEN_FILE)], [undefined, false]);
  assertFilesOfAppStay(copy);
});

test("the app's volume, and the copy in it, get the secrets and no token that is meant for elsewhere", async () => {
  const TOKEN_FILE = new ScratchFolder('token').file('token');
  using rig = await aPod({ secrets, environment: { TOKEN_FILE, SUBPATH_COPY: 'true' } });
  for (const folder of ['.', '..files']) {
    const files = ['a', 'token', 'vault-token'].map((name) => rig.pod.file(`${folder}/${name}`));
    assert.deepEqual(files, ['one', undefined, undefined]);
  }
});

test('a directory that the app mounts with subPath follows a change', async () => {
  const environment = { SUBPATH_COPY: 'true' };
  using rig = await aPod({ secrets: 'conf/ = secret/data/app', environment });
  // The kubelet resolves every symlink once, when it mounts the directory.
  const mounted = realpathSync(rig.pod.path('volume/conf'));
  const { ino } = statSync(mounted);
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(60);
  assert.deepEqual([readFileSync(`${mounted}/a`, 'utf8'), statSync(mounted).ino], ['two', ino]);
});
