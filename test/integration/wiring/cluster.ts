/** The servers that the tests share. Each test starts without the objects and faults of the last. */
import assert from 'node:assert/strict';
import { afterEach } from 'node:test';
import type { Push } from '../../../src/shared/wire/push.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { type PodWish, sharedInstallation } from '../../support/installation/installation.ts';
import type { Pod } from '../../support/installation/pod.ts';
import { exchanging } from '../../support/installation/receiver.ts';
import { collectionOf } from '../../support/real/kube-objects.ts';
import { startPki } from '../../support/real/pki.ts';
import { addToPolicy } from '../../support/real/provision-vault.ts';
import type { Substitute } from '../../support/servers/faulty-proxy.ts';
import { kvOn } from '../../support/setup.ts';
import { advanceUntil } from './local-controller.ts';

export const MERGE = 'application/merge-patch+json';
const ALL_PATHS = 'path "*" { capabilities = ["create", "read", "update", "list", "sudo"] }';
export const OLD_KUBELET = 'v1.33.4';

export const home = await sharedInstallation({
  proxied: true,
  tls: true,
  roles: ['web', 'admin'],
  podNamespaces: ['shop', 'billing'],
});
export const { plane, vault, kubeProxy, vaultProxy } = home.servers;
await addToPolicy(vault, ALL_PATHS);
await kvOn(vault, 'kv');
for (const mount of ['apps', 'teams']) {
  await vault.request('POST', `sys/auth/${mount}`, { type: 'approle' });
  await vault.request('POST', `auth/${mount}/role/shop`, { token_period: '1h', role_id: 'id' });
}
export const [servers, clients] = [
  await startPki(vault, 'servers'),
  await startPki(vault, 'clients'),
];
for (const pki of [servers, clients]) await pki.makeRole('any', '1h');
export const ownIdentity = await servers.issue('any', 'kubernetes-vault');

// The controllers get more rights than in deploy/base: for rollouts, healing, and an election in any namespace.
const ROLE = '/apis/rbac.authorization.k8s.io/v1/clusterroles/kubernetes-vault-pods';
const rules = [
  ...(await plane.request<KubeObject>('GET', ROLE)).rules,
  { apiGroups: ['apps'], resources: ['deployments'], verbs: ['get', 'patch'] },
  { apiGroups: [''], resources: ['pods'], verbs: ['delete'] },
  { apiGroups: [''], resources: ['resourcequotas'], verbs: ['list'] },
  { apiGroups: ['*'], resources: ['leases', 'endpointslices'], verbs: ['*'] },
];
await plane.request('PATCH', ROLE, { rules }, MERGE);

/** Answers in place of the admission policies, and for the kinds that the embedded API server lacks. */
const missingApis: Substitute = ({ url }) => {
  const answer = (body: object, status = 200) => ({ status, body: JSON.stringify(body) });
  if (url.includes('/events?dryRun'))
    return answer({ message: 'served', source: { component: 'init:corrected' } });
  if (url.includes('dryRun')) {
    const message = 'the controllers of kubernetes-vault may change only some things';
    return answer({ kind: 'Status', code: 422, message }, 422);
  }
  if (url.includes('/configmaps')) return answer({ metadata: { resourceVersion: '1' }, items: [] });
  if (url.includes('/localsubjectaccessreviews')) return answer({ status: { allowed: true } });
  const node = { status: { nodeInfo: { kubeletVersion: OLD_KUBELET } } };
  return url.includes('/nodes') ? answer({ items: [node] }) : undefined;
};
kubeProxy.insteadOf(missingApis);

const COLLECTIONS = {
  pods: '/api/v1',
  events: '/api/v1',
  deployments: '/apis/apps/v1',
  leases: '/apis/coordination.k8s.io/v1',
  endpointslices: '/apis/discovery.k8s.io/v1',
};

afterEach(async () => {
  for (const proxy of [kubeProxy, vaultProxy]) proxy.faults.clear();
  for (const [plural, group] of Object.entries(COLLECTIONS)) {
    for (const { metadata } of await list(`${group}/${plural}`)) {
      const path = `${group}/namespaces/${metadata.namespace}/${plural}/${metadata.name}`;
      await plane.request('DELETE', path, { gracePeriodSeconds: 0 });
    }
  }
});

export async function list(path: string): Promise<KubeObject[]> {
  return (await plane.request<KubeObject>('GET', path)).items;
}

/** Creates an object with its status, and returns it. */
export async function create({ status, ...object }: KubeObject): Promise<KubeObject> {
  const metadata = { ...object.metadata, resourceVersion: '' };
  const path = collectionOf(object);
  await plane.request('POST', path, { ...object, metadata });
  return await plane.request('PATCH', `${path}/${metadata.name}/status`, { status }, MERGE);
}

/** Advances the time until the object of that name has such an Event. */
export function untilEvent(name: string, reason: string, text = /./): Promise<KubeObject> {
  const path = `/api/v1/events?fieldSelector=involvedObject.name=${name},reason=${reason}`;
  return advanceUntil(`${name} has the Event ${reason} with ${text}`, async () =>
    (await list(path)).find(({ message }) => text.test(message)),
  );
}

/** Starts a pod, and advances the time until it has got its only push. */
export async function pushedPod(wish: PodWish = {}): Promise<{ pod: Pod; push: Push }> {
  const { image, pushes } = exchanging();
  const pod = await home.pod({ ...wish, image });
  const push = await advanceUntil(`${pod.name} gets a push`, () => pushes[0]);
  await pod.served();
  assert.equal(pushes.length, 1);
  return { pod, push };
}
