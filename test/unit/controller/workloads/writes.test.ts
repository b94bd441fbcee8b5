/** Where and when the leader may write to a tenant's objects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listRecords } from '../../../../src/controller/workloads/act/records-api.ts';
import { getWorkload } from '../../../../src/controller/workloads/observe/workloads-api.ts';
import type { KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { encodeExpiry } from '../../../../src/shared/wire/revision-record.ts';
import { API, aRunningWorkload } from '../../../support/rollouts/rollout-world.ts';

const { signal } = new AbortController();

test('a workload that is paused just before its patch is not patched', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  const { send } = kv.client;
  kv.client.send = (request) => {
    // The leader asks this only when a rollout is due.
    if (request.path === 'auth/token/lookup-self')
      web.spec = { ...web.spec, spec: { paused: true } };
    return send(request);
  };
  kv.put(API);
  await advanceSeconds(30);
  assert.deepEqual([world.patches, world.conditions()], [[], ['outdated paused']]);
});

test("a leader whose term ends during a request does not overwrite its successor's record", async () => {
  const { world, web, advanceSeconds } = await aRunningWorkload({}, 5);
  world.intercept = ({ name }) => {
    if (name !== 'get a Deployment') return;
    world.expireTerm();
    world.records.set('shop', 'of the next leader');
  };
  web.deploy('next');
  await advanceSeconds(30);
  assert.equal(world.records.get('shop'), 'of the next leader');
});

for (const [what, hasGuard, isTermOver] of [
  ['without the guard', false, false],
  ['after the end of its term', true, true],
] as const) {
  test(`the leader claims no annotation of kubectl ${what}`, async () => {
    const { world, web, advanceSeconds } = await aRunningWorkload({}, 5);
    [web.isSyncedByFlux, world.hasGuard] = [true, hasGuard];
    world.intercept = ({ query }) => isTermOver && query?.['dryRun'] && world.expireTerm();
    web.restart();
    await advanceSeconds(30);
    assert.ok(world.requests.includes('patch a Deployment'), 'the dry run');
    assert.equal(web.ofKubectl.size, 1);
  });
}

test("the record of a namespace that another installation watches is not taken for this one's", async () => {
  const items = ['shop', 'bank'].map((namespace) => ({
    metadata: { namespace },
    data: { revisions: encodeExpiry(60_000) },
  }));
  const kube = {
    json: () => assert.fail(),
    async *stream() {
      yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
    },
  };
  const records = await listRecords(
    { kube, watch: { kind: 'matching', regex: /^shop$/ } },
    0,
    signal,
  );
  assert.deepEqual([...records.keys()], ['shop']);
});

for (const name of ['../../bank/deployments/web', '..']) {
  test(`the owner "${name}" of a tenant's pod leads only to a Deployment of its namespace`, async () => {
    let reached = '';
    const json = ({ path }: KubeRequest) => {
      reached = new URL(path, 'https://api.test').pathname;
      return Promise.reject(new Error('not found'));
    };
    const owner = { namespace: 'shop', kind: 'Deployment', name };
    await assert.rejects(getWorkload({ json }, owner, signal), /not found/);
    assert.match(reached, /^\/apis\/apps\/v1\/namespaces\/shop\/deployments\/[^/]+$/);
  });
}
