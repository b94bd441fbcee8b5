import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { test } from 'node:test';
import type { LocalProblem } from '../../../../src/pod/problems.ts';
import { fullName } from '../../../../src/pod/server/find-controllers.ts';
import { serveProbes } from '../../../../src/pod/server/probes.ts';
import { type Endpoint, NO_SERVER } from '../../../../src/pod/server/server.ts';
import { createLog } from '../../../../src/shared/base/logger.ts';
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

for (const [way, localPort, staysConnected] of [
  ['directly', 0, false],
  ['in reverse', 40_000, true],
] as const) {
  test(`a sidecar that is polled ${way} connects only while the leader may have something to hear`, async () => {
    const clock = virtualClock();
    const endpoints = new Map<string, Endpoint>();
    let isConnected = false;
    let problems: LocalProblem[] = [];
    const settings = initSettings({ KEEP_RENEWING: 'true' });
    serveProbes(
      { clock, settings, log: createLog('error', clock, () => {}), secrets: undefined },
      { ...NO_SERVER, serve: (path, endpoint) => endpoints.set(path, endpoint) },
      {
        stayConnectedFor(purpose) {
          isConnected = purpose !== undefined;
        },
      },
    ).setSidecar({ problems: () => problems, expiry: () => ({}) });
    const after = async (path: string) => {
      const request = { method: 'GET', headers: {}, socket: { localPort } } as IncomingMessage;
      await endpoints.get(path)?.(request, Buffer.alloc(0));
      return isConnected;
    };
    const aroundPoll = async () => [await after('/readyz'), await after('/expiry')];
    assert.deepEqual(await aroundPoll(), [true, false]);
    assert.deepEqual(await aroundPoll(), [false, false]);
    problems = [{ reason: 'missing', name: 'A', reportFrom: 0 }];
    assert.deepEqual(await aroundPoll(), [true, staysConnected]);
    problems = [];
    assert.deepEqual(await aroundPoll(), [true, false]);
  });
}
