import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CLUSTER_LEASE,
  decodeClusterLease,
} from '../../../../../src/controller/raft/cluster/cluster-lease.ts';
import { createLeaseApi } from '../../../../../src/shared/kube/lease-api.ts';
import { KINDS } from '../../../../embedded/api-server/kinds.ts';
import { inMemoryKube } from '../../../../support/kube/in-memory-kube.ts';

const { signal } = new AbortController();
const LEASE = { kind: KINDS.leases, namespace: 'default', name: 'kubernetes-vault-cluster' };
const NOW = '2026-01-01T00:00:00.000000Z';
const CLUSTER = { id: 'a-1', epoch: 12 };

function lease(annotations: object, holderIdentity = 'one') {
  const metadata = { name: 'kubernetes-vault-cluster', uid: 'u1', resourceVersion: '41' };
  return { metadata: { ...metadata, annotations }, spec: { holderIdentity } };
}

function named(id: string, epoch: string, suspectedBy?: string) {
  return {
    'lease.boostport.com/cluster-id': id,
    'lease.boostport.com/cluster-epoch': epoch,
    ...(suspectedBy && { 'lease.boostport.com/cluster-doubted-by': suspectedBy }),
  };
}

test("the cluster's Lease has the cluster, its holder, and the process that suspects its loss", async () => {
  const { client, clock, random, server } = inMemoryKube();
  const api = createLeaseApi(CLUSTER_LEASE, client, LEASE, { clock, random });
  const created = await api.create({ cluster: CLUSTER, holder: 'one', isNew: true }, signal);
  const suspected = await api.update(created, { suspectedBy: 'two' }, signal);
  assert.partialDeepStrictEqual(suspected, { cluster: CLUSTER, holder: 'one', suspectedBy: 'two' });
  assert.deepEqual(server.get(LEASE).metadata.annotations, named('a-1', '12', 'two'));
  await api.update(suspected, { suspectedBy: null, holder: null }, signal);
  const { metadata, spec } = server.get(LEASE);
  assert.deepEqual(metadata.annotations, named('a-1', '12'));
  assert.deepEqual(spec, { holderIdentity: '', acquireTime: NOW, renewTime: NOW });
});

test("a cluster's Lease without a holder means that the cluster has ended", () => {
  const { holder, cluster } = decodeClusterLease(lease(named('a-1', '12'), ''));
  assert.deepEqual([holder, cluster], [undefined, CLUSTER]);
});

test('a cluster name that is missing or no valid folder name is ignored', () => {
  for (const annotations of [
    {},
    { 'lease.boostport.com/cluster-id': 'a' },
    { 'lease.boostport.com/cluster-epoch': '1' },
    named('../a', '1'),
    named('a'.repeat(65), '1'),
    named('a', '0'),
    named('a', '-1'),
    named('a', '1.5'),
    named('a', '1234567890123456'),
    named('a', 'x'),
  ]) {
    assert.equal(decodeClusterLease(lease(annotations)).cluster, undefined);
  }
});
