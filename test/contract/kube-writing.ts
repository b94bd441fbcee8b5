import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  conflictOn,
  expectStatus,
  initStatus,
  type KubeFixture,
  MERGE,
  names,
  pod,
  STRATEGIC,
} from './kube-fixture.ts';

/** Creating, changing and deleting, and what is refused. */
export function writing(on: KubeFixture): void {
  test('the statuses 404, 409 and 400 name their object', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'a');
    const missing = await on.ask('GET', `${pods}/nope`);
    expectStatus(missing, 404, 'NotFound', 'pods "nope" not found');
    assert.deepEqual(missing.json.details, { name: 'nope', kind: 'pods' });
    const again = await on.ask('POST', pods, pod('a'));
    expectStatus(again, 409, 'AlreadyExists', 'pods "a" already exists');
    const nowhere = await on.ask('POST', '/api/v1/namespaces/nowhere/pods', pod('a'));
    expectStatus(nowhere, 404, 'NotFound', 'namespaces "nowhere" not found');
    const astray = await on.ask('POST', pods, pod('b', { namespace: 'default' }));
    expectStatus(astray, 400, 'BadRequest');
  });

  test('a new pod is Pending, whatever its creator writes, and gets the server’s defaults', async () => {
    const pods = await on.freshPods();
    const made = (await on.ask('POST', pods, { ...pod('a'), status: { phase: 'Running' } })).json;
    assert.equal(made.status.phase, 'Pending');
    assert.match(made.metadata.uid, /^[0-9a-f-]{36}$/);
    assert.match(made.metadata.creationTimestamp, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
  });

  test('a kubelet replaces a pod’s status and nothing else, and only a kubelet can', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'a');
    const write = (fields: object) => {
      const status = { $patch: 'replace', phase: 'Pending', ...fields };
      return on.ask('PATCH', `${pods}/a/status`, { status, spec: { nodeName: 'x' } }, STRATEGIC);
    };
    assert.equal((await write({ message: 'first' })).json.status.message, 'first');
    const running = { running: { startedAt: '2026-01-01T00:00:00Z' } };
    const { spec, status } = (await write({ initContainerStatuses: [initStatus(running)] })).json;
    assert.deepEqual([spec.nodeName, status.message], [undefined, undefined]);
    assert.deepEqual(status.initContainerStatuses[0].state, running);
    const patch = { metadata: { annotations: { a: 'b' } }, status: { phase: 'Failed' } };
    const main = await on.ask('PATCH', `${pods}/a`, patch, MERGE);
    assert.deepEqual(
      [main.json.metadata.annotations, main.json.status.phase],
      [{ a: 'b' }, 'Pending'],
    );
  });

  test('a write that changes nothing creates no new version', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'a');
    const first = await on.setPhase(pods, 'a', 'Running');
    const second = await on.setPhase(pods, 'a', 'Running');
    assert.equal(second.json.metadata.resourceVersion, first.json.metadata.resourceVersion);
  });

  test('a patch with an old version is a conflict', async () => {
    const pods = await on.freshPods();
    const { metadata } = await on.create(pods, 'a');
    await on.setPhase(pods, 'a', 'Running');
    const stale = {
      metadata: { resourceVersion: metadata.resourceVersion, labels: { x: 'y' } },
    };
    const refused = await on.ask('PATCH', `${pods}/a`, stale, MERGE);
    expectStatus(refused, 409, 'Conflict', conflictOn('pods "a"'));
  });

  test('a pod on a node is asked to end, and a pod without a node or a grace period is gone at once', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'free');
    await on.create(pods, 'bound', { nodeName: 'node-1' });
    assert.equal((await on.ask('DELETE', `${pods}/free`)).status, 200);
    expectStatus(await on.ask('GET', `${pods}/free`), 404, 'NotFound');
    const ending = await on.ask('DELETE', `${pods}/bound`);
    assert.equal(ending.json.metadata.deletionGracePeriodSeconds, 30);
    assert.match(ending.json.metadata.deletionTimestamp, /Z$/);
    assert.equal((await on.ask('GET', `${pods}/bound`)).status, 200);
    assert.equal((await on.ask('DELETE', `${pods}/bound?gracePeriodSeconds=0`)).status, 200);
    expectStatus(await on.ask('GET', `${pods}/bound`), 404, 'NotFound');
  });

  test('Events can be created and patched, and Endpoints can be created', async () => {
    const events = '/api/v1/namespaces/default/events';
    const involvedObject = { kind: 'Pod', namespace: 'default', name: 'a', uid: 'u' };
    const event = {
      metadata: { name: 'a.1' },
      involvedObject,
      reason: 'R',
      type: 'Normal',
      count: 1,
    };
    assert.equal((await on.ask('POST', events, event)).status, 201);
    const counted = await on.ask('PATCH', `${events}/a.1`, { count: 2 }, MERGE);
    assert.equal(counted.json.count, 2);
    const found = await on.ask('GET', `${events}?fieldSelector=involvedObject.name=a,reason=R`);
    assert.deepEqual(names(found.json), ['a.1']);

    const port = { name: 'peer', port: 1, protocol: 'TCP' };
    const addresses = [{ ip: '192.0.2.1' }];
    const endpoints = { metadata: { name: 'svc' }, subsets: [{ addresses, ports: [port] }] };
    const posted = await on.ask('POST', '/api/v1/namespaces/default/endpoints', endpoints);
    assert.equal(posted.status, 201, posted.text);
  });
}
