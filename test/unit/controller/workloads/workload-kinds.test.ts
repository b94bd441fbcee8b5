import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { getWorkload } from '../../../../src/controller/workloads/observe/workloads-api.ts';
import type { KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { ownerOf, revisionOf } from '../../../../src/shared/kube/owner.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import {
  kindOf,
  rbacRuleFor,
  WORKLOAD_KINDS,
} from '../../../../src/shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';

const rolling = (rollingUpdate: object) => ({ strategy: { rollingUpdate } });
const updating = (rollingUpdate: object) => ({ updateStrategy: { rollingUpdate } });
const DEFAULTS = { maxUnavailable: '25%', maxSurge: '25%' };

for (const [kind, replicas, spec, expected] of [
  ['Deployment', 3, rolling(DEFAULTS), 0],
  ['Deployment', 4, rolling(DEFAULTS), 1],
  ['Deployment', 1, rolling({ maxUnavailable: 1, maxSurge: 1 }), 1],
  ['Deployment', 1, rolling({ maxUnavailable: '25%', maxSurge: 0 }), 1],
  ['Deployment', 3, { strategy: { type: 'Recreate' } }, 3],
  ['StatefulSet', 3, {}, 1],
  ['StatefulSet', 3, updating({ maxUnavailable: '10%' }), 1],
  ['StatefulSet', 5, updating({ maxUnavailable: '50%' }), 2],
  ['DaemonSet', 5, updating({ maxUnavailable: '50%' }), 3],
  ['DaemonSet', 5, updating({ maxUnavailable: 0, maxSurge: 1 }), 0],
  ['Rollout', 4, { strategy: { canary: {} } }, 1],
  ['Rollout', 4, { strategy: { canary: { trafficRouting: {} } } }, 0],
  ['Rollout', 4, { strategy: { blueGreen: {} } }, 0],
] as const) {
  test(`a ${kind} of ${replicas} with ${JSON.stringify(spec)} stops ${expected} pods first`, async () => {
    const json = { spec: { replicas, ...spec }, status: { desiredNumberScheduled: replicas } };
    assert.equal((await get(kind, json)).maxUnavailable, expected);
  });
}

/** Returns the facts of a workload, and the path at which the controllers have asked for it. */
async function get(kind: string, workload: object) {
  const paths: string[] = [];
  const json = async <T>({ path }: KubeRequest) => (paths.push(path) && workload) as T;
  return { ...(await getWorkload({ json }, { namespace: 'shop', kind, name: 'web' })), paths };
}

const ASKING = { metadata: { annotations: { [ANNOTATION.onChange]: 'rollout' } } };

// Every kind must pass these.
for (const definition of WORKLOAD_KINDS) {
  const { apiVersion, kind, resource, revisionLabel, usesReplicaSets } = definition;
  const labels = revisionLabel ? { [revisionLabel]: '5d4f' } : {};
  const ownerBy = (reference: { apiVersion: string; kind: string; name: string }) => {
    const ownerReferences = [{ ...reference, uid: 'owner', controller: true }];
    const metadata = { uid: 'uid', namespace: 'shop', name: 'pod', labels, ownerReferences };
    return ownerOf(decodePod({ metadata }) ?? assert.fail(), metadata);
  };

  test(`a ${kind} is found from its pod, and a namesake in another API group is not`, async () => {
    const owner = ownerBy(
      usesReplicaSets
        ? { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-5d4f' }
        : { apiVersion, kind, name: 'web' },
    );
    assert.deepEqual(owner, { namespace: 'shop', kind, name: 'web' });
    assert.equal(kindOf(owner), definition);
    if (usesReplicaSets) assert.deepEqual(kindOf(ownerBy({ apiVersion, kind, name: 'web' })), {});
    assert.deepEqual(kindOf(ownerBy({ apiVersion: 'other.example/v1', kind, name: 'web' })), {});
    assert.deepEqual((await get(kind, {})).paths, [
      `/apis/${apiVersion}/namespaces/shop/${resource}/web`,
    ]);
  });

  test(`a ${kind} with default settings and no status is not blocked`, async () => {
    const facts = await get(kind, { spec: { template: ASKING } });
    assert.partialDeepStrictEqual(facts, { blockedBy: undefined, updatedPods: 'unknown' });
    assert.ok(facts.maxUnavailable >= 0 && facts.maxUnavailable <= facts.desiredPods);
    assert.equal((await get(kind, {})).blockedBy, 'not-asked');
  });

  test(`any value of vault-keep-pods but "false" exempts a ${kind}, also in its template`, async () => {
    for (const value of ['true', 'ture', '', 'false']) {
      const metadata = { annotations: { [ANNOTATION.keepPods]: value } };
      for (const json of [{ metadata }, { spec: { template: { metadata } } }])
        assert.equal((await get(kind, json)).blockedBy === 'exempt', value !== 'false', value);
    }
  });

  test(`the chart lets the controllers get a ${kind}, and delete its pods`, () => {
    const guard = readFileSync('deploy/helm/kubernetes-vault/files/healing/guard.yaml', 'utf8');
    assert.ok(
      usesReplicaSets || guard.includes(`'${apiVersion}'`),
      'the guard must accept this owner',
    );
    const templates = ['healing', 'rollouts'].map((name) =>
      readFileSync(`deploy/helm/kubernetes-vault/templates/${name}.yaml`, 'utf8'),
    );
    assert.ok(
      new RegExp(`resources.*\\b${resource}\\b`).test(templates.join()),
      `no RBAC rule names ${resource}`,
    );
  });

  const commands = definition.commands?.('web', 'shop');
  if (commands === undefined) continue;
  test(`a ${kind} has revisions, and commands that name it`, () => {
    assert.equal(revisionOf({ labels }), '5d4f');
    const policy = readFileSync('deploy/policies/own-annotations.yaml', 'utf8');
    assert.ok(policy.includes(`'${revisionLabel}'`), 'the policy must pass this label to the pod');
    assert.match(commands.revisionNumber('5d4f')[0], /5d4f$/);
    for (const command of [commands.restart, commands.resume, commands.undo])
      assert.match(command, /^kubectl.*\bweb -n shop\b/);
    assert.ok(rbacRuleFor({ kind }).includes(resource));
  });
}
