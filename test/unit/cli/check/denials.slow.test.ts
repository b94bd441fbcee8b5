/** `check` and `inject` fail for the workloads that the API server denies, and for none that it admits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkWorkloads } from '../../../../src/cli/common/lint/workloads.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { LOGINS, podAskingFor, withApp } from '../../../support/inject/pods.ts';
import { keyRef, mounting } from '../../../support/inject/references.ts';
import { ADMITTED, DENIED, KV, LEASE, web } from '../../../support/inject/workload-errors.ts';

const SETTINGS = { ...LOGINS, fromVault: 'secret/apps/{namespace}' };
const policy = policyWith(SETTINGS);

function findingsFor(object: KubeObject, severity = 'mistake'): (string | undefined)[] {
  return checkWorkloads([object], { namespace: 'shop' })
    .flatMap(({ findings }) => findings)
    .filter((one) => one.severity === severity)
    .map(({ name }) => name);
}

for (const [what, { object, message, corrected }] of Object.entries(DENIED)) {
  test(`${what} is an error until the advice is followed`, async () => {
    const { code, stdout, stderr } = await inject(policy, object);
    assert.deepEqual([code, stdout], [2, '']);
    assert.ok(stderr.includes(message), stderr);
    assert.equal((await inject(policy, corrected)).code, 0);
    // The verdict on the virtual Secret reports envFrom.
    assert.equal(findingsFor(object).length, what.startsWith('envFrom') ? 0 : 1);
    assert.deepEqual(findingsFor(corrected), []);
  });
}

for (const [what, object] of Object.entries(ADMITTED)) {
  test(`${what} is no error`, async () => {
    const { code, stderr } = await inject(policy, object);
    assert.equal(code, 0, stderr);
    assert.deepEqual(findingsFor(object), []);
  });
}

test('a harmless typo is a warning', async () => {
  const object = web({ env: KV, onchange: 'restart' });
  assert.match((await inject(policy, object)).stderr, /^warning: .*vault-onchange is unknown/);
  assert.deepEqual(findingsFor(object, 'warning'), ['unknown-annotation']);
});

test('a bare pod with a variable that expires gets a warning', async () => {
  const pod = podAskingFor({ env: LEASE });
  assert.match((await inject(policy, pod)).stderr, /^warning: .*vault-on-change: restart/);
  assert.ok(findingsFor(pod, 'warning').includes('expiring-variable'));
});

test('check also finds a secret that expires in the ConfigMap of templates', () => {
  const data = {
    'db.conf': '{{ with secret "database/static-creds/web" }}{{ .Data.password }}{{ end }}',
  };
  const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'files' }, data };
  const namesWith = (onChange: string) =>
    checkWorkloads([web({ templates: 'files', 'on-change': onChange }), configMap], {
      namespace: 'shop',
    })
      .flatMap(({ findings }) => findings)
      .filter(({ severity }) => severity === 'mistake')
      .map(({ name }) => name);
  assert.deepEqual([namesWith('rollout'), namesWith('restart')], [['expiring-variable'], []]);
});

test('a path in a KV engine that the installation knows is never taken for a lease', async () => {
  const object = web({ env: 'A = legacy/creds/db#a' });
  assert.match((await inject(policy, object)).stderr, /^error: .*vault-on-expiry: ignore/);
  assert.equal((await inject(policyWith({ ...SETTINGS, kvEngines: ['legacy'] }), object)).code, 0);
});

test('a request in kube-system is an error, unless inject has served it', async () => {
  const object = web({ env: KV });
  object.metadata.namespace = 'kube-system';
  assert.deepEqual(findingsFor(object), ['unserved-namespace']);
  assert.deepEqual(findingsFor(await injected(policy, object)), []);
});

test('an app that mounts the ConfigMap of its templates fails the check, but can be injected', async () => {
  for (const source of [
    { configMap: { name: 'files' } },
    { projected: { sources: [{ configMap: { name: 'files' } }] } },
  ]) {
    const object = web({ templates: 'files' }, mounting(source));
    assert.deepEqual(findingsFor(object), ['mounted-template']);
    assert.match((await inject(policy, object)).stderr, /^warning: .* mounts the ConfigMap files/);
    assert.deepEqual(findingsFor(web({ templates: 'other' }, mounting(source))), []);
  }
});

test('an error that no rule and no verdict knows fails the check', () => {
  const spec = {
    ...withApp({ env: [keyRef('A', 'a')] }),
    volumes: [{ name: 'kubernetes-vault-env' }],
  };
  assert.deepEqual(findingsFor(web({}, spec)), ['invalid-reference']);
});
