import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { createVaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { answeringServer } from '../../../support/servers/answering-server.ts';
import { until } from '../../../support/until.ts';

const LARGE = 'x'.repeat(900_000);

/** A client whose large answers get their turn when the test gives it. */
async function withTurns() {
  const server = await answeringServer(({ path }) => ({
    status: 200,
    body: path.endsWith('large') ? LARGE : 'small',
  }));
  const vault = createVaultClient({ address: server.origin }, systemClock);
  const turns: (() => Promise<unknown>)[] = [];
  const inLargeTurn = <T>(work: () => Promise<T>) => new Promise<T>(() => turns.push(work));
  return {
    turns,
    read: (path: string, signal = new AbortController().signal) =>
      vault.send({ name: 'read', method: 'GET', path }, { inLargeTurn, signal }),
    async [Symbol.asyncDispose]() {
      vault.close();
      await server[Symbol.asyncDispose]();
    },
  };
}

test('a large answer waits for its turn, and a small one needs none', async () => {
  await using rig = await withTurns();
  const order: string[] = [];
  const large = rig.read('large').finally(() => order.push('large'));
  await until('the answer waits', () => rig.turns.length === 1);
  for (let count = 0; count < 3; count += 1) order.push(await rig.read('small'));
  await rig.turns[0]?.();
  assert.equal(await large, LARGE);
  assert.deepEqual([order, rig.turns.length], [['small', 'small', 'small', 'large'], 1]);
});

test('a request that ends while it waits does not keep its turn', async () => {
  await using rig = await withTurns();
  const stop = new AbortController();
  const large = rig.read('large', stop.signal);
  await until('the answer waits', () => rig.turns.length === 1);
  stop.abort(new Error('stopped'));
  await assert.rejects(large, /stopped/);
  await rig.turns[0]?.();
});
