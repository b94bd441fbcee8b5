/** What the real nodes of test/integration/stalled-standby.test.ts can't show. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  VaultClient,
  VaultRequest,
} from '../../../../src/shared/vault/client/vault-client.ts';
import { checkAnswer } from '../../../../src/shared/vault/client/vault-error.ts';
import { upToDateClient } from '../../../../src/shared/vault/up-to-date.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const WRITE = 'sys/internal/ui/mounts/sys';
const LARGE_WRITE = 'sys/internal/ui/mounts';
const CHECK = 'sys/wrapping/lookup';
const READ = { name: 'read', method: 'GET', path: 'read' } as const;
const UNKNOWN_MARKER = [400, 'wrapping token is not valid or does not exist'] as const;
const LAGS = { retryable: true, message: /seems to lag/ };

function setUp(index?: string) {
  const clock = virtualClock();
  const requests: VaultRequest[] = [];
  const refusals = new Map<string, readonly [status: number, error: string]>();
  const vault: VaultClient = {
    async send(request, options) {
      requests.push(request);
      if (request.method === 'DELETE') return '';
      const [status = 200, error] = refusals.get(request.path) ?? [];
      if (index) options?.onIndex?.(`${index}-${requests.length}`);
      const body = JSON.stringify(error ? { errors: [error] } : { wrap_info: { token: 'marker' } });
      return checkAnswer(
        request.name,
        { origin: 'vault', status, location: undefined, body },
        [],
        request.path,
      );
    },
    close: () => assert.fail('the connections are shared'),
  };
  const open = async (signal?: AbortSignal) => {
    const opening = upToDateClient(vault, clock, signal);
    await Promise.allSettled([opening, clock.advanceAsync(3_000)]);
    return await opening;
  };
  return { clock, requests, refusals, open };
}

test("each request requires the marker's index, whatever later answers say, and needs no other check", async () => {
  const { clock, requests, open } = setUp('index');
  const client = await open();
  await client.send(READ);
  clock.advance(30_000);
  await client.send(READ);
  client.close();
  assert.deepEqual(
    requests.map(({ path, index }) => `${path} ${index}`),
    [`${WRITE} undefined`, `${CHECK} index-1`, 'read index-1', 'read index-1'],
  );
});

test('a standby gets 3 s to catch up', async () => {
  const { clock, refusals, open } = setUp();
  refusals.set(CHECK, UNKNOWN_MARKER);
  await assert.rejects(open(), LAGS);
  clock.callAt(clock.now() + 2_900, () => refusals.clear());
  await open();
});

test('without an index, a write that returns nothing needs no check', async () => {
  const { requests, open } = setUp();
  const client = await open();
  await client.send({ name: 'delete', method: 'DELETE', path: 'delete' });
  assert.equal(requests.at(-1)?.path, 'delete');
});

test('without an index, a refusal counts only if the node has the marker', async () => {
  const { refusals, open } = setUp();
  const client = await open();
  refusals.set(READ.path, [403, 'invalid accessor']);
  await assert.rejects(client.send(READ), { kind: 'denied' });
  refusals.set(CHECK, UNKNOWN_MARKER);
  await assert.rejects(client.send(READ), LAGS);
});

test("Vault Enterprise's 412 is a lag, and a rate limit is not", async () => {
  const { refusals, open } = setUp('index');
  const client = await open();
  refusals.set(READ.path, [412, 'required index state not present']);
  await assert.rejects(client.send(READ), LAGS);
  refusals.set(READ.path, [429, 'rate limit quota exceeded']);
  await assert.rejects(client.send(READ), { kind: 'throttled' });
});

test('a token without any permission under sys/ wraps the list of mounts instead', async () => {
  const { requests, refusals, open } = setUp();
  refusals.set(WRITE, [403, 'preflight capability check returned 403']);
  await open();
  assert.deepEqual(
    requests.map(({ path }) => path),
    [WRITE, LARGE_WRITE, CHECK],
  );
});

for (const paths of [[WRITE, LARGE_WRITE], [CHECK]]) {
  test(`a refusal at ${paths[0]} is retryable, so that it can't pass for a revocation`, async () => {
    const { refusals, open } = setUp();
    for (const path of paths) refusals.set(path, [403, 'bad token']);
    await assert.rejects(open(), { retryable: true });
  });
}

test('the signal ends the wait', async () => {
  await assert.rejects(setUp().open(AbortSignal.abort(new Error('stopped'))), /stopped/);
});
