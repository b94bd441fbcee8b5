import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { test } from 'node:test';
import type { LocalProblem } from '../../../../src/pod/base/problems.ts';
import { fullName } from '../../../../src/pod/server/find-controllers.ts';
import { type Endpoint, NO_SERVER } from '../../../../src/pod/server/server.ts';
import { serveProbes } from '../../../../src/pod/sidecar/probes.ts';
import { createLog } from '../../../../src/shared/base/logger.ts';
import { FROM_LEADER_HEADER } from '../../../../src/shared/wire/expiry.ts';
import { initSettings } from '../../../support/init/parts.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

test("a Service's name gets the cluster's domain from the search list", () => {
  for (const [resolvConf, domain] of [
    ['nameserver 10.0.0.10\nsearch shop.svc.k8s.corp svc.k8s.corp k8s.corp svc.corp\n', 'k8s.corp'],
    ['search svc.svc.k8s.corp svc.k8s.corp\n', 'k8s.corp'],
    ['nameserver 10.0.0.10\n', 'cluster.local'],
  ] as const) {
    assert.equal(
      fullName('kv.home.svc', () => resolvConf),
      `kv.home.svc.${domain}`,
    );
  }
  assert.equal(fullName('kv.example.com', assert.fail), 'kv.example.com');
});

const [DIRECT, REVERSE] = [NO_SERVER.address.port, 40_000];
const MISSING: LocalProblem = { reason: 'missing', name: 'A', reportFrom: 0 };

function aSidecar() {
  const clock = virtualClock();
  const endpoints = new Map<string, Endpoint>();
  let isConnected = false;
  const problems: LocalProblem[] = [];
  const settings = initSettings({ KEEP_RENEWING: 'true' });
  const probes = serveProbes(
    { clock, settings, log: createLog('error', clock, () => {}), secrets: undefined },
    { ...NO_SERVER, serve: (path, endpoint) => endpoints.set(path, endpoint) },
    {
      stayConnectedFor(purpose) {
        isConnected = purpose !== undefined;
      },
    },
    { recordStart() {}, recordPassedProbe() {}, recordLivenessProbe() {} },
  );
  probes.setSidecar({ problems: () => problems, expiry: () => ({}) });
  const isConnectedAfter = async (path: string, localPort = DIRECT, headers = {}) => {
    const request = { method: 'GET', headers, socket: { localPort } } as IncomingMessage;
    await endpoints.get(path)?.(request, Buffer.alloc(0));
    return isConnected;
  };
  const aroundPoll = async (localPort: number) => [
    await isConnectedAfter('/readyz'),
    await isConnectedAfter('/expiry', localPort, { [FROM_LEADER_HEADER]: 'true' }),
  ];
  return { clock, probes, problems, isConnectedAfter, aroundPoll };
}

test('a sidecar that needs a new token stays connected until the leader polls it, even without a problem', async () => {
  const { probes, aroundPoll } = aSidecar();
  await aroundPoll(REVERSE);
  const polled = probes.nextPollByFitLeader();
  assert.deepEqual(await aroundPoll(REVERSE), [true, false]);
  await polled;
});

for (const [way, localPort, staysConnected] of [
  ['directly', DIRECT, false],
  ['in reverse', REVERSE, true],
] as const) {
  test(`a sidecar that is polled ${way} connects only while the leader may have something to hear`, async () => {
    const { problems, aroundPoll } = aSidecar();
    assert.deepEqual(await aroundPoll(localPort), [true, false]);
    assert.deepEqual(await aroundPoll(localPort), [false, false]);
    problems.push(MISSING);
    assert.deepEqual(await aroundPoll(localPort), [true, staysConnected]);
    problems.pop();
    assert.deepEqual(await aroundPoll(localPort), [true, staysConnected]);
    assert.deepEqual(await aroundPoll(localPort), [staysConnected, false]);
  });
}

test('the leader hears of a problem and of its end, although the doctor has asked first', async () => {
  const { problems, isConnectedAfter, aroundPoll } = aSidecar();
  problems.push(MISSING);
  assert.ok(await isConnectedAfter('/expiry'));
  await aroundPoll(REVERSE);
  problems.pop();
  assert.ok(await isConnectedAfter('/expiry'));
});

test('a sidecar with a problem connects when the direct polls stop', async () => {
  const { clock, problems, aroundPoll } = aSidecar();
  problems.push(MISSING);
  await aroundPoll(DIRECT);
  await clock.advanceAsync(60_000);
  assert.deepEqual(await aroundPoll(DIRECT), [false, false]);
  await clock.advanceAsync(600_000);
  assert.deepEqual(await aroundPoll(DIRECT), [true, false]);
});
