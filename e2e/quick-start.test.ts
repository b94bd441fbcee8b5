import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { NAMESPACES } from '../quick-start/namespaces.ts';
import { blocksIn } from '../test/support/docs/markdown.ts';
import { eventsOf, messagesOf, readyApps, servedEach, tokensWork } from './support/apps.ts';
import { readyControllers } from './support/controllers.ts';
import { diagnosed } from './support/diagnostics.ts';
import { kubectl } from './support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from './support/leftovers.ts';
import { podSecurityOf } from './support/pod-security.ts';
import { quickStart } from './support/quick-start.ts';
import { passage, Reader } from './support/reader.ts';

let cluster: readonly string[];
const reader = new Reader();

before(async () => {
  cluster = await objectsOfCluster();
});
after(() => reader.remove());
after(() => quickStart('down'));

// The other files install with `up`.
test(
  'the guide’s commands give each of an app’s five pods its own valid token',
  diagnosed(async () => {
    const byHand = passage({ page: 'docs/guide/quick-start.md', heading: 'By hand' });
    const said = await reader.typed(blocksIn(byHand, 'sh')[0] ?? '');
    assert.doesNotMatch(said, /\b(?:hvs|s)\.[A-Za-z0-9_-]{20,}/, 'it shows a token');
    const pods = await readyApps(5);
    await servedEach(pods);
    await tokensWork(pods);
    const delivered = await eventsOf('VaultSecretDelivered');
    for (const { metadata } of pods) {
      assert.equal(delivered.get(metadata.uid), 1, metadata.name);
      const [words = ''] = await messagesOf(metadata.uid, 'VaultSecretDelivered');
      assert.match(words, /^A credential of role "sample-app" was delivered/);
    }
  }),
);

test(
  'everything runs under Pod Security `restricted`',
  diagnosed(async () => {
    assert.deepEqual(await podSecurityOf(...NAMESPACES), ['restricted']);
  }),
);

test(
  'after them, `up` only applies the manifests again, and changes no pod',
  diagnosed(async () => {
    const before = [await readyApps(5), await readyControllers(3)].flat();
    const said = await quickStart('up');
    assert.equal(said.match(/^ +done$/gm)?.length, 4, said);
    assert.match(said, /^GREETING: +5 characters$/m);
    const now = [await readyApps(5), await readyControllers(3)].flat();
    assert.deepEqual(now.map(uidOf).toSorted(), before.map(uidOf).toSorted());
  }),
);

test(
  'its status names the leader, and says that the five pods are served',
  diagnosed(async () => {
    const said = await quickStart('status');
    assert.match(said, /lead|acts/);
    assert.match(said, /5/);
  }),
);

test(
  'neither `up` nor `down` touches a namespace without the program’s label',
  diagnosed(async () => {
    await kubectl('label', 'namespace', 'vault', 'kubernetes-vault-quick-start-');
    try {
      for (const verb of ['up', 'down'] as const) {
        await assert.rejects(quickStart(verb), /not created by this program: namespace vault\n/);
      }
      assert.match(await kubectl('get', 'namespace', 'vault'), /Active/);
    } finally {
      await kubectl('label', 'namespace', 'vault', 'kubernetes-vault-quick-start=plain');
    }
  }),
);

test(
  'it leaves nothing behind, and can be removed twice',
  diagnosed(async () => {
    await quickStart('down');
    await nothingLeft(cluster);
    await quickStart('down');
  }),
);

function uidOf({ metadata }: { readonly metadata: { readonly uid: string } }): string {
  return metadata.uid;
}
