import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import schema from '../../../../deploy/helm/vault-secrets/values.schema.json' with { type: 'json' };
import { report } from '../../../../src/cli/check/report.ts';
import { ENTRY_FIELDS } from '../../../../src/cli/common/lint/unrendered/writer-values.ts';
import { renderingFrom } from '../../../support/check-report.ts';

const valuesWith = (lines: string, name = 'vault-env') => ({
  podAnnotations: { [`pod.boostport.com/${name}`]: lines },
});
const parametersWith = (value: string) => [
  { name: String.raw`podAnnotations.pod\.boostport\.com/vault-env`, value },
];

const objectOf = (kind: string, spec: object) =>
  stringify({ apiVersion: 'example.io/v1', kind, metadata: { name: 'web' }, spec });
const reportOn = (text: string) =>
  report(
    { renderings: [renderingFrom({ file: 'web.yaml', text })], skipped: [] },
    { namespace: 'shop', strict: true },
  );
const findingsIn = (text: string) => reportOn(text).workloads.flatMap((one) => one.findings);

function findings(kind: string, spec: object, severity = 'mistake'): string {
  return findingsIn(objectOf(kind, spec))
    .filter((one) => one.severity === severity)
    .map(({ name, message }) => `${name}: ${message}`)
    .join('\n');
}

const inRelease = (lines: string, name?: string) =>
  findings('HelmRelease', { values: valuesWith(lines, name) });
const inApplication = (helm: object, severity?: string) =>
  findings('Application', { source: { helm } }, severity);

const VALID = 'A = ./db#a';
const BROKEN = `${VALID}\nB ./db#b`;
const broken = valuesWith(BROKEN);

test('a broken line is found in each form of inline values', () => {
  const source = { helm: { valuesObject: broken } };
  for (const found of [
    inRelease(BROKEN),
    inApplication({ valuesObject: broken }),
    inApplication({ values: stringify(broken) }),
    inApplication({ parameters: parametersWith(BROKEN) }),
    findings('Application', { sources: [{ ref: 'values' }, source] }),
    findings('ApplicationSet', { template: { spec: { source } } }),
    findings('HelmChart', { valuesContent: stringify(broken) }),
  ])
    assert.match(found, /^invalid-line: .*vault-env in podAnnotations, line 2: .*$/);
});

test('each annotation is parsed with its own syntax', () => {
  assert.match(inRelease('db = ./db'), /names no field/);
  assert.equal(inRelease('db = ./db', 'vault-secrets'), '');
  assert.match(inRelease('db [nope] = ./$(POD_NAME)', 'vault-secrets'), /nope/);
  assert.match(inRelease('db/a', 'vault-as-secret'), /line 1/);
  assert.match(inRelease(`${VALID}\n${VALID}`), /duplicate/);
});

for (const lines of [
  `A = \${SOURCE}`,
  `\${LINES:=\nA = ./db#a}`,
  'A = $(FOLDER)#a',
  'A = <path:kv/data/a#source>',
  '__LINES__',
  'ENC[AES256_GCM,data:AAAA,type:str]',
  '{{ .Values.name }} = ./{{ .Release.Name }}#a',
  '{{ include "lines" (dict\n  "a" 1\n) }}',
  'A =\n  {{- .Values.source }}',
  '{{ .Values.name -}}\n = ./db#a',
  `{{ if .Values.a }}\n${VALID}\n{{ else }}\nA = ./db#b\n{{ end }}`,
  'A = {{`{{ with secret "./db" }}{{ .Data.data.a }}{{ end }}`}}',
  'A = {{ with $db := secret "./$(POD_NAME)" }}{{ $db.Data.data.a }}{{ end }}',
  'A = {{ with secret "./db" }}{{ .Data.data.a }}@{{path.basename}}{{ end }}',
  'A = {{ with secret "./db" }}{{ .Data.data.$FIELD }}{{ end }}',
  'A = {{`{{ with secret "./db" }}`}}{{ .Values.url | upper }}{{`{{ end }}`}}',
  'A = {{`{{ with secret "./db" }}`}}\n{{- .Values.url -}}\n{{`{{ end }}`}}',
  `A = {{ '{{ with secret "./db" }}' }}{{ '{{ .Data.data.a }}{{ end }}' }}`,
  'A = {{ coalesce .Values.secret "./db" }}#a',
  '{{/*\nA = {{ with secret "./db" }}\n*/}}',
]) {
  test(`${JSON.stringify(lines)} passes, and doesn't hide a broken line after it`, () => {
    assert.equal(inRelease(lines), '');
    assert.match(
      inRelease(`${lines}\nB__C__D`),
      new RegExp(`line ${lines.split('\n').length + 1}:`),
    );
  });
}

for (const [template, problem] of [
  ['{{ with secret "./db" }}{{ .Data.data.a }}', /end/],
  ['{{ with secrte "./db" }}{{ .Data.data.a }}{{ end }}', /no function secrte/],
  ['{{ with secret "./db" }}{{ .Data.data.a | upper }}{{ end }}', /no function upper/],
] as const) {
  test(`${template} is an error, also in Helm's wrapper`, () => {
    for (const source of [template, `{{\`${template}\`}}`]) {
      const found = inRelease(`${VALID}\nB = ${source}`);
      assert.match(found, /^invalid-template: .*, line 2: in its template, column \d+: .*$/);
      assert.match(found, problem);
    }
  });
}

test('a port that the controllers refuse is a warning', () => {
  const warningFor = (port: string) =>
    findings('HelmRelease', { values: valuesWith(port, 'vault-init-port') }, 'warning');
  for (const port of ['80', '65536', 'http']) assert.match(warningFor(port), /from 1024 to 65535/);
  for (const port of ['1024', '65535', '$PORT', 'CHANGEME']) assert.equal(warningFor(port), '');
});

test('values that reach no pod pass', () => {
  assert.equal(inApplication({ values: stringify(broken), valuesObject: {} }), '');
  assert.equal(inApplication({ valuesObject: broken, parameters: parametersWith(VALID) }), '');
  assert.equal(inApplication({ valuesObject: { worker: { enabled: false, ...broken } } }), '');
  assert.equal(findings('ClusterPolicy', { values: valuesWith('?*') }), '');
});

test('values in a string cause no warning, so --strict passes without --accept', () => {
  for (const values of [stringify(valuesWith(VALID)), '{{ if .a }}\na: [', '*missing'])
    for (const severity of ['mistake', 'warning'])
      assert.equal(inApplication({ values }, severity), '');
});

test('a finding points to the broken line', () => {
  for (const spec of [
    { values: valuesWith(`\n${BROKEN}`) },
    { sources: [{}, { helm: { parameters: parametersWith(BROKEN) } }] },
    { source: { helm: { values: stringify(broken) } } },
  ]) {
    const yaml = objectOf('Application', spec);
    const [found] = findingsIn(yaml);
    assert.equal(yaml.split('\n')[(found?.location.line ?? 0) - 1]?.trim(), 'B ./db#b');
  }
});

test('an error in a disabled component is a warning', () => {
  const valuesObject = { worker: { enabled: false, ...broken } };
  assert.match(inApplication({ valuesObject }, 'warning'), /^invalid-line/);
});

test('invalid YAML in a string of values is an error, unless a template may repair it', () => {
  const values = stringify(valuesWith(VALID));
  assert.match(
    inApplication({ values: `a: "{{ .a }}"\n b: c\n${values}` }),
    /^invalid-yaml: .* line \d/,
  );
  for (const line of ['{{ if .a }}', 'a:{{ toYaml .a | nindent 2 }}', '%{ if a }', '<% if a %>'])
    assert.equal(inApplication({ values: `${line}\n${values}` }), '', line);
});

test('an annotation that reaches no pod still fails --strict', () => {
  const { podAnnotations: annotations } = valuesWith(VALID);
  for (const values of [annotations, { podLabels: annotations }, { ingress: { annotations } }])
    assert.equal(reportOn(objectOf('HelmRelease', { values })).ok, false);
});

test('a correct annotation passes --strict in the values, but not beside them', () => {
  const { ok, workloads } = reportOn(objectOf('HelmRelease', { values: valuesWith(VALID) }));
  assert.deepEqual([ok, workloads[0]?.result], [true, 'not fully checked']);
  assert.match(findings('HelmRelease', valuesWith(VALID), 'warning'), /^not-checked/);
});

for (const [key, value] of [
  ['pod.boostport.com/vault-envs', VALID],
  ['pod.bootsport.com/vault-env', VALID],
  ['pod.boostport.com/vault-rol', 'web'],
  ['pod.boostport.com/vault-refesh', '1m'],
  ['pod.boostport.com/owner', 'shop'],
  ['pod.boostport.com/vault-env', { A: './db#a' }],
] as const) {
  test(`${key}: ${JSON.stringify(value)} has the severity that it has in a pod`, () => {
    const annotations = { [key]: value };
    const pod = { kind: 'Pod', metadata: { annotations }, spec: { containers: [{ name: 'a' }] } };
    const said = (yaml: string) => findingsIn(yaml).map((one) => [one.severity, one.message]);
    const inPod = said(stringify(pod));
    assert.equal(inPod.length, 1);
    assert.deepEqual(said(objectOf('HelmRelease', { values: { annotations } })), inPod);
  });
}

test('a value that another file replaces passes', () => {
  for (const value of ['CHANGEME', 'set-by-overlay', '?*']) assert.equal(inRelease(value), '');
});

test("a setting's format is checked", () => {
  assert.match(inRelease('rolout', 'vault-on-change'), /^invalid-annotation: .* must be "restart"/);
  for (const value of ['rollout', 'ON_CHANGE'])
    assert.equal(inRelease(value, 'vault-on-change'), '');
});

test("a chart's own values, labels and embedded policies are left alone", () => {
  const values = {
    vaultEnv: 'A = ./db',
    rules: [{ pattern: valuesWith('rollout | restart', 'vault-on-change') }],
    env: [{ name: 'FROM_VAULT_ADDR' }],
    help: 'Add this:\npod.boostport.com/vault-env: NAME = PATH',
    podLabels: { 'pod.boostport.com/vault-envs': 'a' },
    extraObjects: [{ apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy', ...valuesWith('?*') }],
  };
  assert.deepEqual(findingsIn(objectOf('HelmRelease', { values })), []);
});

test("a virtual Secret in a chart's values gets no verdict, unless its name is wrong", () => {
  const on = (values: object) => reportOn(objectOf('HelmRelease', { values }));
  for (const values of [
    { auth: { existingSecret: 'from-vault.db' } },
    { auth: { existingSecret: 'db' }, ...valuesWith('db/ = ./db', 'vault-as-secret') },
  ]) {
    const { ok, secrets, coverage } = on(values);
    assert.deepEqual([ok, secrets, coverage.unrendered.length], [true, [], 1]);
  }
  for (const existingSecret of ['from-vault.DB', 'from-vault/db', 'fromvault.db'])
    assert.equal(on({ existingSecret }).ok, false, existingSecret);
});

test('a virtual Secret in valuesFrom still needs a real Secret', () => {
  const valuesFrom = [{ kind: 'Secret', name: 'from-vault.db' }];
  const { secrets } = reportOn(objectOf('HelmRelease', { valuesFrom }));
  assert.equal(secrets[0]?.result, 'needs a real Secret');
});

test("a writer's entries are checked, but not those of another chart", () => {
  const on = (chart: string, settings: object) =>
    findings('HelmRelease', { chart: { spec: { chart } }, values: { secrets: { settings } } });
  assert.match(on('vault-secrets', { form: './a' }), /form is unknown: the nearest name is from$/);
  assert.match(
    on('vault-secrets', { keys: { A: './a#b#c d' } }),
    /^invalid-entry: .* settings, A:/,
  );
  assert.equal(on('vault-secrets', { from: ['./a', '__PATH__'], keys: { A: './a#b' } }), '');
  assert.equal(on('vault-secrets', { path: 'secret/a', keys: ['a'] }), '');
  assert.equal(on('web', { form: './a' }), '');
});

test("the fields of a writer's entry are those of the chart's schema", () => {
  const { properties } = schema.properties.secrets.additionalProperties;
  assert.deepEqual(ENTRY_FIELDS.toSorted(), Object.keys(properties).sort());
});
