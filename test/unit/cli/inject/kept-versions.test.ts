/** What the policy adds so that a pod can read the versions of secrets that its revision keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { RECORD_CONFIG_MAP } from '../../../../src/shared/wire/revision-record.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { LOGINS, SERVED, workload } from '../../../support/inject/pods.ts';
import { ROLLED_OUT } from '../../../support/inject/references.ts';

const SETTINGS = {
  ...LOGINS,
  roleIds: [{ approle: 'web', namespaces: '', roleId: 'id' }],
  fromVault: 'secret/apps/{namespace}',
};
const [on, off] = [policyWith(SETTINGS), policyWith({ ...SETTINGS, rollouts: false })];
const VOLUME = 'kubernetes-vault-versions';
const TRACES = /kubernetes-vault-versions|VERSIONS_PATH|_HASH/;

const named = (list: KubeObject[], wanted: string) => list.find(({ name }) => name === wanted);

test('with each login and with a virtual Secret, our container alone gets the record and both labels', async () => {
  for (const [name, pod] of Object.entries(ROLLED_OUT)) {
    const once = await injected(on, workload('Deployment', pod));
    const { volumes, initContainers, containers } = once.spec.template.spec;
    const [ours, ...others] = initContainers;
    assert.deepEqual(named(volumes, VOLUME)?.configMap, {
      name: RECORD_CONFIG_MAP,
      optional: true,
    });
    assert.deepEqual(named(ours.volumeMounts, VOLUME), {
      name: VOLUME,
      mountPath: envOf(ours)['VERSIONS_PATH'],
    });
    assert.deepEqual(
      ['POD_TEMPLATE_HASH', 'CONTROLLER_REVISION_HASH'].map(
        (variable) => named(ours.env, variable)?.valueFrom.fieldRef.fieldPath,
      ),
      ["metadata.labels['pod-template-hash']", "metadata.labels['controller-revision-hash']"],
    );
    assert.doesNotMatch(JSON.stringify([others, containers]), TRACES, name);
    assert.deepEqual(await injected(on, once), once, name);
  }
});

test('the pods of an Argo Rollout get its label as their revision, from the policy and from `inject`', async () => {
  const label = 'rollouts-pod-template-hash';
  const pod = structuredClone(ROLLED_OUT.appRole);
  pod.metadata.labels = { [label]: 'abc' };
  const rollout = {
    ...workload('Rollout', ROLLED_OUT.appRole),
    apiVersion: 'argoproj.io/v1alpha1',
  };
  const once = await injected(on, rollout);
  for (const { spec } of [await injected(on, pod), once.spec.template]) {
    const variable = named(spec.initContainers[0].env, 'POD_TEMPLATE_HASH');
    assert.equal(variable?.valueFrom.fieldRef.fieldPath, `metadata.labels['${label}']`);
  }
  assert.deepEqual(await injected(on, once), once);
});

test('with rollouts off nothing is mounted, and `inject` follows a change of that setting', async () => {
  const original = workload('StatefulSet', ROLLED_OUT.reference);
  const [withRecord, without] = [
    await injected(on, original),
    (await inject(off, original)).stdout,
  ];
  assert.match(without, /REPORT_VERSIONS/);
  assert.doesNotMatch(without, TRACES);
  assert.deepEqual(parse((await inject(off, withRecord)).stdout), parse(without));
  assert.deepEqual(await injected(on, parse(without)), withRecord);
});

test('a pod that does not roll out gets none of it, and loses it with the annotation', async () => {
  const changed = await injected(on, workload('DaemonSet', ROLLED_OUT.appRole));
  Reflect.deleteProperty(
    changed.spec.template.metadata.annotations,
    'pod.boostport.com/vault-on-change',
  );
  for (const object of [SERVED.once, SERVED.restart, changed]) {
    assert.doesNotMatch(JSON.stringify(await injected(on, object)), TRACES);
  }
});

test("the volume's name is taken only in a pod that gets the record", async () => {
  const deployment = workload('Deployment', ROLLED_OUT.appRole);
  deployment.spec.template.spec.volumes = [{ name: VOLUME, emptyDir: {} }];
  const taken = /already has a volume kubernetes-vault-versions/;
  assert.match((await inject(on, deployment)).stderr, taken);
  assert.doesNotMatch((await inject(off, deployment)).stderr, taken);
});
