import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { annotationsWithoutPod } from '../../../../src/cli/common/lint/rules/annotations.ts';
import { parseManifest } from '../../../../src/cli/common/manifests/manifests.ts';

const valuesWith = (lines: string, name = 'vault-env') => ({
  podAnnotations: { [`pod.boostport.com/${name}`]: lines },
});
const parametersWith = (value: string) => [
  { name: String.raw`podAnnotations.pod\.boostport\.com/vault-env`, value },
];

function findings(kind: string, spec: object, severity = 'mistake'): string {
  const object = { apiVersion: 'example.io/v1', kind, metadata: { name: 'web' }, spec };
  return annotationsWithoutPod(object)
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
    assert.match(found, /^invalid-line: .*vault-env in the value podAnnotations, line 2: .*$/);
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
  '{{ .Values.name }} = ./{{ .Release.Name }}#a',
  '{{ include "lines" (dict\n  "a" 1\n) }}',
  'A =\n  {{- .Values.source }}',
  '{{ .Values.name -}}\n = ./db#a',
  `{{ if .Values.a }}\n${VALID}\n{{ else }}\nA = ./db#b\n{{ end }}`,
  'A = {{`{{ with secret "./db" }}{{ .Data.data.a }}{{ end }}`}}',
]) {
  test(`${JSON.stringify(lines)} passes, and doesn't hide a broken line after it`, () => {
    assert.equal(inRelease(lines), '');
    assert.match(
      inRelease(`${lines}\nB__C__D`),
      new RegExp(`line ${lines.split('\n').length + 1}:`),
    );
  });
}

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

test('a finding points to the broken line, or to the string that contains the values', () => {
  for (const [spec, expected] of [
    [{ values: valuesWith(`\n${BROKEN}`) }, 'B ./db#b'],
    [{ sources: [{}, { helm: { parameters: parametersWith(BROKEN) } }] }, 'B ./db#b'],
    [{ source: { helm: { values: stringify(broken) } } }, 'values: |'],
  ] as const) {
    const yaml = stringify({ apiVersion: 'example.io/v1', kind: 'Application', spec });
    const [found] = parseManifest(yaml, 'web.yaml').objects.flatMap(annotationsWithoutPod);
    assert.equal(yaml.split('\n')[(found?.origin?.line ?? 0) - 1]?.trim(), expected);
  }
});
