import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../../../src/shared/base/clock.ts';
import { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const NAMES = Array.from({ length: 24 }, (_, index) => `secret-${index}`);

/** Starts a pod whose KV secrets each take this long to arrive. */
async function startWithDelay(delayMs: number, first = 'one') {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  for (const name of NAMES) vault.kv.set(name, { a: 'one' });
  vault.kv.set('secret-0', { a: first });
  const { send } = vault.client;
  const reads = { open: 0, mostAtOnce: 0 };
  vault.client.send = async (request) => {
    if (!request.path.startsWith('secret/data/')) return await send(request);
    reads.mostAtOnce = Math.max(reads.mostAtOnce, ++reads.open);
    await pause(clock, delayMs);
    reads.open -= 1;
    return await send(request);
  };
  const secrets = NAMES.map((name) => `${name} = secret/data/${name}#a`).join('\n');
  using pod = new ModelPod(clock, vault, { secrets });
  await clock.advanceAsync(20_000);
  return { mostAtOnce: reads.mostAtOnce, isReady: pod.isReady };
}

test('a pod reads eight small KV secrets at a time', async () => {
  assert.deepEqual(await startWithDelay(100), { mostAtOnce: 8, isReady: true });
});

test('a pod that has a large KV secret reads four at a time', async () => {
  const large = 'x'.repeat(100_000);
  assert.deepEqual(await startWithDelay(100, large), { mostAtOnce: 4, isReady: true });
});

test('slow reads delay the next ones by only a second', async () => {
  assert.deepEqual(await startWithDelay(7_000), { mostAtOnce: 24, isReady: true });
});
