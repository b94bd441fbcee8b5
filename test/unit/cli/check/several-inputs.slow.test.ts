/** Which objects of another input count for a workload. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatReport } from '../../../../src/cli/check/format.ts';
import { report } from '../../../../src/cli/check/report.ts';
import { webWith } from '../../../support/check.ts';
import { renderingFrom } from '../../../support/check-report.ts';

const OPTIONS = { namespace: 'shop', strict: true };

function overlay(path: string, items: readonly object[]) {
  return renderingFrom({
    file: path,
    text: JSON.stringify({ items }),
    input: { kind: 'kustomization', path },
  });
}

function app(name: string, web: ReturnType<typeof webWith>, label = name) {
  const copy = structuredClone(web);
  Object.assign(copy.spec.template.metadata, { labels: { a: 'shared', app: label } });
  return { ...copy, metadata: { name } };
}

const referring = (name: string, ours = {}) =>
  webWith(ours, { env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }] });
const configMap = (name: string, a = '{{ (secret "./db").Data.data.a }}') => ({
  kind: 'ConfigMap',
  metadata: { name },
  data: { a },
});
const policy = (egress: object[], matchLabels = {}) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  spec: { podSelector: { matchLabels }, policyTypes: ['Egress'], egress },
});
const [deny, allow] = [policy([]), policy([{}])];
const files = configMap('files');
const templated = webWith({ templates: 'files' });
const plain = webWith({ env: 'A = ./db#a' });
const virtual = referring('from-vault.db');
const defining = referring('db', { 'as-secret': 'db/ = ./db' });
const [typo, real] = [
  referring('from-vault-db'),
  { kind: 'Secret', metadata: { name: 'from-vault-db' } },
];
const scaler = { kind: 'ScaledObject', spec: { scaleTargetRef: { name: 'web' } } };

for (const [what, prod, other, passes] of [
  [
    'a renamed ConfigMap',
    [app('prod-web', templated), configMap('prod-files')],
    [templated, files],
    false,
  ],
  ["a variant's ConfigMap", [templated], [templated, files], false],
  ['its own broken ConfigMap', [templated, configMap('files', '{{ if }}')], [files], false],
  ['a shared ConfigMap', [templated, configMap('more-files')], [files], true],
  ["another app's ConfigMap", [templated], [app('api', templated), files], true],
  [
    "a variant's policy that allows",
    [app('prod-web', plain, 'web'), deny],
    [app('web', plain), allow],
    false,
  ],
  ["a variant's policy that denies", [virtual], [virtual, deny], true],
  ['a shared policy that allows', [plain, deny], [allow], true],
  [
    'a shared policy that denies',
    [app('web', virtual)],
    [policy([], { app: 'web', a: 'shared' })],
    false,
  ],
  ["a variant's autoscaler", [virtual], [virtual, scaler], true],
  ['a shared autoscaler', [virtual], [scaler], false],
  ["a variant's Secret", [typo], [typo, real], false],
  ['a shared Secret', [typo], [real], true],
  ['a real Secret that is virtual in a variant', [referring('db')], [defining], true],
  ["another app's virtual Secret", [app('api', referring('db'))], [defining], false],
  [
    'a mention of a Secret that another input uses',
    [{ kind: 'ServiceAccount', secrets: [{ name: 'from-vault.db' }] }],
    [virtual],
    true,
  ],
] as const) {
  test(`an overlay ${passes ? 'passes' : 'fails'} with ${what}`, () => {
    const both = [overlay('prod', prod), overlay('other', other)];
    for (const renderings of [both, both.toReversed()]) {
      const result = report({ renderings, skipped: [] }, OPTIONS);
      const fails = [...result.secrets, ...result.workloads].some(
        ({ ok, location }) => !ok && location.kustomization === 'prod',
      );
      assert.equal(!fails, passes, formatReport(result));
    }
  });
}

test('a Secret that only another overlay uses gets a note, but fails alone', () => {
  const dev = overlay('dev', [webWith({ 'as-secret': 'db/ = ./db' })]);
  const both = report({ renderings: [dev, overlay('prod', [defining])], skipped: [] }, OPTIONS);
  assert.ok(both.ok, formatReport(both));
  assert.match(formatReport(both), /Note: db reaches no pod in dev,/);
  assert.ok(!report({ renderings: [dev], skipped: [] }, OPTIONS).ok);
});

function failingFiles(contents: Record<string, readonly object[]>): (string | undefined)[] {
  const rendering = renderingFrom(
    ...Object.entries(contents).map(([file, items]) => ({ file, text: JSON.stringify({ items }) })),
  );
  const { workloads } = report({ renderings: [rendering], skipped: [] }, OPTIONS);
  return workloads.filter(({ ok }) => !ok).map(({ location }) => location.file);
}

const broken = configMap('files', '{{ if }}');

test('each copy of a workload in plain files gets the nearest ConfigMap', () => {
  const directories = {
    'dev/apps/web.yaml': [templated],
    'dev/config/files.yaml': [broken],
    'prod/apps/web.yaml': [templated],
    'prod/config/files.yaml': [files],
  };
  assert.deepEqual(failingFiles(directories), ['dev/apps/web.yaml']);
  const siblings = { 'dev.yaml': [templated, files], 'prod.yaml': [templated, broken] };
  assert.deepEqual(failingFiles(siblings), ['prod.yaml']);
});

test('a workload without a copy gets the last ConfigMap, as it does from kubectl', () => {
  assert.deepEqual(
    failingFiles({ 'a/web.yaml': [templated, broken], 'b/files.yaml': [files] }),
    [],
  );
});

test('twice as many apps take twice as many reads of their objects', () => {
  const readsFor = (length: number) => {
    let reads = 0;
    const get = (object: object, key: string | symbol): unknown => {
      reads += 1;
      return Reflect.get(object, key);
    };
    const items = Array.from({ length }, (_, index) => `app-${index}`).flatMap((name) => [
      app(name, referring(`from-vault.${name}`, { templates: name })),
      configMap(name),
      policy([{}], { a: 'shared', app: name }),
    ]);
    const rendering = overlay('prod', items);
    const objects = rendering.objects.map((one) => new Proxy<typeof one>(one, { get }));
    assert.ok(report({ renderings: [{ ...rendering, objects }], skipped: [] }, OPTIONS).ok);
    return reads;
  };
  assert.ok(readsFor(20) <= 2 * readsFor(10));
});
