import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkEligibility } from '../../../src/delivery/eligibility.ts';
import type { KubeClient, KubeRequest } from '../../../src/kube/api/kube-client.ts';
import { decodePod } from '../../../src/kube/pod-facts.ts';
import { PolicyProbe } from '../../../src/kube/policy-probe.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const OURS = 'pod.boostport.com/vault-';
const AGENT = 'vault.hashicorp.com/agent-inject';
const ENV = { [`${OURS}env`]: 'KEY = secret/apps/shop/api#key' };
const OWN_LOGIN = {
  initContainers: [{ name: 'login', env: [{ name: 'VAULT_ROLE', value: 'web' }] }],
};

/** Why a running pod is reported as one without our container. Undefined if it is not. */
function lackOf(annotations: object, { spec = {}, metadata = {}, phase = 'Running' } = {}) {
  const names = { uid: 'u', namespace: 'shop', name: 'web', annotations, ...metadata };
  const facts = decodePod({ metadata: names, spec, status: { phase } });
  assert.ok(facts);
  const result = checkEligibility(facts, { authorization: [], allowLoopback: false });
  return result.kind === 'ineligible' && result.lacksContainer ? result.reason : undefined;
}

test('each annotation that asks for something is enough, while the pod is pending and when it runs', () => {
  for (const name of ['approle', 'role', 'env', 'secrets', 'templates']) {
    for (const phase of ['Pending', 'Running', 'Unknown']) {
      assert.equal(lackOf({ [OURS + name]: 'web' }, { phase }), 'no-init-container-annotation');
    }
  }
});

test('the reason is as exact as the pod allows', () => {
  const managedFields = [{ fieldsV1: { 'f:spec': {} } }];
  assert.equal(lackOf(ENV, { metadata: { managedFields } }), 'annotated-late');
  assert.equal(lackOf({ ...ENV, [`${OURS}init-container`]: 'gone' }), 'init-container-absent');
  assert.equal(lackOf({ ...ENV, 'kubernetes.io/config.mirror': 'a' }), 'mirror-pod');
  assert.equal(lackOf({ [AGENT]: 'true' }), 'agent-not-injected');
});

test('an init container that logs in by itself serves a role, but not a list of secrets', () => {
  assert.equal(lackOf({ [`${OURS}role`]: 'web' }, { spec: OWN_LOGIN }), undefined);
  assert.equal(lackOf(ENV, { spec: OWN_LOGIN }), 'no-init-container-annotation');
  const injected = { initContainers: [{ name: 'ours', env: [{ name: 'ANNOTATIONS_PATH' }] }] };
  assert.equal(lackOf(ENV, { spec: injected }), undefined);
});

test('a pod that asks for nothing, has ended, or belongs to an injector is not reported', () => {
  assert.equal(lackOf({ [`${OURS}env`]: ' \n', [`${OURS}renew`]: 'true' }), undefined);
  assert.equal(lackOf(ENV, { phase: 'Succeeded' }), undefined);
  assert.equal(lackOf(ENV, { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }), undefined);
  assert.equal(lackOf({ [AGENT]: 'false' }), undefined);
  assert.equal(lackOf({ [AGENT]: 'true', [`${OURS}agent-annotations`]: 'disabled' }), undefined);
  for (const spec of [
    { initContainers: [{ name: 'vault-agent-init' }] },
    { initContainers: [{ name: 'openbao-agent-init' }] },
    { containers: [{ name: 'app' }, { name: 'vault-agent' }] },
  ]) {
    assert.equal(lackOf({ [AGENT]: 'true' }, { spec }), undefined);
  }
});

test("the injector's status in a manifest does not hide a pod that has no agent", () => {
  const spec = { containers: [{ name: 'app' }] };
  for (const status of ['update', 'injected']) {
    const annotations = { [AGENT]: 'true', [`${AGENT}-status`]: status };
    assert.equal(lackOf(annotations, { spec }), 'agent-not-injected');
  }
});

/** A cluster whose policy answers from `effectiveAt` on. */
function probeOf({
  isInstalled = true,
  effectiveAt = Infinity,
  kinds = ['mutatingadmissionpolicies'],
}) {
  const clock = virtualClock();
  const dryRuns: KubeRequest[] = [];
  const start = clock.now();
  const json = async (request: KubeRequest) => {
    if (request.method !== 'POST') return { resources: kinds.map((name) => ({ name })) };
    dryRuns.push(request);
    return clock.now() - start >= effectiveAt ? { message: 'served' } : {};
  };
  const probe = new PolicyProbe({
    client: { json } as KubeClient,
    clock,
    variables: isInstalled ? { KUBERNETES_VAULT_INJECTION: 'true' } : {},
    settings: { kubernetes: { serviceNamespace: 'kubernetes-vault' } },
  });
  const ask = async (...namespaces: string[]) => {
    const states = namespaces.map((one) => probe.stateFor(one, [`${OURS}env`]));
    await clock.advanceAsync(60_000);
    return await Promise.all(states);
  };
  return { ask, dryRuns };
}

test('a policy that the API server is still loading is waited for, but not for ever', async () => {
  assert.deepEqual(await probeOf({ effectiveAt: 5_000 }).ask('shop'), ['serves']);
  assert.deepEqual(await probeOf({}).ask('shop'), ['not-in-effect']);
});

test('a cluster without the kind of policy is distinguished from one where the policy is not installed', async () => {
  const old = probeOf({ isInstalled: false, kinds: ['validatingadmissionpolicies'] });
  assert.deepEqual(await old.ask('shop'), ['unsupported']);
  assert.deepEqual(await probeOf({ isInstalled: false }).ask('shop'), ['not-installed']);
});

test('the pods of a namespace share one dry run, and a later pod gets a new answer', async () => {
  const { ask, dryRuns } = probeOf({ isInstalled: false, effectiveAt: 30_000 });
  const states = await ask(...Array.from({ length: 500 }, () => 'shop'));
  assert.deepEqual([...new Set(states), dryRuns.length], ['not-installed', 1]);
  assert.deepEqual(await ask('shop'), ['serves']);
});
