/** Several nodes of Vault behind one address, of which one is bad. */

import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type Socket, setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { patience } from '../../../../src/shared/base/patience.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import {
  createVaultClient,
  type VaultRequest,
} from '../../../../src/shared/vault/client/vault-client.ts';
import { lookupWrappingToken } from '../../../../src/shared/vault/secret-id.ts';
import { answeringServer, json, type Reaction } from '../../../support/servers/answering-server.ts';
import { balancer, nameWithAddresses } from '../../../support/servers/balancer.ts';
import { tcpPeer } from '../../../support/servers/tls-peer.ts';
import { until } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const at = (path: string): VaultRequest => ({ name: 'ask', method: 'POST', path });
const [MINT, LOGIN, UNWRAP] = [
  at('auth/approle/role/web/secret-id'),
  at('auth/approle/login'),
  at('sys/wrapping/unwrap'),
];
const refusal = (status: number, text: string) => json({ errors: [text] }, status);
const SEALED = refusal(503, 'Vault is sealed');
const SERVED = json({ data: { creation_ttl: 60 } });

/** The first connection goes to a node that gives `reaction`. */
async function twoNodes(t: TestContext, reaction: Reaction, { byDns = false } = {}) {
  const [bad, good] = [await answeringServer(() => reaction), await answeringServer(() => SERVED)];
  const front = await balancer([bad.origin, good.origin]);
  const address = byDns ? await nameWithAddresses(t, [bad.origin, good.origin]) : front.origin;
  const failovers: string[] = [];
  const vault = createVaultClient(
    { address, onFailover: ({ detail }) => failovers.push(detail) },
    virtualClock(),
  );
  t.after(() => Promise.all([bad, good, front].map((one) => one[Symbol.asyncDispose]())));
  const counts = () => [bad.requests.length, good.requests.length];
  return { front, address, vault, failovers, counts };
}

const TURNED_AWAY: Record<string, Reaction> = {
  'is sealed': SEALED,
  'has no active node': refusal(500, 'local node not active but active cluster node not found'),
  lags: refusal(412, 'required index state not present'),
  'answers 472': json({ errors: [] }, 472),
  'answers 473': json({ errors: [] }, 473),
  'is a disaster recovery secondary': refusal(
    400,
    'path disabled in replication DR secondary mode',
  ),
  'is down behind a proxy': { status: 502, body: '<h1>Bad Gateway</h1>' },
  'redirects to a node that is down': { status: 307, headers: { location: 'http://127.0.0.1:1/' } },
};

/** The caller decides when to try again, because the request may have been carried out, or should wait. */
const FAILED: Record<string, Reaction> = {
  'limits the rate': refusal(429, 'rate limit quota exceeded'),
  'fails within': refusal(500, 'internal error'),
  'cannot write': refusal(400, 'cannot write to readonly storage'),
  'is too slow for its proxy': { status: 504 },
  'is not Vault': { status: 404, body: '<h1>nothing here</h1>' },
  'resets the connection': (socket) => socket.destroy(),
};

for (const byDns of [false, true]) {
  const behind = byDns ? 'under one name' : 'behind a load balancer';
  for (const [what, reaction] of Object.entries(TURNED_AWAY)) {
    test(`${behind}, a node that ${what} fails no request, and gets only one`, async (t) => {
      const { vault, counts, failovers } = await twoNodes(t, reaction, { byDns });
      for (let sent = 0; sent < 3; sent += 1) await vault.send(MINT);
      assert.deepEqual([counts(), failovers.length], [[1, 3], 1]);
    });
  }
  for (const [what, reaction] of Object.entries(FAILED)) {
    test(`${behind}, a node that ${what} fails one request, and the next goes to another`, async (t) => {
      const { vault, counts } = await twoNodes(t, reaction, { byDns });
      await assert.rejects(vault.send(MINT), { retryable: true });
      assert.deepEqual(counts(), [1, 0]);
      await vault.send(MINT);
    });
  }
}

test('a new client starts at another address of the name than the one that has timed out', async (t) => {
  const { address, counts } = await twoNodes(t, () => {}, { byDns: true });
  const clock = virtualClock();
  const failed = assert.rejects(
    createVaultClient({ address }, clock).send(MINT),
    /timed out after 10 s/,
  );
  await until('the request has come', () => counts()[0] === 1);
  clock.advance(10_000);
  await failed;
  const next = createVaultClient({ address }, clock).send(MINT);
  await until('the other node has the request', () => counts()[1] === 1);
  await next;
});

test('the idle connections to a node that has turned bad are not tried one by one', async () => {
  await using good = await answeringServer(() => SERVED);
  let reaction = SERVED;
  await using bad = await answeringServer(() => reaction);
  await using front = await balancer([...Array(6).fill(bad.origin), good.origin]);
  const vault = createVaultClient({ address: front.origin }, systemClock);
  await Promise.all(Array.from({ length: 6 }, () => vault.send(MINT)));
  reaction = SEALED;
  await vault.send(MINT);
  assert.deepEqual([bad.requests.length, good.requests.length], [6 + 1, 1]);
});

test('a new connection to a bad node leaves the idle ones to good nodes open', async () => {
  const first = Promise.withResolvers<unknown>();
  await using good = await answeringServer(() => SERVED);
  await using bad = await answeringServer(() => (socket) => {
    void first.promise.then(() => socket.destroy());
  });
  await using front = await balancer([good.origin, bad.origin]);
  const vault = createVaultClient({ address: front.origin }, systemClock);
  const both = [vault.send(MINT), vault.send(MINT)];
  first.resolve(Promise.any(both));
  await Promise.allSettled(both);
  await vault.send(MINT);
  assert.deepEqual(front.chosen, [0, 1]);
});

test('a bad node costs a burst only its own connections, also if requests wait for one', async (t) => {
  const { front, vault, counts } = await twoNodes(t, FAILED['fails within'] as Reaction);
  await Promise.allSettled(Array.from({ length: 200 }, () => vault.send(MINT)));
  assert.equal(counts()[0], front.chosen.filter((node) => node === 0).length);
  assert.ok(front.chosen.length <= 2 * 32, `${front.chosen.length} connections`);
});

for (const [status, text] of [
  [403, 'permission denied'],
  [404, 'no such role'],
  [500, 'failed to find accessor entry'],
] as const) {
  test(`the answer "${text}" is not about the node, and keeps the connection`, async (t) => {
    const { front, vault } = await twoNodes(t, refusal(status, text));
    for (let sent = 0; sent < 2; sent += 1) await assert.rejects(vault.send(MINT));
    assert.deepEqual(front.chosen, [0]);
  });
}

test('the second look at a wrapping token that seems to be gone asks another node', async (t) => {
  const { vault } = await twoNodes(
    t,
    refusal(400, 'wrapping token is not valid or does not exist'),
  );
  const lookUp = () => lookupWrappingToken(vault, new Secret('hvs.wrapping'));
  assert.equal(await lookUp(), undefined);
  assert.equal((await lookUp())?.creationTtlSeconds, 60);
});

for (const request of [LOGIN, UNWRAP]) {
  test(`${request.path} is not repeated if Vault may have been sealed amid it`, async (t) => {
    const { vault, counts } = await twoNodes(t, SEALED);
    await assert.rejects(vault.send(request), { maybeDone: true });
    assert.deepEqual(counts(), [1, 0]);
  });
}

test('behind a proxy that balances each request, a login passes a node that is known to be sealed', async () => {
  let turn = 0;
  await using proxy = await answeringServer(() => (turn++ % 2 === 0 ? SEALED : SERVED));
  const vault = createVaultClient({ address: proxy.origin }, systemClock);
  await vault.send(MINT);
  await vault.send(LOGIN);
  await assert.rejects(vault.send(UNWRAP), { maybeDone: true });
});

test('while all nodes are sealed, only the first request is repeated', async () => {
  let reaction = SEALED;
  await using server = await answeringServer(() => reaction);
  const vault = createVaultClient({ address: server.origin }, systemClock);
  const attempts: number[] = [];
  for (reaction of [SEALED, SEALED, SEALED, SERVED, SEALED]) {
    const before = server.requests.length;
    await vault.send(MINT).catch(() => {});
    attempts.push(server.requests.length - before);
  }
  assert.deepEqual(attempts, [4, 1, 1, 1, 4]);
});

test("a command's request gets six attempts, without a failover inside each", async () => {
  await using server = await answeringServer(() => SEALED);
  const patiently = patience('Vault', systemClock, assert.fail);
  await assert.rejects(
    createVaultClient({ address: server.origin, patiently }, systemClock).send(MINT),
  );
  assert.equal(server.requests.length, 6);
});

for (const host of ['127.0.0.1', 'localhost']) {
  test(`at ${host}, a node that hangs in the handshake costs 2 s, and gets no byte of the request`, async () => {
    await using hanging = await tcpPeer(() => {});
    await using good = await answeringServer(() => SERVED, { https: true });
    await using front = await balancer([`https://127.0.0.1:${hanging.port}`, good.origin]);
    const clock = virtualClock();
    const options = {
      address: `https://${host}:${front.port}`,
      ca: good.ca,
      serverName: '127.0.0.1',
    };
    const answer = createVaultClient(options, clock).send(UNWRAP);
    await until('it has connected', () => hanging.opened() === 1);
    clock.advance(2_000);
    await until('the other node has the request', () => good.requests.length === 1);
    await answer;
  });
}

test('a server that is slow to connect gets at least half of the time for its last handshake', async () => {
  await using slow = await tcpPeer(() => {});
  const clock = virtualClock();
  const vault = createVaultClient({ address: `https://127.0.0.1:${slow.port}` }, clock);
  const failed = assert.rejects(vault.send(MINT), { maybeDone: false });
  for (const [index, wake] of [2_000, 4_000, 10_000].entries()) {
    await until('it has connected', () => slow.opened() === index + 1);
    assert.equal(clock.nextWake(), wake);
    clock.advance(wake - clock.now());
  }
  await failed;
  assert.equal(slow.opened(), 3);
});

for (const [headers, retryAfterMs] of [
  [{ 'retry-after': '7' }, 7_000],
  [
    { 'retry-after': 'Thu, 01 Jan 2026 00:00:09 GMT', date: 'Thu, 01 Jan 2026 00:00:00 GMT' },
    9_000,
  ],
  [{ 'retry-after': 'soon' }, 0],
  [{}, 0],
] as const) {
  test(`a rate limit with ${JSON.stringify(headers)} asks for a pause of ${retryAfterMs} ms`, async (t) => {
    const { vault } = await twoNodes(t, { status: 429, headers });
    await assert.rejects(vault.send(MINT), { kind: 'throttled', retryAfterMs });
  });
}

test('a node that is 300 ms away is not passed over for a sealed one', async (t) => {
  await using far = await answeringServer(() => SERVED);
  await using sealed = await answeringServer(() => SEALED);
  const address = await nameWithAddresses(t, [far.origin, sealed.origin]);
  setDefaultAutoSelectFamilyAttemptTimeout(250);
  // Loopback has no latency, so the process is kept from seeing its connection for that long.
  const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  const delay = (message: unknown) =>
    (message as { socket: Socket }).socket.on('connectionAttempt', (ip) => {
      if (ip !== '127.0.0.1') process.nextTick(stall);
    });
  subscribe('net.client.socket', delay);
  t.after(() => unsubscribe('net.client.socket', delay));
  await createVaultClient({ address }, virtualClock()).send(MINT);
  assert.equal(far.requests.length, 1);
});
