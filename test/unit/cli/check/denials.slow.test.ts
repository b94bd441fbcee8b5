/** `check` and `inject` fail for the workloads that the API server denies, and for none that it admits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { admit } from '../../../../src/cli/common/admission/admit.ts';
import { checkWorkloads } from '../../../../src/cli/common/lint/workloads.ts';
import { workloadsIn } from '../../../../src/cli/common/model/workloads.ts';
import { fewerIfBrief } from '../../../support/brief.ts';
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

const PARTS = fc.constantFrom(
  ...[
    '',
    ' ',
    '\t',
    '\r',
    '\u00a0',
    '\u200b',
    '"',
    "'",
    '=',
    ' = ',
    '#',
    '/',
    ',',
    ', B',
    '*',
    '.',
    ':',
    '[optional]',
    ' [0400] ',
  ],
  ...['a', 'b/c', '#d', ' e=f', ' g="h = i/j#k"', '?version=1', '$(POD_NAME)', '{{ "x" }}'],
);
const LINES = {
  env: ['A = b/c#d', 'A, B = b/c', 'A = {{ with secret "b/c" }}{{ .Data.d }}{{ end }}'],
  secrets: ['a = b/c', 'a/ = b/c', 'a = {{ with secret "b/c" }}{{ .Data.d }}{{ end }}'],
  'as-secret': ['db/ = b/c', 'db/a = b/c#d'],
};

test('the policy denies no line with which the app gets its secret', async () => {
  const edit = fc.tuple(fc.nat(), PARTS);
  for (const [key, samples] of Object.entries(LINES)) {
    const spec = key === 'as-secret' ? withApp({ env: [keyRef('A', 'a', { name: 'db' })] }) : {};
    const isSound = async (sample: string, edits: readonly (readonly [number, string])[]) => {
      const line = edits.reduce((text, [position, part]) => {
        const at = position % (text.length + 1);
        return text.slice(0, at) + part + text.slice(at);
      }, sample);
      const [one = assert.fail()] = workloadsIn(web({ [key]: line }, spec), () => 'shop');
      const { errors } = admit(one, 'secret/apps').warnings;
      if (errors.length === 0) return;
      assert.notDeepEqual(findingsFor(web({ [key]: line }, spec)), [], errors.join());
    };
    const lines = fc.constantFrom(...samples);
    await fc.assert(fc.asyncProperty(lines, fc.array(edit, { maxLength: 2 }), isSound), {
      seed: Number(process.env['SEED'] ?? 1),
      numRuns: fewerIfBrief(Number(process.env['FUZZ'] ?? 300)),
    });
  }
});
