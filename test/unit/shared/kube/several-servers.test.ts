/** Several API servers behind one address, of which one is bad. */
import assert from 'node:assert/strict';
import { json as readJson } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { examineApiServer } from '../../../../src/cli/doctor/cluster/api-server.ts';
import { about } from '../../../../src/cli/doctor/finding.ts';
import { examineNodes } from '../../../../src/cli/doctor/probe.ts';
import { pause, systemClock } from '../../../../src/shared/base/clock.ts';
import { patience } from '../../../../src/shared/base/patience.ts';
import {
  createKubeClient,
  type KubeRequest,
  patientKubeClient,
} from '../../../../src/shared/kube/api/kube-client.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { answeringServer, json, type Reaction } from '../../../support/servers/answering-server.ts';
import { balancer, nameWithAddresses } from '../../../support/servers/balancer.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const REQUEST: KubeRequest = { name: 'ask', path: '/api/test', deadlineMs: 30_000 };
const WATCH: KubeRequest = { ...REQUEST, deadlineMs: undefined };
const SERVED = { gitVersion: 'v1.36.0' };

/** The first connection goes to the server that gives `reaction`. */
async function twoServers(t: TestContext, reaction: Reaction, { byDns = false } = {}) {
  const [bad, good] = [
    await answeringServer(() => reaction),
    await answeringServer(() => json(SERVED)),
  ];
  const front = await balancer([bad.origin, good.origin]);
  t.after(() => Promise.all([bad, good, front].map((one) => one[Symbol.asyncDispose]())));
  const server = new URL(
    byDns ? await nameWithAddresses(t, [bad.origin, good.origin]) : front.origin,
  );
  const access = { server, tls: {}, token: undefined, headers: {} };
  const credentials = { access: async () => access, refused: () => {} };
  return { bad, credentials, kube: createKubeClient(credentials, virtualClock()) };
}

const behind = (byDns: boolean) => (byDns ? 'under one name' : 'behind a load balancer');

const FAULTS: Record<string, Reaction> = {
  'has lost etcd': json({ message: 'etcdserver: request timed out' }, 500),
  'is shutting down': json({ message: 'apiserver is shutting down' }, 503),
  'is overloaded': json({ message: 'Too many requests' }, 429),
  'lacks a signing key': json({ message: 'Unauthorized' }, 401),
  'has not read its roles yet': json({ message: 'forbidden' }, 403),
  'is down behind a proxy': { status: 502, body: '<h1>Bad Gateway</h1>' },
  'resets the connection': (socket) => socket.destroy(),
};

for (const byDns of [false, true]) {
  for (const [what, reaction] of Object.entries(FAULTS)) {
    test(`${behind(byDns)}, a server that ${what} gets one request`, async (t) => {
      const { bad, kube } = await twoServers(t, reaction, { byDns });
      await assert.rejects(kube.json(REQUEST));
      for (let sent = 0; sent < 3; sent += 1) assert.deepEqual(await kube.json(REQUEST), SERVED);
      assert.equal(bad.requests.length, 1);
    });
  }
}

for (const status of [400, 404, 409, 410, 422]) {
  test(`an answer ${status} is not about the server, and keeps the connection`, async (t) => {
    const { bad, kube } = await twoServers(t, json({}, status));
    for (let sent = 0; sent < 2; sent += 1) await assert.rejects(kube.json(REQUEST));
    assert.deepEqual([bad.requests.length, bad.connections()], [2, 1]);
  });
}

const ACCEPTED = 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\none\r\n';

for (const byDns of [false, true]) {
  for (const [how, sent] of [
    ['stays open', ACCEPTED],
    ['has ended', `${ACCEPTED}0\r\n\r\n`],
  ] as const) {
    test(`${behind(byDns)}, a watch that ${how} after an error is continued at another server`, async (t) => {
      const { kube } = await twoServers(t, (socket) => socket.write(sent), { byDns });
      const giveUpAtFirstChunk = async () => {
        for await (const chunk of kube.stream(WATCH)) return String(chunk);
        return '';
      };
      assert.equal(await giveUpAtFirstChunk(), 'one');
      assert.equal(await giveUpAtFirstChunk(), JSON.stringify(SERVED));
    });
  }
}

test('a command gets its object, and its list, in spite of a bad server', async (t) => {
  const patient = async () => {
    const { kube } = await twoServers(t, json({}, 500));
    return patientKubeClient(kube, patience('the API server', systemClock, assert.fail));
  };
  assert.deepEqual(await (await patient()).json(REQUEST), SERVED);
  assert.deepEqual(await readJson((await patient()).stream(REQUEST)), SERVED);
});

test('the doctor warns of a bad API server, and goes on with another', async (t) => {
  const { credentials } = await twoServers(t, { status: 502 });
  const [first] = (await examineApiServer(credentials, systemClock)).map(inShort);
  assert.match(
    first ?? '',
    /^warning kubernetes\.api: one node .* works, but not another: .* HTTP 502/,
  );
});

for (const [hanging, result] of [
  [7, 'warning'],
  [8, 'failed'],
] as const) {
  test(`within two deadlines, the doctor's result is "${result}" if ${hanging} connections in a row hang`, async () => {
    const [clock, it] = [virtualClock(), about('kubernetes.api')];
    let made = 0;
    const examine = async () => {
      if (++made > hanging) return [it.ok('it answers')];
      await pause(clock, 10_000);
      return [it.failed('no answer', 'repair it')];
    };
    const findings = examineNodes(examine, clock, { searches: false });
    await clock.advanceAsync(20_000);
    assert.deepEqual([(await findings)[0]?.result, made], [result, 8]);
  });
}
