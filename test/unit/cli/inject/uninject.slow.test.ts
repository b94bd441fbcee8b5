/** A manifest that was injected before is brought up to date. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import {
  APP,
  agentPod,
  ENV,
  ourPod,
  RESTART,
  SERVED,
  withApp,
  workload,
} from '../../../support/inject/pods.ts';

const roleIds = ['web', 'other'].map((approle) => ({ approle, namespaces: '', roleId: approle }));
const policy = policyWith({ roleIds });
const OURS = 'pod.boostport.com/vault-';
const AGENT = 'vault.hashicorp.com/';
const { largest: _, ...PODS } = SERVED;
const PROBED = ourPod(
  RESTART,
  withApp({
    ports: [{ name: 'web', containerPort: 8080 }],
    livenessProbe: { httpGet: { path: '/$up', port: 8080 }, failureThreshold: 5 },
  }),
);

type Change = (pod: KubeObject) => unknown;

/** Sets annotations, or removes those that are undefined. */
function annotate(prefix: string, texts: Record<string, string | undefined>): Change {
  return ({ metadata }) => {
    for (const [name, text] of Object.entries(texts)) metadata.annotations[prefix + name] = text;
  };
}

const app = (pod: KubeObject): KubeObject => pod.spec.containers[0];

async function injectedAndChanged(pod: KubeObject, change: Change): Promise<KubeObject> {
  const once = await injected(policy, pod);
  change(once);
  return once;
}

/** The change has the same effect on an injected manifest as on the original. */
async function assertCommutes(pod: KubeObject, change: Change): Promise<void> {
  const original = structuredClone(pod);
  change(original);
  const updated = await injected(policy, await injectedAndChanged(pod, change));
  assert.deepEqual(updated, await injected(policy, original));
}

test('a second run changes no byte, even without --agent-annotations', async () => {
  for (const pod of Object.values(PODS)) {
    const manifest = stringify(workload('Deployment', pod));
    const once = await inject(policy, manifest, { agentAnnotations: true });
    assert.match(once.stdout, /vault-init-container/);
    assert.deepEqual(await inject(policy, once.stdout), once);
  }
});

test('newer settings replace the older ones', async () => {
  const older = policyWith({
    roleIds,
    image: 'init:old',
    caConfigMap: 'ca',
    env: { VAULT_ADDR: 'x' },
  });
  for (const pod of Object.values(PODS)) {
    assert.deepEqual(
      await injected(policy, await injected(older, pod)),
      await injected(policy, pod),
    );
  }
});

test('variables, files and containers come and go with the annotations', async () => {
  await assertCommutes(SERVED.variables, annotate(OURS, { env: `NEW = a/b#c\n${ENV}` }));
  await assertCommutes(SERVED.variables, annotate(OURS, { env: undefined, approle: 'other' }));
  await assertCommutes(SERVED.chosen, annotate(OURS, { containers: 'a', secrets: 'f = a/b' }));
  await assertCommutes(
    SERVED.agent,
    annotate(AGENT, { 'secret-volume-path': '/x', role: 'other' }),
  );
});

test('a pod that no longer asks for anything loses all that was added', async () => {
  const none = { approle: undefined, env: undefined, 'on-change': undefined };
  for (const pod of [SERVED.token, SERVED.variables, PROBED, ourPod(RESTART)]) {
    await assertCommutes(pod, annotate(OURS, none));
  }
  await assertCommutes(SERVED.agent, annotate(AGENT, { 'agent-inject': 'false' }));
});

test('a container that the injector leaves out keeps its own mount of vault-secrets', async () => {
  const volumeMounts = [{ name: 'vault-secrets', mountPath: '/vault/secrets' }];
  const pod = agentPod({ 'agent-inject-containers': 'app' });
  pod.spec.containers = [app(pod), { name: 'logs', image: 'logs', volumeMounts }];
  await assertCommutes(pod, () => {});
});

test('a container that the injector no longer serves loses the mount', async () => {
  const pod = agentPod();
  pod.spec.containers = [app(pod), { name: 'logs', image: 'logs' }];
  await assertCommutes(pod, annotate(AGENT, { 'agent-inject-containers': 'app' }));
});

test('an app of the injector can move on to our annotations', async () => {
  await assertCommutes(agentPod(), annotate(OURS, { approle: 'web', env: ENV }));
});

test('with vault-on-change, the probe follows the annotations and its author', async () => {
  const probe = (fields: object) => (pod: KubeObject) =>
    Object.assign(app(pod).livenessProbe, fields);
  const tcp = ourPod(
    RESTART,
    withApp({ livenessProbe: { tcpSocket: { port: 9 }, failureThreshold: 3 } }),
  );
  for (const pod of [PROBED, tcp, ourPod(RESTART)]) {
    await assertCommutes(pod, annotate(OURS, { 'init-port': '50123' }));
    await assertCommutes(pod, annotate(OURS, { 'on-change': undefined }));
    await assertCommutes(pod, (one) => Object.assign(app(one), { name: 'renamed' }));
    await assertCommutes(pod, (one) => Reflect.deleteProperty(app(one), 'livenessProbe'));
  }
  await assertCommutes(
    PROBED,
    probe({ periodSeconds: 1, initialDelaySeconds: 30, timeoutSeconds: 7 }),
  );
  await assertCommutes(
    PROBED,
    probe({ httpGet: { path: '/new', port: 'web' }, timeoutSeconds: 2 }),
  );
  await assertCommutes(
    PROBED,
    probe({ httpGet: undefined, tcpSocket: { port: 8080 }, timeoutSeconds: 2 }),
  );
  const slowed = await injectedAndChanged(ourPod(RESTART), probe({ timeoutSeconds: 19 }));
  assert.equal(app(await injected(policy, slowed)).livenessProbe.timeoutSeconds, 19);
  // A manifest that 1.0.0 has injected has this timeout.
  const stored = await injectedAndChanged(tcp, probe({ timeoutSeconds: 2 }));
  assert.deepEqual(await injected(policy, stored), await injected(policy, tcp));
});

test('a probe that cannot be followed is named', async () => {
  const cases: [Change, number, RegExp][] = [
    [(pod) => Object.assign(app(pod).livenessProbe.httpGet, { path: '/new' }), 2, /partly changed/],
    [(pod) => Object.assign(app(pod).livenessProbe.httpGet, { port: 81 }), 2, /partly changed/],
    [(pod) => Object.assign(app(pod).ports[0], { containerPort: 81 }), 0, /goes to port 8080/],
  ];
  for (const [change, expectedCode, message] of cases) {
    const { code, stderr } = await inject(policy, await injectedAndChanged(PROBED, change));
    assert.equal(code, expectedCode);
    assert.match(stderr, message);
  }
});

test('what other releases add is recognized by its connection to our container', async () => {
  const later = await injectedAndChanged(SERVED.once, ({ spec }) => {
    const [ours] = spec.initContainers;
    ours.volumeMounts.push({ name: 'kubernetes-vault-later', mountPath: '/later' });
    spec.volumes.push({ name: 'kubernetes-vault-later', emptyDir: {} });
    spec.initContainers.push({ ...ours, name: 'kubernetes-vault-later' });
    spec.containers[0].env.unshift({ name: 'DB_PASSWORD', value: '' });
  });
  assert.deepEqual(await injected(policy, later), await injected(policy, SERVED.once));
});

test('a variable that our container loses is named, unless the policy has merely no use for it', async () => {
  const older = await injected(
    policyWith({ roleIds, env: { VAULT_ADDR: 'x', OWN: 'y' } }),
    SERVED.token,
  );
  const { stdout, stderr } = await inject(policy, older);
  assert.doesNotMatch(stdout, /OWN/);
  assert.match(stderr, /^warning: Pod shop\/web: our init container is replaced, and loses OWN: /);
});

test("the author's own volumes, mounts, variables and init containers stay", async () => {
  const fileKeyRef = { volumeName: 'kubernetes-vault', path: '.vault-env', key: 'DB_PASSWORD' };
  const pod = ourPod(
    { env: ENV },
    {
      initContainers: [{ ...APP, name: 'kubernetes-vault-check' }],
      volumes: [{ name: 'kubernetes-vault-notes', emptyDir: {} }],
      ...withApp({
        env: [{ name: 'PGPASSWORD', valueFrom: { fileKeyRef } }, { name: 'EMPTY' }],
        volumeMounts: [{ name: 'kubernetes-vault', mountPath: '/secrets' }],
      }),
    },
  );
  await assertCommutes(pod, () => undefined);

  const renamed = await injectedAndChanged(SERVED.token, ({ metadata, spec }) => {
    metadata.annotations[`${OURS}init-container`] = 'mine';
    spec.initContainers[0].name = 'mine';
  });
  const { spec } = await injected(policyWith({ env: { VAULT_ADDR: 'new' } }), renamed);
  assert.equal(envOf(spec.initContainers[0])['VAULT_ADDR'], 'https://vault.vault:8200');
});

test('an injected manifest that no policy can bring up to date is a mistake', async () => {
  for (const pod of [SERVED.token, SERVED.agent]) {
    const { code, stderr } = await inject(
      policyWith({ watched: false }),
      await injected(policy, pod),
    );
    assert.equal(code, 2);
    assert.match(stderr, /no controller watches/);
  }
});
