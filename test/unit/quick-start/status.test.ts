import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Answer } from '../../../quick-start/kubectl.ts';
import { FakeCluster, failing, listing, printing } from './fake-cluster.ts';

function lease(secondsAgo: number): Answer {
  const renewTime = new Date(-secondsAgo * 1_000).toISOString();
  const spec = { holderIdentity: 'c2_0b6e4f5e', renewTime, leaseDurationSeconds: 5 };
  return printing(JSON.stringify({ spec }));
}

/** The status of an installation in which the commands with these words have another answer. */
async function statusWith(words: string, answer: Answer) {
  const cluster = new FakeCluster();
  await cluster.run('up --yes');
  cluster.intercept = (line) => {
    assert.match(line, /^(config view|version|get|logs|exec .* -- bao (list|read)) /);
    if (line.includes(words)) return answer;
    // It has expired, but by less than clocks may differ.
    return line.startsWith('get lease') ? lease(30) : undefined;
  };
  return cluster.run('status');
}

test('status shows what runs, who leads, and each app’s token and last Event about it', async () => {
  const events = Object.entries({ VaultSecretDelivered: 2, VaultSecretFailed: 1, Pulled: 3 });
  const about = { message: 'text', involvedObject: { name: 'sample-app' } };
  const items = events.map(([reason, at]) => ({ ...about, reason, lastTimestamp: new Date(at) }));
  const { code, printed } = await statusWith('get events', listing(...items));
  const [, , ...lines] = printed.replace(/[\w-]{36}/, 'A').split('\n');
  assert.deepEqual(lines, [
    '✓ Vault: 1 of 1 are ready',
    '✓ Vault has the AppRole sample-app',
    '✓ controllers: 1 of 1 are ready',
    '✓ c2 is the leader',
    '✓ sample app: 1 of 1 are ready',
    '✓ sample-app: has the token with accessor A · VaultSecretDelivered: text',
  ]);
  assert.equal(code, 0);
});

for (const [words, answer, finding, remedy] of [
  ['get namespaces', printing(''), 'the quick start is not installed here', 'run `up`'],
  ['bao read', failing('command terminated with exit code 2'), 'Vault is empty', 'run `up` again'],
  ['exec', failing('container not found'), 'Vault does not answer', 'kubectl logs -n vault'],
  ['app=kubernetes-vault', listing(), 'controllers: the Deployment is not there', 'doctor'],
  ['get lease', printing(''), 'there is no leader: no controller holds the Lease', 'doctor'],
  ['get lease', lease(120), 'there is no leader: c2 no longer renews the Lease', 'doctor'],
  ['logs', failing(''), 'sample-app: Running, has no token', 'doctor pod sample-app/sample-app'],
  ['bao list', printing('[]'), 'sample-app: Vault no longer knows its token', 'run `up` again'],
] as const) {
  test(`status fails, and says what to do: ${finding}`, async () => {
    const { code, printed } = await statusWith(words, answer);
    assert.match(printed, new RegExp(`^[^✗]*✗ ${finding}[^✓✗]*${remedy}[^✗]*$`));
    assert.equal(code, 1);
  });
}
