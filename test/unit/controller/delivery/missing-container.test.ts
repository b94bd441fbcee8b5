import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkEligibility,
  ineligibleWithoutContainer,
} from '../../../../src/controller/delivery/eligibility.ts';
import { withCause } from '../../../../src/controller/delivery/missing-container.ts';
import { groupPods } from '../../../../src/controller/status/collect/groups.ts';
import { pause } from '../../../../src/shared/base/clock.ts';
import type { KubeClient, KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { type KubeError, RetryableKubeError } from '../../../../src/shared/kube/api/kube-error.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import { PolicyProbe, type PolicyState } from '../../../../src/shared/kube/policy-probe.ts';
import type { MissingCause } from '../../../../src/shared/wire/problems/starting/missing-container.ts';
import { explain, ownerOf } from '../../../../src/shared/wire/problems/starting-pods.ts';
import { Rig } from '../../../support/delivery/rig.ts';
import { listWaiting } from '../../../support/delivery/waiting.ts';
import { DB, keyRef, mounting } from '../../../support/inject/references.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { adviceFor, messageFor } from '../../../support/messages.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const OURS = 'pod.boostport.com/vault-';
const AGENT = 'vault.hashicorp.com/agent-inject';
const ENV = { [`${OURS}env`]: 'KEY = secret/apps/shop/api#key' };
const OWN_LOGIN = {
  initContainers: [{ name: 'login', env: [{ name: 'VAULT_ROLE', value: 'web' }] }],
};

/** Why a running pod is reported as one without our container. Undefined if it is not. */
function lackOf(annotations: object, { spec = {}, metadata = {}, phase = 'Running' } = {}) {
  const names = { uid: 'u', namespace: 'shop', name: 'web', annotations, ...metadata };
  const facts = decodePod(asPod({ metadata: names, spec, status: { phase } }));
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

const withEnv = (...env: object[]) => ({ containers: [{ name: 'app', env }] });
const NAMES_DB = withEnv(keyRef('A', 'a'));

function podOf(spec: object, annotations = {}, metadata = {}) {
  const facts = decodePod(
    asPod({
      metadata: { uid: 'u', namespace: 'shop', name: 'web', annotations, ...metadata },
      spec,
    }),
  );
  assert.ok(facts);
  return facts;
}

async function explained(state: PolicyState, ...pod: Parameters<typeof podOf>): Promise<string> {
  const facts = podOf(...pod);
  assert.ok(facts.unserved);
  const policy = { stateFor: async () => state };
  const lack = await withCause(ineligibleWithoutContainer(facts, facts.unserved), facts, policy);
  const { message, remedy } = explain(lack);
  return `${message}: ${String(remedy)}`;
}

test('a virtual Secret is found wherever the kubelet would read it, also in a pod that runs', () => {
  for (const spec of [
    NAMES_DB,
    withEnv(keyRef('A', 'a', { optional: true })),
    { initContainers: [{ name: 'migrate', envFrom: [{ secretRef: { name: DB } }] }] },
    mounting({ secret: { secretName: DB } }),
    mounting({ projected: { sources: [{ configMap: {} }, { secret: { name: DB } }] } }),
  ]) {
    assert.equal(lackOf({}, { spec }), 'no-init-container-annotation');
    assert.deepEqual(podOf(spec).unserved?.reference, { secret: DB, kind: 'from-vault' });
  }
});

test('any other Secret counts only if a line of vault-as-secret defines it', () => {
  const spec = withEnv(keyRef('A', 'a', { name: 'db' }));
  const referenceOf = (lines: string) =>
    podOf(spec, { [`${OURS}as-secret`]: lines }).unserved?.reference;
  for (const lines of ['db/ = kv/db', 'mail/ = kv/mail\n  db/a = kv/db#a']) {
    assert.deepEqual(referenceOf(lines), { secret: 'db', kind: 'defined' });
  }
  for (const lines of ['', '# db/ = kv/db', 'mail/ = db/mail', 'db2/ = kv/db']) {
    assert.equal(referenceOf(lines), undefined);
  }
  assert.equal(
    podOf({ volumes: [{ name: 'unmounted', secret: { secretName: DB } }] }).unserved,
    undefined,
  );
});

test('a pod that has our container is served, whichever reference is left in it', () => {
  const annotations = { [`${OURS}init-container`]: 'login' };
  assert.equal(podOf({ ...NAMES_DB, ...OWN_LOGIN }, annotations).unserved, undefined);
});

test('what is kept about the references does not grow with their number or length', () => {
  const name = `${DB}${'a'.repeat(10_000)}`;
  const env = Array.from({ length: 1_000 }, (_, at) => keyRef('A', 'a', { name: name + at }));
  assert.ok(JSON.stringify(podOf(withEnv(...env)).unserved).length < 400);
});

test('the advice for a reference names the Secret, and fits the pod', async () => {
  const managedFields = [{ fieldsV1: { 'f:spec': {} } }];
  const many = (length: number) => withEnv(...Array.from({ length }, () => keyRef('A', 'a')));
  const cases: [Promise<string>, RegExp][] = [
    [
      explained('serves', NAMES_DB, {}, { managedFields }),
      messageFor('VaultSecretFailed', 'serves'),
    ],
    [
      explained('serves', NAMES_DB, { [`${OURS}as-secret`]: `${DB}/ = kv/db` }, { managedFields }),
      messageFor('VaultSecretFailed', 'annotated-late'),
    ],
    [
      explained('serves', NAMES_DB, { [AGENT]: 'true' }),
      messageFor('VaultSecretFailed', 'agent-annotations'),
    ],
    [explained('serves', NAMES_DB, { [`${OURS}init-container`]: 'gone' }), /"gone"/],
    [explained('serves', many(20_000)), messageFor('VaultSecretFailed', 'serves')],
    [explained('serves', many(20_001)), messageFor('VaultSecretFailed', 'too-large')],
    [explained('serves', many(20_001), ENV), messageFor('VaultSecretFailed', 'serves')],
    [explained('unsupported', NAMES_DB), adviceFor('VaultSecretFailed', 'unsupported, reference')],
  ];
  for (const [text, advice] of cases) {
    assert.match(await text, /from-vault\.db\b/);
    assert.match(await text, advice);
  }
});

test('the status has one group for a cause, however many Secrets the pods name', () => {
  const pods = ['db', 'mail'].map((name) => {
    const facts = podOf(withEnv(keyRef('A', 'a', { name: `from-vault.${name}` })));
    assert.ok(facts.unserved);
    return { ...ineligibleWithoutContainer(facts, facts.unserved), facts, sinceMs: 0 };
  });
  const [group] = groupPods(listWaiting(pods, virtualClock())).groups;
  assert.equal(group?.count, 2);
  assert.doesNotMatch(group.message, /from-vault\.(db|mail)/);
});

/** A cluster whose policy answers from `effectiveAt` on. */
function probeOf({
  isInstalled = true,
  effectiveAt = Infinity,
  kinds = ['mutatingadmissionpolicies'],
  latencyMs = 0,
}) {
  const clock = virtualClock();
  const dryRuns: KubeRequest[] = [];
  const start = clock.now();
  const json = async (request: KubeRequest) => {
    if (request.method !== 'POST') return { resources: kinds.map((name) => ({ name })) };
    dryRuns.push(request);
    await pause(clock, latencyMs);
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

test('on a slow API server, pods that ask together still share one dry run for each namespace', async () => {
  const { ask, dryRuns } = probeOf({ effectiveAt: 0, latencyMs: 6_000 });
  await ask('a', 'b', 'c', 'a', 'b', 'c');
  assert.equal(dryRuns.length, 3);
});

test('the warning of a missed pod follows the policy and healing, is repeated, and ends with the pod', async () => {
  let state: PolicyState | KubeError = 'not-in-effect';
  let healing: string | undefined;
  const rig = new Rig({
    policy: { stateFor: async () => state },
    remedies: { get: () => healing },
  });
  const newWarnings = async (ms: number) => {
    await rig.advance(ms);
    return rig.reported
      .splice(0)
      .flatMap((one) =>
        one.kind === 'ineligible' ? [[one.cause, one.healing, one.isUpdate]] : [],
      );
  };
  await rig.leads();
  await rig.watchSays({ kind: 'pod', facts: podOf({}, ENV) });
  assert.deepEqual(await newWarnings(600_000), [['not-in-effect', undefined, undefined]]);
  state = new RetryableKubeError('unreachable', '', 'timed out');
  assert.deepEqual(await newWarnings(60_000), []);
  state = 'serves';
  assert.deepEqual(await newWarnings(30_000), [['serves', undefined, true]]);
  healing = 'wait';
  assert.deepEqual(await newWarnings(30_000), [['serves', 'wait', true]]);
  assert.deepEqual(await newWarnings(1_800_000), [['serves', 'wait', true]]);
  await rig.watchSays({ kind: 'gone', uid: podOf({}, ENV).uid });
  assert.deepEqual([await newWarnings(3_600_000), rig.clock.pending()], [[], 0]);
});

test("the policy's Vault address is reported if it differs from a known one of the controller's own release", async () => {
  const compare = (own: string | undefined, answer: object) =>
    new PolicyProbe({
      client: { json: async () => answer } as unknown as KubeClient,
      clock: virtualClock(),
      variables: { KUBERNETES_VAULT_INJECTED_ADDR: own },
      settings: { kubernetes: { serviceNamespace: 'kubernetes-vault' } },
    }).findOtherAddress('shop');
  const injecting = (host: string) => ({ message: 'served', source: { component: 'init', host } });
  assert.equal(await compare('https://vault', injecting('https://a:b@valut')), 'https://valut');
  assert.equal(await compare('https://vault', injecting('https://vault')), false);
  assert.equal(await compare(undefined, injecting('https://valut')), false);
  assert.equal(await compare('https://vault', {}), false, 'a missing policy has a rule of its own');
});

test('a missed pod goes to the platform team only if the installed policy is not in effect', () => {
  const ownerWith = (cause: PolicyState & MissingCause) =>
    ownerOf({ reason: 'no-init-container-annotation', detail: '', cause }, {});
  assert.deepEqual(
    [ownerWith('not-in-effect'), ownerWith('namespace-excluded')],
    ['platform', 'app'],
  );
});
