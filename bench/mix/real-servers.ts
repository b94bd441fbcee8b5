/** Fills a real API server and a real OpenBao with the usual mix. */
import { readFileSync } from 'node:fs';
import { namesInVault } from '../../src/cli/common/access/plan.ts';
import { namespaceRoleParameters } from '../../src/controller/delivery/namespace-roles.ts';
import { leaseListPath, type SecretVersion } from '../../src/shared/wire/versions.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { deployFile } from '../../test/support/real/deploy-file.ts';
import { collectionOf, createAll, objectsIn } from '../../test/support/real/kube-objects.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import type { Plane } from '../../test/support/real/plane.ts';
import { forwardTo } from '../../test/support/servers/forward.ts';
import { kvOn } from '../../test/support/setup.ts';
import { until } from '../../test/support/until.ts';
import { prepareLikeSetup } from '../../test/support/vault/like-setup.ts';
import type { Lab } from '../rig/lab.ts';
import {
  type Delivered,
  deploymentOf,
  firstVersion,
  type PodMaker,
  type Workload,
  workloadsOf,
} from './objects.ts';
import type { Servers } from './servers.ts';
import { CLUSTER, HOME, LEASE_MOUNT, NAMESPACE_ROLES } from './settings.ts';

const AT_ONCE = 16;
const ROLES = `auth/${NAMESPACE_ROLES.mount}/role`;

export async function realServers(count: number, makePod: PodMaker, lab: Lab): Promise<Servers> {
  await using undo = new AsyncDisposableStack();
  const { api, vault } = undo.use(await lab.startRig());
  const tokens = { kube: await prepareKube(api), vault: await prepareVault(vault) };
  const workloads = workloadsOf(count);
  for (const name of new Set(workloads.map(({ namespace }) => namespace))) {
    await api.request('POST', '/api/v1/namespaces', { metadata: { name } });
    await vault.request(
      'POST',
      `${ROLES}/${name}`,
      namespaceRoleParameters(NAMESPACE_ROLES.policy),
    );
  }

  const delivered = new Map<number | undefined, Delivered>();
  let reports = 0;
  const report: Servers['report'] = (pod, state) => {
    const object = makePod(pod, state, delivered.get(pod));
    // The API server drops a write that changes nothing.
    object.status.message = `report ${++reports}`;
    return writeStatus(api, object);
  };
  await forEachAtOnce(workloads, AT_ONCE, async (workload) => {
    const versions = workload.hasSidecar ? undefined : await addWorkload(api, vault, workload);
    for (const pod of workload.pods) {
      const object = makePod(pod, 'running');
      object.metadata.managedFields = undefined;
      const { metadata } = await api.request<KubeObject>('POST', collectionOf(object), object);
      if (versions)
        delivered.set(pod, { versions, ...(await logIn(vault, workload, metadata.uid)) });
      await report(pod, 'running');
    }
  });

  const kept = undo.move();
  return {
    kube: kept.use(forwardTo(api.url, api.caPem)).handler,
    vault: kept.use(forwardTo(vault.addr)).handler,
    tokens,
    report,
    async revokeLease({ leasePath, pods }) {
      const id = `${leasePath}/${delivered.get(pods[0])?.leaseKey}`;
      await vault.request('PUT', 'sys/leases/revoke', { lease_id: id, sync: true });
    },
    changeSecret: async (name) => void (await writeSecret(vault, name)),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Returns the controllers' token. It has all rights, within the limits of the real guard. */
async function prepareKube(api: Plane): Promise<string> {
  const account = { kind: 'ServiceAccount', namespace: HOME.namespace, name: 'kubernetes-vault' };
  const binding = {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'bench' },
    subjects: [account],
    roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
  };
  const guard = readFileSync(deployFile('helm/kubernetes-vault/files/rollouts/guard.yaml'), 'utf8');
  await createAll(api, [binding, ...objectsIn(guard)]);
  return api.serviceAccountToken(account.namespace, account.name);
}

/** Returns the controllers' token. */
async function prepareVault(vault: OpenBao): Promise<string> {
  await kvOn(vault);
  await vault.request('POST', `sys/mounts/${LEASE_MOUNT}`, { type: 'ssh' });
  const { controllersToken } = await prepareLikeSetup(vault, CLUSTER);
  const path = `sys/policies/acl/${namesInVault(CLUSTER).controllers}`;
  const { data } = await vault.request<{ data: { policy: string } }>('GET', path);
  const lists = leaseListPath(`${LEASE_MOUNT}/creds/*`);
  const policy = `${data.policy}\npath "${lists}" { capabilities = ["list", "sudo"] }`;
  await vault.request('PUT', path, { policy });
  await until('KV is ready', () => vault.request('GET', 'secret/config'));
  return controllersToken;
}

async function addWorkload(
  api: Plane,
  vault: OpenBao,
  workload: Workload,
): Promise<SecretVersion[]> {
  const deployment = deploymentOf(workload);
  await createAll(api, [deployment]);
  await writeStatus(api, deployment);
  if (workload.leasePath) {
    const role = { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' };
    await vault.request('POST', workload.leasePath.replace('/creds/', '/roles/'), role);
  }
  const write = async (name: string) => firstVersion(name, await writeSecret(vault, name));
  return Promise.all(workload.secrets.map(write));
}

async function writeStatus(api: Plane, object: KubeObject): Promise<void> {
  const path = `${collectionOf(object)}/${object.metadata.name}/status`;
  await api.request('PATCH', path, { status: object.status }, 'application/merge-patch+json');
}

/** Returns the creation time of the new version. */
async function writeSecret(vault: OpenBao, name: string): Promise<number> {
  type Written = { data: { created_time: string } };
  const { data } = await vault.request<Written>('POST', `secret/data/${name}`, { data: { name } });
  return Date.parse(data.created_time);
}

/** Gets a pod its token, and its lease if it has one. */
async function logIn(
  vault: OpenBao,
  { namespace, leasePath }: Workload,
  uid: string,
): Promise<Omit<Delivered, 'versions'>> {
  type Answer = { data: Record<string, string>; auth: { accessor: string }; lease_id: string };
  const post = (path: string, body: object) => vault.request<Answer>('POST', path, body);
  const role = await vault.request<Answer>('GET', `${ROLES}/${namespace}/role-id`);
  const metadata = JSON.stringify({ kv_uid: uid });
  const minted = await post(`${ROLES}/${namespace}/secret-id`, { metadata });
  const credentials = { role_id: role.data['role_id'], secret_id: minted.data['secret_id'] };
  const { auth } = await post(`auth/${NAMESPACE_ROLES.mount}/login`, credentials);
  const leaseId = leasePath ? (await post(leasePath, { ip: '127.0.0.1' })).lease_id : '';
  return { accessor: auth.accessor, leaseKey: leaseId.slice(leaseId.lastIndexOf('/') + 1) };
}
