/** The role and the folder that the API server gives to the pods of groups and service accounts, at the access file's limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ownFolderOf } from '../../../src/pod/secrets/plan/own-folder.ts';
import { type Access, accessOf } from '../../../src/shared/wire/access.ts';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { envOf } from '../../support/inject/inject.ts';
import { APP } from '../../support/inject/pods.ts';
import { keyRef, podWith } from '../../support/inject/references.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { admissionOn } from './admission.ts';

const many = (length: number, prefix: string) => Array.from({ length }, (_, at) => prefix + at);
const PATHS = { read: ['kv/private'], write: [] };
const ACCESS: Access = {
  folder: 'kv/{namespace}/prod',
  grants: [
    { namespaces: ['*'], ...PATHS },
    { namespaces: ['shop'], serviceAccounts: [...many(998, 'app-'), 'ledger.eu'], ...PATHS },
    { namespaces: ['shape-1'], serviceAccounts: ['default'], ...PATHS },
  ],
  groups: [
    { name: 'others', namespaces: many(198, 'other-'), folder: 'kv/others', ...PATHS },
    { name: 'previews', namespaces: ['shape-pr-*', 'shape-demo'], folder: 'kv/previews', ...PATHS },
  ],
};
const NAMESPACES = ['shop', 'shape-1', 'shape-pr-7', 'shape-demo', 'shape-demo-2'];

const plane = await shared(startControlPlane());
const { admitted, inEffect } = admissionOn(plane);
for (const name of [...NAMESPACES, 'kubernetes-vault']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}
const folder = new ScratchFolder('assigned-roles');
folder.write('values.json', JSON.stringify({ namespaceRoles: ACCESS }));
await helmOn(plane).install('logins', '--values', folder.file('values.json'));
await inEffect('shop');

async function settingsOf(namespace: string, spec: object, annotations = {}) {
  const containers = [{ ...APP, env: [keyRef('A', 'password')] }];
  const pod: KubeObject = await admitted(podWith({ containers, ...spec }, annotations), namespace);
  return { ...envOf(pod.spec.initContainers[0]), POD_NAMESPACE: namespace } as Record<
    string,
    string
  >;
}

test('each pod gets the role and the folder that the controllers expect', async () => {
  const roles = new Set<string>();
  for (const namespace of NAMESPACES) {
    for (const serviceAccountName of ['default', 'ledger', 'ledger.eu']) {
      const settings = await settingsOf(namespace, { serviceAccountName });
      const expected = accessOf(ACCESS, {
        namespace,
        serviceAccount: serviceAccountName,
      });
      const { VAULT_APPROLE: role = namespace, VAULT_ROLE_ID_LOGIN: login } = settings;
      assert.equal(role, expected.role);
      assert.equal(login, role === namespace ? 'role-id' : role);
      assert.equal(ownFolderOf(settings), expected.folder);
      const references = JSON.parse(settings['SECRET_REFERENCES'] ?? '');
      assert.equal(references.folder.replace('{namespace}', namespace), expected.folder);
      roles.add(role);
    }
  }
  assert.deepEqual(
    [...roles],
    [
      'shop',
      'sa_shop_ledger.eu',
      'sa_shape-1_default',
      'shape-1',
      'group_previews',
      'shape-demo-2',
    ],
  );
});

test('a pod that names its role keeps that role, and its namespace’s folder', async () => {
  for (const namespace of ['shop', 'shape-pr-7']) {
    const spec = { serviceAccountName: 'ledger.eu' };
    const existing = await settingsOf(namespace, spec, { role: 'web' });
    const forApp = await settingsOf(namespace, spec, { approle: `${namespace}.web` });
    assert.deepEqual([existing['VAULT_ROLE'], existing['VAULT_APPROLE']], ['web', undefined]);
    assert.deepEqual(
      [forApp['VAULT_ROLE_ID_LOGIN'], forApp['VAULT_APPROLE']],
      ['role-id', `${namespace}.web`],
    );
    for (const settings of [existing, forApp])
      assert.equal(ownFolderOf(settings), `kv/${namespace}/prod`);
  }
});
