/** What the policies add for a service mesh, and how a later run of `inject` takes it back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import {
  APP,
  agentPod,
  ENV,
  GATE_MOUNT,
  LOGINS,
  ourPod,
  podAskingFor,
} from '../../../support/inject/pods.ts';
import { REFERENCING } from '../../../support/inject/references.ts';
import { rolePod } from '../../../support/inject/role-pods.ts';

const IN = 'traffic.sidecar.istio.io/excludeInboundPorts';
const OUT = 'traffic.sidecar.istio.io/excludeOutboundPorts';
const NATIVE = 'sidecar.istio.io/nativeSidecar';
const SKIP_IN = 'config.linkerd.io/skip-inbound-ports';
const SKIP_OUT = 'config.linkerd.io/skip-outbound-ports';

function policy(mesh: string, more: object = {}): KubeObject {
  const roleIds = [{ approle: 'web', namespaces: '', roleId: 'id' }];
  return policyWith({ ...LOGINS, roleIds, fromVault: 'secret/apps/{namespace}', mesh, ...more });
}

function annotated(pod: KubeObject, more: object): KubeObject {
  const annotations = { ...pod.metadata.annotations, ...more };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

async function meshAnnotations(policies: KubeObject, pod: KubeObject): Promise<object> {
  const entries = Object.entries((await injected(policies, pod)).metadata.annotations);
  return Object.fromEntries(entries.filter(([key]) => /istio|linkerd/.test(key)));
}

const [none, istio, linkerd] = [policy(''), policy('istio'), policy('linkerd')];
const SIDECAR = ourPod({ env: ENV });
const NO_SIDECAR = ourPod({ env: ENV, renew: 'false' });
const KINDS = [SIDECAR, agentPod(), rolePod({ role: 'other' }), REFERENCING.appRole];

test('every kind of pod gets the exclusions of the mesh that is named, and none without one', async () => {
  for (const pod of KINDS) {
    assert.deepEqual(await meshAnnotations(istio, pod), {
      [IN]: '50000',
      [OUT]: '8200',
      [NATIVE]: 'true',
    });
    assert.deepEqual(await meshAnnotations(linkerd, pod), {
      [SKIP_IN]: '4567,4568,50000',
      [SKIP_OUT]: '4567,4568,8200',
    });
    assert.doesNotMatch(JSON.stringify(await injected(none, pod)), /istio|linkerd|mesh/i);
  }
});

test("the pod's own ports stay, and none is repeated", async () => {
  for (const [own, expected] of [
    ['25, 3306', '25, 3306,8200'],
    ['', '8200'],
    ['25, 8200', '25, 8200'],
    ['18200,820', '18200,820,8200'],
    ['8000-8200', '8000-8200'],
    ['8201-9000', '8201-9000,8200'],
  ]) {
    const found = await meshAnnotations(linkerd, annotated(SIDECAR, { [SKIP_OUT]: own }));
    assert.partialDeepStrictEqual(found, { [SKIP_OUT]: expected });
  }
});

test("a new annotation repeats the installation's ports, and the pod's own replaces them", async () => {
  const meshOptions = { defaultInboundPorts: '', defaultOutboundPorts: '3306' };
  assert.deepEqual(await meshAnnotations(policy('linkerd', { meshOptions }), SIDECAR), {
    [SKIP_IN]: '50000',
    [SKIP_OUT]: '3306,8200',
  });
  const pod = annotated(NO_SIDECAR, { [OUT]: '25' });
  assert.deepEqual(await meshAnnotations(policy('istio', { meshOptions }), pod), {
    [IN]: '50000',
    [OUT]: '25,8200',
  });
});

test('the ports are those that the container uses', async () => {
  for (const [pod, expected] of [
    [ourPod({ 'init-port': '50001' }), { [IN]: '50001', [OUT]: '8200' }],
    [podAskingFor({ role: 'web', env: ENV, renew: 'false' }), { [OUT]: '8200' }],
    [
      rolePod({ role: 'other', service: 'https://[fd00::1]:8300/' }),
      { [IN]: '50000', [OUT]: '8300', [NATIVE]: 'true' },
    ],
  ] as const) {
    assert.deepEqual(await meshAnnotations(istio, pod), expected);
  }
});

test("traffic to Vault stays in the mesh on a port of the web or on request, and Istio's proxy then starts first", async () => {
  const addresses = ['https://vault', 'https://vault:443/', 'http://vault:80', 'https://[::8200]'];
  for (const settings of [
    ...addresses.map((VAULT_ADDR) => ({ env: { VAULT_ADDR } })),
    { meshOptions: { excludeVault: 'false' } },
  ]) {
    const found = await meshAnnotations(policy('istio', settings), NO_SIDECAR);
    assert.deepEqual(found, { [IN]: '50000', [NATIVE]: 'true' });
  }
});

test("a pod keeps its own choice of Istio's kind of proxy", async () => {
  const found = await meshAnnotations(istio, annotated(SIDECAR, { [NATIVE]: 'false' }));
  assert.partialDeepStrictEqual(found, { [NATIVE]: 'false' });
});

test('a second run gives what a first run would, with the same mesh, another or none', async () => {
  const own = { [IN]: '9090', [OUT]: '8200', [SKIP_IN]: '' };
  for (const pod of [REFERENCING.appRole, annotated(SIDECAR, own), annotated(agentPod(), own)]) {
    let previous = await injected(istio, pod);
    for (const next of [istio, linkerd, none]) {
      previous = await injected(next, previous);
      assert.deepEqual(previous, await injected(next, pod));
    }
  }
});

test("a forward proxy's port is excluded too, and taken back with Vault's", async () => {
  const proxies = { HTTPS_PROXY: 'http://me:1234@proxy:3128/', HTTP_PROXY: 'http://unused:8080' };
  const proxied = policy('istio', { env: { VAULT_ADDR: 'https://vault:8200', ...proxies } });
  const once = await injected(proxied, annotated(NO_SIDECAR, { [OUT]: '25' }));
  assert.equal(once.metadata.annotations[OUT], '25,8200,3128');
  assert.deepEqual(await meshAnnotations(none, once), { [OUT]: '25' });
});

test('a port that the author adds between two runs stays, while ours follows the settings', async () => {
  const edited = annotated(await injected(linkerd, SIDECAR), { [SKIP_OUT]: '4567,4568,8200,25' });
  const moved = policy('linkerd', { env: { VAULT_ADDR: 'https://vault:8300' } });
  assert.partialDeepStrictEqual(await meshAnnotations(moved, edited), {
    [SKIP_OUT]: '4567,4568,25,8300',
  });
});

test("inject warns if the mesh's own command has run first, since our container then starts before the proxy", async () => {
  for (const [policies, setup, command] of [
    [istio, 'istio-init', 'istioctl kube-inject'],
    [istio, 'istio-validation', 'istioctl kube-inject'],
    [none, 'istio-init', 'istioctl kube-inject'],
    [linkerd, 'linkerd-init', 'linkerd inject --manual'],
    [linkerd, 'linkerd-network-validator', 'linkerd inject --manual'],
  ] as const) {
    for (const pod of [SIDECAR, await injected(policies, SIDECAR)]) {
      const initContainers = [{ name: setup, image: 'mesh' }, ...(pod.spec.initContainers ?? [])];
      const meshed = { ...pod, spec: { ...pod.spec, initContainers } };
      const { code, stdout, stderr } = await inject(policies, meshed);
      assert.equal(code, 0);
      assert.equal(parse(stdout).spec.initContainers[0].name, 'kubernetes-vault');
      assert.match(stderr, new RegExp(`^warning: .*${setup}.*and then through ${command}\n$`));
      const unrelated = { ...meshed, metadata: { name: 'other' } };
      assert.doesNotMatch((await inject(policies, unrelated)).stderr, /mesh/);
    }
  }
});

test("a container that only holds settings for Istio's webhook causes no warning", async () => {
  const containers = [...SIDECAR.spec.containers, { name: 'istio-proxy', image: 'auto' }];
  const { stderr } = await inject(istio, { ...SIDECAR, spec: { ...SIDECAR.spec, containers } });
  assert.equal(stderr, '');
});

const VARIABLES = { env: ENV, 'on-change': 'restart' };
const proxy = (name: string, more: object = {}) => ({ name, image: 'auto', ...more });

/** What the policy has given the container of this name. */
async function givenTo(name: string, pod: KubeObject, policies = policy('')) {
  const { spec } = parse((await inject(policies, pod)).stdout);
  const container = [...spec.initContainers, ...spec.containers].find((one) => one.name === name);
  return {
    variables: container.env?.map((one: KubeObject) => one.name) ?? [],
    subPaths: container.volumeMounts?.map((one: KubeObject) => one.subPath) ?? [],
    restarts: 'livenessProbe' in container,
  };
}

const AS_APP = {
  variables: ['DB_PASSWORD'],
  subPaths: ['..files', GATE_MOUNT.subPath],
  restarts: true,
};

test("a mesh's container gets the folder, but nothing that needs our container to start first", async () => {
  for (const [name, spec] of [
    ['istio-proxy', { containers: [APP, proxy('istio-proxy')] }],
    ['linkerd-proxy', { containers: [proxy('linkerd-proxy'), APP] }],
    ['istio-proxy', { initContainers: [proxy('istio-proxy', { restartPolicy: 'Always' })] }],
    ['linkerd-proxy', { initContainers: [proxy('linkerd-proxy', { restartPolicy: 'Always' })] }],
    ['istio-init', { initContainers: [proxy('istio-init')] }],
  ] as const) {
    const pod = podAskingFor(VARIABLES, spec);
    for (const policies of [policy(''), istio]) {
      const given = await givenTo(name, pod, policies);
      assert.deepEqual(given, { variables: [], subPaths: [undefined], restarts: false }, name);
    }
    assert.deepEqual(await givenTo('app', pod), AS_APP);
  }
});

test('a proxy is an app if vault-containers lists it, or if it is a gateway', async () => {
  const containers = [APP, proxy('istio-proxy')];
  const listed = podAskingFor({ ...VARIABLES, containers: 'istio-proxy' }, { containers });
  const gateway = podAskingFor(VARIABLES, { containers: [proxy('istio-proxy')] });
  for (const pod of [listed, gateway]) assert.deepEqual(await givenTo('istio-proxy', pod), AS_APP);
});

test('a later run of inject takes the variables from a proxy that is no longer an app', async () => {
  const spec = { containers: [APP, proxy('istio-proxy')] };
  const before = await injected(
    istio,
    podAskingFor({ env: ENV, containers: 'app, istio-proxy' }, spec),
  );
  Reflect.deleteProperty(before.metadata.annotations, 'pod.boostport.com/vault-containers');
  assert.deepEqual(
    await injected(istio, before),
    await injected(istio, podAskingFor({ env: ENV }, spec)),
  );
});
