/** What the policies do for Velero, private registries and OpenShift, and how a later run of `inject` takes it back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { idsOf } from '../../../support/inject/file-owners.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { agentPod, ENV, LOGINS, ourPod, withApp, workload } from '../../../support/inject/pods.ts';
import { REFERENCING } from '../../../support/inject/references.ts';
import { rolePod } from '../../../support/inject/role-pods.ts';

const EXCLUDES = 'backup.velero.io/backup-volumes-excludes';

function policy(settings: object = {}): KubeObject {
  const roleIds = [{ approle: 'web', namespaces: '', roleId: 'id' }];
  return policyWith({ ...LOGINS, roleIds, fromVault: 'secret/apps/{namespace}', ...settings });
}

test('Velero is told to skip each emptyDir that our container writes to', async () => {
  const withFolder = rolePod({ role: 'other', 'secret-volume-path-db': '/etc/db' });
  for (const pod of [ourPod(), agentPod(), withFolder, ...Object.values(REFERENCING)]) {
    const { metadata, spec } = (await injected(policy(), workload('Deployment', pod))).spec
      .template;
    const written = spec.initContainers[0].volumeMounts
      .map(({ name }: KubeObject) => name)
      .filter((name: string) =>
        spec.volumes.some((v: KubeObject) => v.name === name && v.emptyDir),
      );
    assert.deepEqual(new Set(metadata.annotations[EXCLUDES].split(',')), new Set(written));
  }
});

test("the pod's own exclusions stay as they are written, through every run of `inject`", async () => {
  const pod = ourPod({ env: ENV });
  pod.metadata.annotations[EXCLUDES] = 'kubernetes-vault,cache, data';
  const once = await injected(policy(), pod);
  const { annotations } = once.metadata;
  assert.equal(annotations[EXCLUDES], 'cache, data,kubernetes-vault,kubernetes-vault-state');
  assert.deepEqual(await injected(policy(), once), once);
  for (const key of ['env', 'approle']) delete annotations[`pod.boostport.com/vault-${key}`];
  assert.deepEqual((await injected(policy(), once)).metadata.annotations, {
    [EXCLUDES]: 'cache, data',
  });
});

test('a volume that is no longer from Vault is backed up again', async () => {
  const volumes = [{ name: 'db', secret: { secretName: 'from-vault.db' } }];
  const once = await injected(policy(), ourPod({ renew: 'false' }, { volumes }));
  assert.equal(once.metadata.annotations[EXCLUDES], 'kubernetes-vault,db');
  once.spec.volumes[0] = { name: 'db', persistentVolumeClaim: { claimName: 'db' } };
  assert.equal((await injected(policy(), once)).metadata.annotations[EXCLUDES], 'kubernetes-vault');
});

test("our pull secrets follow the pod's own, and leave with the setting", async () => {
  const [own, shared, ours] = [{ name: 'own' }, { name: 'shared' }, { name: 'ours' }];
  const withSecrets = policy({ imagePullSecrets: [shared, ours] });
  const spec = { imagePullSecrets: [own, shared] };
  for (const pod of [ourPod({}, spec), agentPod({}, spec), agentPod({ role: 'other' }, spec)]) {
    const once = await injected(withSecrets, pod);
    assert.deepEqual(once.spec.imagePullSecrets, [own, shared, ours]);
    assert.deepEqual(await injected(withSecrets, once), once);
    assert.deepEqual((await injected(policy(), once)).spec.imagePullSecrets, [own, shared]);
  }
  const inheriting = await injected(withSecrets, ourPod());
  assert.equal(inheriting.spec.imagePullSecrets, undefined, "it would lose its service account's");
});

test('on OpenShift, our container names the default seccomp profile only if the pod names one', async () => {
  const securityContext = { seccompProfile: { type: 'RuntimeDefault' } };
  const custom = { seccompProfile: { type: 'Localhost', localhostProfile: 'vault.json' } };
  for (const [settings, spec, expected] of [
    [{}, {}, 'RuntimeDefault'],
    [{ isOpenShift: true }, {}, undefined],
    [{ isOpenShift: true }, { securityContext }, 'RuntimeDefault'],
    [{ isOpenShift: true }, withApp({ securityContext }), 'RuntimeDefault'],
    [{ isOpenShift: true, securityContext: custom }, {}, 'Localhost'],
  ] as const) {
    for (const pod of [ourPod({}, spec), agentPod({}, spec)]) {
      const [ours] = (await injected(policy(settings), pod)).spec.initContainers;
      assert.equal(ours.securityContext.seccompProfile?.type, expected);
    }
  }
});

test('on OpenShift, an app of the injector gets no user or group unless an annotation asks', async () => {
  const openShift = policy({ isOpenShift: true });
  for (const [annotations, ids] of [
    [{}, ':'],
    [{ 'agent-inject-token': 'true' }, ':'],
    [{ 'agent-run-as-user': '7' }, '7:1000'],
    [{ 'agent-set-security-context': 'true' }, '100:1000'],
    [{ 'agent-set-security-context': 'false', 'agent-run-as-user': '7' }, ':'],
  ] as const) {
    const { spec } = await injected(openShift, workload('Deployment', rolePod(annotations)));
    assert.equal(idsOf(spec.template), ids, JSON.stringify(annotations));
  }
});

test("a workload's pod that is restored without its owner is not told to give up rollouts", async () => {
  const pod = ourPod({ env: ENV, 'on-change': 'rollout' });
  assert.match((await inject(policy(), pod)).stderr, /remove it from this Pod/);
  pod.metadata.labels = { 'pod-template-hash': '5d8f7c9b6' };
  assert.equal((await inject(policy(), pod)).stderr, '');
});
