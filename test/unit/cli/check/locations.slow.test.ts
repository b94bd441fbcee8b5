/** Where `check` locates its findings, in text and in JSON. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { formatReport } from '../../../../src/cli/check/format.ts';
import { report } from '../../../../src/cli/check/report.ts';
import type { Source } from '../../../../src/cli/common/manifests/origins.ts';
import { webWith, withTemplates } from '../../../support/check.ts';
import { renderingFrom } from '../../../support/check-report.ts';

const check = (...sources: Source[]) =>
  report({ renderings: [renderingFrom(...sources)], skipped: [] }, { namespace: 'shop' });
const yaml = (...objects: object[]) =>
  objects.map((one) => `---\n# A comment\n${stringify(one, { lineWidth: 0 })}`).join('');
const json = (object: object) => JSON.stringify(object, null, '\t');

const ENV = 'pod.boostport.com/vault-env';
const env = 'A = ./db#a';
const other = { kind: 'Secret', metadata: { name: 'other' }, stringData: { a: 'hunter2' } };
const broken = webWith({ env: `\n${env}\n# B\n\nBAD\n` });
const withLine = (line: string) => yaml(webWith({ env: `${env}\n${line}\n` }));
const pod = (annotations: string) =>
  `kind: Pod\nspec: { containers: [{ name: web }] }\nmetadata:\n  annotations:\n    ${annotations}\n`;
const envFrom = [{ secretRef: { name: 'from-vault.db' } }];

for (const [what, text, culprit] of [
  ['a line in a later document', `---\n${yaml(other, broken)}`, 'BAD'],
  ['a line with CRLF', yaml(other, broken).replaceAll('\n', '\r\n'), 'BAD'],
  ['a line in nested Lists', yaml({ items: [other, { items: [other, broken] }] }), 'BAD'],
  [
    'an annotation in a stream of JSON',
    `\n\n${json(other)}\n\n\n${json(other)}${json(broken)}`,
    'BAD',
  ],
  ['a folded annotation', pod(`${ENV}: >\n      ${env}\n\n      BAD`), ENV],
  [
    'a merged annotation',
    `x: &x\n  pod.boostport.com/vault-refresh: BAD\n${pod(`<<: [*x]\n    ${ENV}: ${env}`)}`,
    'BAD',
  ],
  [
    'a pod in a custom resource',
    yaml({ kind: 'Flow', spec: { tasks: [webWith({ env }).spec, broken.spec] } }),
    'BAD',
  ],
  ['a template in a line', withLine('BAD = {{ if }}'), 'BAD'],
  ['a path that needs a grant', withLine('B = kv/BAD#a'), 'BAD'],
  ['a template in a ConfigMap', yaml(...withTemplates({ a: 'one\ntwo\n{{ if }}\n' })), '{{ if'],
  ['a missing ConfigMap', yaml(webWith({ env, templates: 'bad' })), 'bad'],
  ['an invalid setting', yaml(webWith({ env, 'on-change': 'BAD' })), 'BAD'],
  ['an unknown annotation', yaml(webWith({ env, evn: 'BAD' })), 'BAD'],
  ['a misplaced annotation', yaml(webWith({ env }, { annotations: { [ENV]: 'BAD' } })), 'BAD'],
  ['a duplicate key', pod(`${ENV}: ${env}\n    ${ENV}: BAD = ./db#b`), 'BAD'],
  ['a reference', yaml(other, webWith({}, { envFrom })), 'from-vault'],
  ['an unused definition', yaml(webWith({ 'as-secret': 'bad/ = ./db' })), 'bad'],
  [
    'a whole workload',
    yaml(other, { ...webWith({ env }), metadata: { namespace: 'kube-system' } }),
    'Deployment',
  ],
] as const) {
  test(`check locates ${what}`, () => {
    const line = text.split('\n').findIndex((one) => one.includes(culprit)) + 1;
    const printed = formatReport(check({ file: 'web.yaml', text }));
    assert.equal(/^ {2}(\S+): /m.exec(printed)?.[1], `web.yaml:${line}`, printed);
  });
}

test('identical objects in two files each get their own findings', () => {
  const text = pod('pod.boostport.com/vault-secrets: a = ./db #a');
  const { workloads } = check({ file: 'a.yaml', text }, { file: 'b.yaml', text });
  const files = workloads.map(({ findings }) => findings.map(({ location }) => location.file));
  assert.deepEqual(files, [['a.yaml'], ['b.yaml']]);
});

test("a chart is named without its URL's credentials, and without the lines of Helm's output", () => {
  const input = {
    kind: 'chart',
    path: 'https://me:hunter2@example.com/web.tgz?sig=hunter2',
  } as const;
  assert.match(
    formatReport(check({ file: 'output', text: yaml(broken), input })),
    /^Deployment shop\/web: has errors \(chart https:\/\/example.com\/web.tgz\)\n {2}the annotation/,
  );
});

test('JSON has only documented keys, and no value of a Secret', () => {
  const text = yaml(other, broken, webWith({}, { envFrom }));
  const printed = formatReport(check({ file: 'web.yaml', text }), 'json');
  const reference = readFileSync('docs/how-to/check-in-ci.md', 'utf8');
  for (const [, key] of printed.matchAll(/^ *"(\w+)":/gm))
    assert.ok(reference.includes(`\`${key}\``), key);
  assert.doesNotMatch(printed, /hunter2/);
  assert.partialDeepStrictEqual(JSON.parse(printed), {
    ok: false,
    secrets: [{ name: 'from-vault.db', result: 'needs a real Secret', ok: false, accepted: false }],
    workloads: [
      {
        name: 'Deployment shop/web',
        location: { file: 'web.yaml', line: 10 },
        findings: [{ severity: 'mistake', name: 'invalid-line' }],
      },
    ],
  });
});
