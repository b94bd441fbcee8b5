import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../../../src/shared/base/clock.ts';
import { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../../support/secrets/model-vault.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const NAMES = Array.from({ length: 24 }, (_, index) => `secret-${index}`);

/** Starts a pod whose KV secrets each take this long to arrive. Large ones need a turn for that. */
async function startWithDelay(delayMs: number, areLarge = false) {
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  for (const name of NAMES) vault.kv.set(name, { a: 'one' });
  const { send } = vault.client;
  const reads = { open: 0, mostAtOnce: 0 };
  const receive = async () => {
    reads.mostAtOnce = Math.max(reads.mostAtOnce, ++reads.open);
    await pause(clock, delayMs);
    reads.open -= 1;
  };
  vault.client.send = async (request, options) => {
    if (request.path.startsWith('secret/data/'))
      await (areLarge ? options?.inLargeTurn?.(receive) : receive());
    return await send(request);
  };
  const secrets = NAMES.map((name) => `${name} = secret/data/${name}#a`).join('\n');
  using pod = new ModelPod(clock, vault, { secrets });
  await clock.advanceAsync(20_000);
  return { mostAtOnce: reads.mostAtOnce, isReady: pod.isReady };
}

test('a pod reads 16 small KV secrets at a time', async () => {
  assert.deepEqual(await startWithDelay(100), { mostAtOnce: 16, isReady: true });
});

test('a pod receives four large KV secrets at a time', async () => {
  assert.deepEqual(await startWithDelay(100, true), { mostAtOnce: 4, isReady: true });
});

test('slow reads delay the next ones by only a second', async () => {
  assert.deepEqual(await startWithDelay(7_000), { mostAtOnce: 24, isReady: true });
});
