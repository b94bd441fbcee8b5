/** `check -R` in the layouts whose pods it can't render, with the real kubectl and Helm. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { blocksIn } from '../support/docs/markdown.ts';
import { check } from '../support/real/check-command.ts';
import { chartFile, configMap, type Files } from '../support/real/repository.ts';

const [RIGHT, WRONG] = ['B = ./db#b', 'B = ./db'];
const indented = (text: string, spaces: number) => text.replace(/^(?=.)/gm, ' '.repeat(spaces));
const annotation = (line: string) => `pod.boostport.com/vault-env: |\n  A = ./db#a\n  ${line}\n`;
const values = (line: string) => `podAnnotations:\n${indented(annotation(line), 2)}`;
const patch = (name: string, line: string) =>
  `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\n  annotations:\n${indented(annotation(line), 4)}`;
const POD =
  'apiVersion: v1\nkind: Pod\nmetadata: { name: web }\nspec: { containers: [{ name: a, image: a }] }';
const object = (kind: string, spec: string) =>
  `apiVersion: example.io/v1\nkind: ${kind}\nmetadata: { name: web }\nspec:\n${indented(spec, 2)}`;
const release = (line: string) => object('HelmRelease', `values:\n${indented(values(line), 2)}`);
const readingFrom = (kind: string) =>
  object('HelmRelease', `valuesFrom: [{ kind: ${kind}, name: values }]`);
const WRAPPER = `${chartFile('web')}dependencies: [{ name: app, version: 1.0.0, repository: "oci://registry.example" }]`;
const REQUIRING: Files = {
  'web/Chart.yaml': chartFile('web'),
  'web/templates/a.yaml': configMap('{{ required "set host" .Values.host }}'),
};
const generated = (generator: string, kind: string, line: string): Files => ({
  'web/kustomization.yaml': `resources: [release.yaml]\n${generator}: [{ name: values, files: [values.yaml=prod.yaml], options: { disableNameSuffixHash: true } }]`,
  'web/release.yaml': readingFrom(kind),
  'web/prod.yaml': values(line),
});

const LAYOUTS: Record<string, (line: string) => Files> = {
  'a chart whose dependencies are missing': (line) => ({
    'web/Chart.yaml': WRAPPER,
    'web/values.yaml': `app:\n${indented(values(line), 2)}`,
  }),
  'further values of a chart with a required value': (line) => ({
    ...REQUIRING,
    'web/values-prod.yaml': values(line),
  }),
  'a template of that chart': (line) => ({
    ...REQUIRING,
    'web/templates/b.yaml': `kind: Pod\nmetadata:\n  {{- include "labels" . }}\n  annotations:\n${indented(annotation(line), 4)}{{- if .Values.a }}\n      A = ./other#a\n{{- end }}\n`,
  }),
  'values without a chart': (line) => ({ 'env/prod.yaml': values(line) }),
  'values in JSON': (line) => ({
    'prod.json': JSON.stringify(
      { podAnnotations: { 'pod.boostport.com/vault-env': line } },
      null,
      2,
    ),
  }),
  "helmfile's template": (line) => ({
    'helmfile.yaml': 'releases: [{ name: web, values: [prod.yaml.gotmpl] }]',
    'prod.yaml.gotmpl': `command: echo \${#list}\n{{ if eq .Environment.Name "prod" }}\nreplicas: {{ .Values.replicas }}\n{{ end }}\n${values(line)}`,
  }),
  'a HelmRelease': (line) => ({ 'web.yaml': release(line) }),
  'a HelmRelease outside the directory of its overlay': (line) => ({
    'prod/kustomization.yaml': '{ namespace: prod, resources: [../app/release.yaml] }',
    'app/release.yaml': release(line),
  }),
  'a ConfigMap of valuesFrom': (line) => ({
    'release.yaml': readingFrom('ConfigMap'),
    'values.yaml': `${configMap('values')}data:\n  values.yaml: |\n${indented(values(line), 4)}`,
  }),
  'a generated ConfigMap': (line) => generated('configMapGenerator', 'ConfigMap', line),
  'a generated Secret': (line) => generated('secretGenerator', 'Secret', line),
  "a patch in Flux's Kustomization": (line) => ({
    'apps.yaml': object(
      'Kustomization',
      `patches:\n- patch: |\n${indented(patch('web', line), 4)}`,
    ),
  }),
  'a patch with a misspelt name': (line) => ({
    'prod/kustomization.yaml': '{ resources: [web.yaml], patches: [{ path: patch.yaml }] }',
    'prod/web.yaml': POD,
    'prod/patch.yaml': patch('wbe', line),
  }),
  'a JSON patch for a remote base': (line) => ({
    'prod/kustomization.yaml': `resources: [https://git.example/base]
patches:
- target: { kind: Pod }
  patch: |
    - op: add
      path: /metadata/annotations/pod.boostport.com~1vault-env
      value: ${line}`,
  }),
  'a patch that no kustomization uses': (line) => ({
    'prod/kustomization.yaml': 'resources: [web.yaml]',
    'prod/web.yaml': POD,
    'prod/patch.yaml': patch('web', line),
  }),
};

function placeOf(files: Files, text: string): string {
  for (const [file, content] of Object.entries(files)) {
    const lines = typeof content === 'string' ? content.split('\n') : [];
    const index = lines.findIndex((line) => line.includes(text));
    if (index >= 0) return `${file}:${index + 1}`;
  }
  return assert.fail(text);
}

/** The layouts with a chart or an overlay that can't be rendered. */
const FAILING: Record<string, string> = {
  'a chart whose dependencies are missing': 'web',
  'further values of a chart with a required value': 'web/values-prod.yaml',
  'a template of that chart': 'web',
  'a patch with a misspelt name': 'prod',
  'a JSON patch for a remote base': 'prod',
};

for (const [layout, filesWith] of Object.entries(LAYOUTS)) {
  const failing = FAILING[layout];
  test(`${layout}: a correct line ${failing ? 'fails until it is excluded' : 'passes and is listed'}, and an invalid one fails with its location`, async () => {
    const place = placeOf(filesWith(WRONG), WRONG);
    const listed = await check(filesWith(RIGHT), '-R . --strict --accept not-checked');
    assert.match(listed, /^. Checked 0 workloads in full\. 1 input that requests secrets was not/);
    assert.ok(listed.includes(`${place.replace(/:.*/, '')} (checked only for syntax)`), listed);
    assert.match(listed, failing ? RegExp(`^1 .*checked: ${failing}\\. .*--exclude`, 's') : /^0 /);
    if (failing) assert.match(await check(filesWith(RIGHT), `-R . --exclude ${failing}`), /^0 /);
    assert.match(await check(filesWith(RIGHT), '-R . --require-rendered'), /^1 .*--exclude PATH/s);
    const failed = await check(filesWith(WRONG), '-R .');
    assert.match(failed, new RegExp(`^1 .*\n  ${place}: [^\n]*\\[invalid-line\\]`, 's'));
  });
}

const RENDERED: Files = {
  'base/kustomization.yaml': '{ resources: [web.yaml], patches: [{ path: patch.yaml }] }',
  'base/web.yaml': POD,
  'base/patch.yaml': patch('web', RIGHT),
};

test("what doesn't concern us becomes one line, and passes --require-rendered", async () => {
  const files = {
    ...RENDERED,
    ...REQUIRING,
    'other/Chart.yaml': WRAPPER,
    'other/values.yaml': `# ${values(WRONG).replaceAll('\n', '\n# ')}\nrepository: example/vault-secrets-operator`,
    'other/values.schema.json': '{ "properties": { "pod.boostport.com/vault-env": {} } }',
    'remote/kustomization.yaml': 'resources: [https://git.example/base]',
    'README.md': values(WRONG),
    'README.md.gotmpl': values(WRONG),
    '.github/workflows/a.yml': 'run: kubernetes-vault check --accept from-vault.db',
  };
  assert.match(
    await check(files, '-R . --strict --require-rendered'),
    /^0 Checked 1 workload in full\.\n\nPod shop\/web.*\n\nSkipped 4 unrendered inputs with no request.*\n$/,
  );
});

const CASES: readonly (readonly [what: string, files: Files, words: string, expected: RegExp])[] = [
  [
    'an overlay is listed although another one renders its base',
    {
      ...RENDERED,
      'dev/kustomization.yaml': 'resources: [../base]',
      'prod/kustomization.yaml': '{ namespace: prod, resources: [../base, https://git.example/a] }',
    },
    '-R .',
    /^1 Checked 1 workload in full\. 1 input .*\n {2}prod: it has a remote reference.*\n\n/,
  ],
  [
    'a chart that renders only with its further values counts as rendered',
    {
      ...REQUIRING,
      'web/templates/b.yaml': `${patch('web', RIGHT)}spec: { containers: [{ name: a, image: a }] }`,
      'web/values-prod.yaml': 'host: a',
    },
    '-R . --require-rendered',
    /^0 Checked 1 workload in full\.\n/,
  ],
  [
    'an excluded file is not checked',
    { 'web/Chart.yaml': WRAPPER, 'web/values.yaml': values(WRONG) },
    '-R . --require-rendered --exclude web/values.yaml',
    /^0 /,
  ],
  [
    "invalid YAML in a chart's further values fails",
    { 'web/Chart.yaml': WRAPPER, 'web/values-prod.yaml': `${values(RIGHT)}a: {{ b }}: [` },
    '-R .',
    /^2 .*values-prod.yaml/s,
  ],
  [
    'invalid YAML in values without a chart fails',
    { 'prod.yaml': `a: [\n${values(RIGHT)}` },
    '-R .',
    /^2 .*prod.yaml is not valid YAML on line/s,
  ],
  [
    'invalid YAML in the values of a generated ConfigMap fails',
    {
      ...generated('configMapGenerator', 'ConfigMap', ''),
      'web/prod.yaml': `${values(RIGHT)}a: "b\n`,
    },
    '-R .',
    /^1 .*web\/prod.yaml:5: .*\[invalid-yaml\]/s,
  ],
  [
    'the same error in two files is reported for each',
    {
      'kustomization.yaml': '{ namePrefix: x-, resources: [a.yaml, b.yaml] }',
      'a.yaml': release(WRONG),
      'b.yaml': release(WRONG).replace('web', 'api'),
    },
    '-R .',
    /^1 .*x-api.*b.yaml:9: .*x-web.*a.yaml:9: /s,
  ],
  [
    "a template's comment is not checked",
    { ...REQUIRING, 'web/templates/_a.tpl': `{{/*\nUsage:\n${values(WRONG)}*/}}` },
    '-R . --require-rendered',
    /^0 /,
  ],
  [
    'values with a kind are no manifest',
    { 'a.yaml': `kind: DaemonSet\n${values(RIGHT)}` },
    '-R . --strict',
    /^0 /,
  ],
  [
    "a chart may pass an annotation on to an Application's values",
    {
      'Chart.yaml': chartFile('apps'),
      'templates/a.yaml': object(
        'Application',
        'source:\n  helm:\n    values: {{ toYaml .Values | quote }}',
      ),
      'values-prod.yaml': values(RIGHT),
    },
    '-R . --strict',
    /^0 /,
  ],
  ['all manifests may be excluded', RENDERED, '-R . --require-rendered --exclude base', /^0 /],
  [
    'advice on a grant begins with the namespace, although -n is given',
    { 'a.yaml': `${patch('a', 'B = secret/other#b')}spec: { containers: [{ name: a }] }` },
    '-R .',
    /warning: the check assumes the namespace shop/,
  ],
  [
    'YAML that only Helm accepts is still checked',
    { 'prod.yaml': `a: [\nb]\n${values(WRONG)}` },
    '-R .',
    /^1 .*prod.yaml:6: /s,
  ],
  [
    'a virtual Secret in a ConfigMap of valuesFrom gets no verdict',
    {
      ...generated('configMapGenerator', 'ConfigMap', ''),
      'web/prod.yaml': 'existingSecret: from-vault.db',
    },
    '-R . --strict',
    /^0 .*web\/prod.yaml \(checked only for syntax\)/s,
  ],
  [
    "a writer's entry in a parent chart is checked",
    {
      'web/Chart.yaml': WRAPPER,
      'web/values.yaml': 'vault-secrets:\n  secrets:\n    a: { form: ./a }',
    },
    '-R .',
    /^1 .*web\/values.yaml:3: .*\[invalid-entry\]/s,
  ],
];
for (const [what, files, words, expected] of CASES)
  test(what, async () => assert.match(await check(files, words), expected));

test('a kubectl that always fails is reported first, and fails the check', async () => {
  const files = { ...RENDERED, '../bin/README': '', '../bin/kubectl': { link: '/bin/false' } };
  const output = await check(files, '-R .', false, '../bin');
  assert.match(output, /^1 Checked 0 workloads in full\. 1 input .*\n {2}base: kubectl kustomize/);
});

const guide = readFileSync(new URL('../../docs/how-to/gitops.md', import.meta.url), 'utf8');
const filesOfGuide = (paths: RegExp): [string, string][] =>
  blocksIn(guide, 'yaml').flatMap((block) => {
    const path = /^# (\S+)/.exec(block)?.[1] ?? '';
    return paths.test(path) ? [[path, block]] : [];
  });

for (const [tool, files] of [
  ['Flux', filesOfGuide(/^shop/)],
  [
    'Argo CD',
    filesOfGuide(/^shop\/|^shop-secrets\/values|^cluster\//).filter(
      ([, one]) => !one.includes('fluxcd'),
    ),
  ],
] as const) {
  test(`gitops.md's files for ${tool} pass, and fail with a misspelt field in the writer's entry`, async () => {
    assert.match(await check(Object.fromEntries(files), '-R . --strict'), /^0 /);
    const planted = files.map(([path, content]) => [path, content.replace('from:', 'form:')]);
    assert.match(
      await check(Object.fromEntries(planted), '-R .'),
      /^1 .*shop-secrets\/values.yaml:5: .*the nearest name is from/s,
    );
  });
}
