/** Holds the main policy to the list of changes in its header, which docs/reference/admission-policy.md summarizes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { listedChanges } from '../../../../tools/policies/listed-changes.ts';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { randomPod } from '../../../support/inject/random-pod.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { admissionOn, inNamespace } from '../../injection/admission.ts';

const policy = readFileSync(join(CHART, 'files/injection/policy.yaml'), 'utf8');
const LISTED = listedChanges(policy);

/** Not the work of this policy: the API server's defaults and its token, and the note of the policy for warnings. */
const BY_OTHERS = [
  'INIT.name',
  'INIT.imagePullPolicy',
  'INIT.terminationMessagePath',
  'INIT.terminationMessagePolicy',
  'metadata.annotations[pod.boostport.com/warnings]',
];

const plane = await shared(startControlPlane());
for (const name of ['shop', 'unwatched', 'kubernetes-vault']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}
const settings =
  'injection.ca.configMap=vault-ca,injection.clientCertificateSecret=client,injection.mesh=istio,injection.imagePullSecrets[0].name=registry';
await helmOn(plane).install('logins', `--set=${settings}`);
await admissionOn(plane).inEffect('shop');

async function admitted(pod: KubeObject, namespace: string): Promise<KubeObject> {
  const path = `/api/v1/namespaces/${namespace}/pods?dryRun=All`;
  const withoutToken = { ...pod, spec: { ...pod.spec, automountServiceAccountToken: false } };
  const answer: KubeObject = await plane.request(
    'POST',
    path,
    inNamespace(namespace, withoutToken),
  );
  const differsAnyway = { uid: '', namespace: '', creationTimestamp: '', managedFields: [] };
  return { metadata: { ...answer.metadata, ...differsAnyway }, spec: answer.spec };
}

const isOurs = ({ name }: KubeObject) => name.startsWith('kubernetes-vault');
const containersOf = ({ spec }: KubeObject): KubeObject[] => [
  ...(spec.initContainers ?? []),
  ...spec.containers,
];

function changedKeys(before: KubeObject = {}, after: KubeObject = {}): string[] {
  return Object.keys({ ...before, ...after }).filter(
    (key) => !isDeepStrictEqual(before[key], after[key]),
  );
}

/** The new entries of a list. It fails unless the old ones are all there, unchanged and in their order. */
function added(before: KubeObject[] = [], after: KubeObject[] = []): KubeObject[] {
  const remaining = [...before];
  const entries = after.filter(
    (one) => !(isDeepStrictEqual(one, remaining[0]) && remaining.shift()),
  );
  assert.deepEqual(remaining, []);
  return entries;
}

const MESH = /^(traffic\.)?sidecar\.istio\.io\/(exclude(In|Out)boundPorts|nativeSidecar)$/;
const FROM_VAULT = /"(from-vault\.db|defined)"/;

/**
 * Rewrites the references of a pod as the list says, wherever the admitted pod has lost them.
 * @returns the listed changes that this has made
 */
function rewriteReferences(before: KubeObject, after: KubeObject): string[] {
  const made: string[] = [];
  const isRewritten = (old: KubeObject, entries: KubeObject[]) =>
    FROM_VAULT.test(JSON.stringify(old)) && !entries.some((one) => isDeepStrictEqual(one, old));
  const volumes = before.spec.volumes.filter((one: KubeObject) =>
    isRewritten(one, after.spec.volumes),
  );
  for (const volume of volumes) {
    for (const kind of ['secret', 'projected']) Reflect.deleteProperty(volume, kind);
    volume.emptyDir = { medium: 'Memory' };
    made.push('spec.volumes[FROM_VAULT]');
  }
  for (const { name, env = [], volumeMounts = [] } of containersOf(before)) {
    const admitted = containersOf(after).find((one) => one.name === name) ?? {};
    for (const entry of env.filter((one: KubeObject) => isRewritten(one, admitted.env))) {
      const { name: secret, key } = entry.valueFrom.secretKeyRef;
      const file = { volumeName: 'kubernetes-vault-env', path: 'env', optional: true };
      entry.valueFrom = { fileKeyRef: { ...file, key: `${secret}#${key}` } };
      made.push('APP.env[FROM_VAULT]');
    }
    for (const [at, mount] of volumeMounts.entries()) {
      if (mount.name !== volumes[0]?.name || !admitted.volumeMounts[at].readOnly) continue;
      mount.readOnly = true;
      if (admitted.volumeMounts[at].subPath === '..files') mount.subPath ??= '..files';
      made.push('APP.volumeMounts[FROM_VAULT]');
    }
  }
  return made;
}

/** Every other difference between two pods, in the notation of the list. */
function changes(before: KubeObject, after: KubeObject): string[] {
  const [oldApps, newApps] = [containersOf(before), containersOf(after).filter((c) => !isOurs(c))];
  assert.equal(newApps.length, oldApps.length);
  const ofApps = oldApps.flatMap((app, at) =>
    changedKeys(app, newApps[at]).flatMap((key) => {
      if (!['env', 'volumeMounts'].includes(key)) return `APP.${key}`;
      const entries = added(app[key], newApps[at]?.[key]);
      return key === 'env' ? 'APP.env' : entries.map(({ name }) => `APP.volumeMounts[${name}]`);
    }),
  );
  const ofOurs = containersOf(after)
    .filter(isOurs)
    .flatMap((container) => [
      ...Object.keys(container),
      ...changedKeys(SECURITY_CONTEXT, container.securityContext).map(
        (key) => `securityContext.${key}`,
      ),
    ]);
  const ofVolumes = added(before.spec.volumes, after.spec.volumes).flatMap(({ name, ...source }) =>
    Object.keys(source).map((kind) => `spec.volumes[${name}].${kind}`),
  );
  const ofAnnotations = changedKeys(before.metadata.annotations, after.metadata.annotations);
  const elsewhere = ['metadata', 'spec'].flatMap((part) =>
    changedKeys(before[part], after[part])
      .filter((key) => !['annotations', 'volumes', 'initContainers', 'containers'].includes(key))
      .map((key) => `${part}.${key}`),
  );
  return [
    ...ofApps,
    ...ofOurs.map((key) => `INIT.${key}`),
    ...ofVolumes,
    ...ofAnnotations.map((key) => `metadata.annotations[${MESH.test(key) ? 'MESH' : key}]`),
    ...elsewhere,
  ].filter((path) => !BY_OTHERS.includes(path));
}

/** The chart's default. */
const SECURITY_CONTEXT = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
};

test('on random pods, the policy makes each of the listed changes, and no other', async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= Number(process.env['SEEDS'] ?? 200); seed += 1) {
    const pod = randomPod(seededRandom(seed));
    if (seed % 10 === 0) pod.spec.containers[0].ports = [{ containerPort: 50_000 }];
    if (seed % 10 === 1) pod.spec.resources = { limits: { memory: '8Gi' } };
    const [before, after] = await Promise.all([admitted(pod, 'unwatched'), admitted(pod, 'shop')]);
    const about = `seed ${seed}: ${JSON.stringify(pod)}`;
    const fromVault = before.spec.volumes.filter((one: KubeObject) =>
      FROM_VAULT.test(JSON.stringify(one)),
    );
    for (const path of [...rewriteReferences(before, after), ...changes(before, after)]) {
      assert.ok(LISTED.includes(path), `${path} is not listed; ${about}`);
      seen.add(path);
    }
    for (const { image, securityContext, volumeMounts = [] } of containersOf(after).filter(
      isOurs,
    )) {
      assert.match(image, /kubernetes-vault-init:/, about);
      assert.notEqual(securityContext.runAsUser ?? after.spec.securityContext.runAsUser, 0, about);
      assert.ok(
        volumeMounts.every((one: KubeObject) => isOurs(one) || one.name === fromVault[0]?.name),
        about,
      );
    }
  }
  assert.deepEqual([...seen].toSorted(), LISTED.toSorted());
});
