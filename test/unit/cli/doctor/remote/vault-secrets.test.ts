import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  examineRealSecrets,
  examineVaultSecretsOf,
} from '../../../../../src/cli/doctor/remote/vault-secrets.ts';
import type { KubeClient } from '../../../../../src/shared/kube/api/kube-client.ts';
import { refusalError } from '../../../../../src/shared/kube/api/kube-error.ts';
import { aClusterWriter, aWriter } from '../../../../support/kube/writers.ts';

/** Deployments are listed under their label, and the rest by resource. The user may not read a list that is missing. */
function userWith(lists: Readonly<Record<string, readonly object[]>>): () => KubeClient {
  const stream: KubeClient['stream'] = async function* ({ name, path, query }) {
    const items = lists[query?.['labelSelector']?.split('=')[1] ?? path.split('/').at(-1) ?? ''];
    if (items === undefined) throw refusalError(name, { code: 403, status: {} });
    yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
  };
  return () => ({ stream }) as KubeClient;
}

function anObject(name: string, status: 'True' | 'False', spec = {}) {
  const conditions = [{ type: 'Ready', status, message: 'Vault denies secret/apps/bank/db' }];
  return { metadata: { namespace: 'shop', name }, spec, status: { conditions, writer: 'home' } };
}

test("a VaultSecret is frozen if its writer's Deployment is gone, which only a user who may list them can tell", async () => {
  const vaultsecrets = [anObject('db', 'True')];
  const reasons = async (lists: object) =>
    (await examineRealSecrets(userWith({ vaultsecrets, ...lists })))
      .map(({ reason }) => reason)
      .join();
  assert.equal(await reasons({}), '');
  assert.equal(await reasons({ 'kubernetes-vault-writer': [aClusterWriter('home')] }), '');
  assert.match(
    await reasons({ 'kubernetes-vault-writer': [aClusterWriter('other')] }),
    /^1 VaultSecret has no writer.*: shop\/db$/,
  );
});

test('only a shared writer is told to move', async () => {
  const withProbe = (namespace: string, path: string) => {
    const writer = aWriter({ namespace });
    Object.assign(writer.spec.template.spec.containers[0] ?? {}, {
      readinessProbe: { httpGet: { path } },
    });
    return writer;
  };
  const releases = [withProbe('shop', '/livez/secrets'), withProbe('platform', '/livez/shared')];
  const findings = await examineRealSecrets(userWith({ 'vault-secrets': releases }));
  assert.deepEqual(
    findings.map(({ subject }) => subject),
    ['platform/deployment/secrets-writer'],
  );
});

test('a pod that waits for a Secret gets the message of its VaultSecret, if the user may read that', async () => {
  const examine = (annotations: object, vaultsecrets?: object[]) => {
    const spec = { containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'db' } }] }] };
    const pods = [{ metadata: { annotations }, spec, status: { phase: 'Pending' } }];
    const connect = userWith({ pods, ...(vaultsecrets && { vaultsecrets }) });
    return examineVaultSecretsOf(connect, { namespace: 'shop', name: 'web' });
  };
  const objects = [anObject('login', 'False', { name: 'db' }), anObject('unused', 'False')];
  const { findings, needsNothingElse } = await examine({}, objects);
  assert.deepEqual(
    [findings.map(({ result, reason }) => `${result}: ${reason}`), needsNothingElse],
    [['failed: the VaultSecret login is failing: Vault denies secret/apps/bank/db'], true],
  );
  const annotated = await examine({ 'pod.boostport.com/vault-on-change': 'rollout' }, objects);
  assert.equal(annotated.needsNothingElse, false);
  assert.deepEqual(await examine({}), { findings: [], needsNothingElse: false });
});
