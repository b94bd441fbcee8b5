import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSettings } from '../../../../src/pod/settings/settings.ts';
import { filesInMemory } from '../../../support/init/parts.ts';

const OWN = { VAULT_ADDR: 'https://vault:8200', VAULT_ROLE: 'web' };
const NAMESPACE = { ...OWN, VAULT_ROLE: '', VAULT_ROLE_ID_LOGIN: 'role-id', POD_NAMESPACE: 'shop' };

function read(environment: Record<string, string>) {
  return readSettings(environment, () => '', filesInMemory().files);
}

test("VAULT_ROLE alone logs in at the usual mount, with the pod's usual token", () => {
  const { settings, problems, warnings } = read(OWN);
  assert.deepEqual([problems, warnings], [[], []]);
  const jwtFile = '/var/run/secrets/kubernetes.io/serviceaccount/token';
  assert.deepEqual(settings.serviceAccountLogin, {
    gets: 'token',
    role: 'web',
    mount: 'kubernetes',
    jwtFile,
  });
});

test('the mount may be written as other clients want it', () => {
  const mountOf = (text: string) =>
    read({ ...OWN, VAULT_LOGIN_MOUNT: text }).settings.serviceAccountLogin?.mount;
  for (const text of ['k8s/a/', 'auth/k8s/a', 'v1/auth/k8s/a', '/v1/auth/k8s/a/login']) {
    assert.equal(mountOf(text), 'k8s/a', text);
  }
  assert.equal(mountOf('auth/login'), 'login');
});

test("the namespace's role is pinned, and has a folder of its name", () => {
  const { settings, problems, warnings } = read({ ...NAMESPACE, VAULT_KV_FOLDER: 'secret/apps/' });
  assert.deepEqual([problems, warnings], [[], []]);
  assert.deepEqual(
    [settings.fixedVault?.role, settings.serviceAccountLogin?.folder],
    ['shop', 'secret/apps/shop/'],
  );
});

test('a pod with VAULT_ROLE_ID still starts, whatever the variables of the other logins say', () => {
  const { settings, problems, warnings } = read({
    ...OWN,
    VAULT_ROLE_ID: 'id',
    VAULT_LOGIN_MOUNT: '?',
  });
  assert.deepEqual([settings.serviceAccountLogin, problems], [undefined, []]);
  assert.match(warnings.join(), /^VAULT_ROLE has no effect: .*,VAULT_LOGIN_MOUNT has no effect/);
});

test('variables that contradict the login are refused by name', () => {
  for (const [environment, expected] of [
    [{ ...OWN, VAULT_ADDR: '' }, 'VAULT_ADDR'],
    [{ ...NAMESPACE, VAULT_ADDR: '' }, 'VAULT_ADDR'],
    [{ ...NAMESPACE, VAULT_ROLE_ID: 'id' }, 'VAULT_ROLE_ID'],
    [{ ...NAMESPACE, VAULT_ROLE: 'web' }, 'VAULT_ROLE'],
    [{ ...NAMESPACE, POD_NAMESPACE: '' }, 'VAULT_APPROLE'],
    [{ ...NAMESPACE, RETRIEVE_TOKEN: 'false' }, 'RETRIEVE_TOKEN'],
    [{ ...OWN, VAULT_LOGIN_MOUNT: '../sys' }, 'VAULT_LOGIN_MOUNT'],
    [{ ...OWN, VAULT_LOGIN_TOKEN_FILE: 'eyJhbGci.eyJzdWIi.c2ln' }, 'VAULT_LOGIN_TOKEN_FILE'],
    [{ ...OWN, REVOKE_ON_EXIT: 'never' }, 'REVOKE_ON_EXIT'],
  ] as const) {
    const { problems } = read(environment);
    assert.deepEqual(
      problems.map(({ variable }) => variable),
      [expected],
    );
  }
});

test('VAULT_KV_FOLDER causes no warning with an existing role, where ./ needs it', () => {
  const login = { ...NAMESPACE, VAULT_ROLE_ID_LOGIN: '', VAULT_ROLE: 'web' };
  const { warnings } = read({ ...login, VAULT_KV_FOLDER: 'secret/apps' });
  assert.doesNotMatch(warnings.join(), /VAULT_KV_FOLDER/);
});
