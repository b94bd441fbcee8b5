/** `check` in a whole repository and as a pre-commit hook, with the real kubectl and Helm. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '../support/execute.ts';
import { check } from '../support/real/check-command.ts';
import { chartFile, configMap, type Files, repositoryWith } from '../support/real/repository.ts';

const [RIGHT, WRONG] = ['DB = ./db#password', 'DB = ./db'];
const patch = (name: string, line: string) => `apiVersion: v1
kind: Pod
metadata:
  name: ${name}
  annotations:
    pod.boostport.com/vault-env: ${line}
`;
const pod = (name: string, line: string) =>
  `${patch(name, line)}spec: { containers: [{ name: app, image: app }] }\n`;
const overlay = (name: string, line: string): Files => ({
  [`overlays/${name}/kustomization.yaml`]: `{ namespace: ${name}, resources: [../../base], patches: [{ path: patch.yaml }] }`,
  [`overlays/${name}/patch.yaml`]: patch('web', line),
});

const TOOLS: Files = {
  'skaffold.yaml': 'apiVersion: skaffold/v4beta11\nkind: Config\n',
  'tsconfig.json': '{\n  // A comment: this is no YAML.\n  "strict": true, /* a: b */\n}',
  '.vscode/launch.json': '{\n\t// See: the manual\n\t"group": { "kind": "build" }\n}',
  'README.md': '# Shop',
  Makefile: 'all:\n\ttrue',
};
const OVERLAYS: Files = {
  'base/kustomization.yaml': 'resources: [web.yaml]',
  'base/web.yaml': pod('web', 'each overlay replaces this'),
  ...overlay('dev', RIGHT),
  ...overlay('prod', RIGHT),
};
const CHART: Files = {
  'chart/Chart.yaml': chartFile('api'),
  'chart/values.yaml': `env: ${RIGHT}`,
  'chart/templates/api.yaml': pod('api', '{{ .Values.env | quote }}'),
};
const LINKED: Files = {
  'real/web.yaml': pod('web', WRONG),
  'real/loop': { link: '../real' },
  'apps/api.yaml': pod('api', RIGHT),
  'apps/up': { link: '..' },
  'apps/web': { link: '../real' },
};
const SHOP: Files = { ...TOOLS, ...OVERLAYS, ...CHART };
const PLANTED: Files = {
  ...SHOP,
  ...overlay('dev', WRONG),
  ...overlay('prod', WRONG),
  'chart/values.yaml': `env: ${WRONG}`,
};
const BROKEN = `${configMap('broken')} data: [`;
const MENTION = 'repository: example/vault-secrets-operator # from-vault.db';

const podsIn = (output: string) =>
  output
    .match(/(?<=Pod )\w+\/\w+/g)
    ?.sort()
    .join(' ');

test('a repository with a chart, two overlays and the files of other tools passes', async () => {
  const output = await check(
    { ...SHOP, 'node_modules/a/a.yaml': BROKEN, '.git/a.yaml': BROKEN },
    '-R . --strict',
  );
  assert.match(output, /^0 /);
  assert.equal(podsIn(output), 'dev/web prod/web shop/api');
  assert.doesNotMatch(output, /Rendering/);
});

test('a missing Helm or kubectl fails the check only if what it would render asks for secrets', async () => {
  const withoutPrograms = (files: Files) => check(files, '-R .', false, '/nonexistent');
  assert.match(await withoutPrograms(CHART), /^2 .*chart requests secrets.*put Helm.*--exclude/s);
  assert.match(await withoutPrograms(OVERLAYS), /^2 .*put kubectl/s);
  const unrelated = {
    'a/Chart.yaml': chartFile('a'),
    'a/values.yaml': MENTION,
    'b/kustomization.yaml': 'resources: []',
  };
  assert.match(await withoutPrograms({ ...unrelated, 'web.yaml': pod('web', RIGHT) }), /^0 /);
});

test('an error in the chart and in each overlay is located', async () => {
  const output = await check(PLANTED, '-R . --strict');
  assert.match(output, /^1 /);
  for (const place of ['chart chart', 'kustomization overlays/dev', 'kustomization overlays/prod'])
    assert.match(output, new RegExp(`${place}.*\n.*invalid-`));
});

for (const [words, pods] of [
  ['-R base/web.yaml', 'dev/web prod/web'],
  ['-R base/kustomization.yaml overlays/dev/patch.yaml', 'dev/web prod/web'],
  ['-R overlays/dev', 'dev/web'],
  ['overlays/prod/patch.yaml tsconfig.json', 'prod/web'],
  ['base/web.yaml', 'shop/web'],
  ['chart/values.yaml', 'shop/api'],
  ['-R README.md chart/templates/api.yaml', 'shop/api'],
  ['./chart', 'shop/api'],
  ['overlays/dev chart', 'dev/web shop/api'],
] as const) {
  test(`check ${words} finds the errors of ${pods}`, async () => {
    const output = await check(PLANTED, words);
    assert.match(output, /^1 /);
    assert.equal(podsIn(output), pods);
  });
}

const K8S = 'k8s/web.yaml';
const BESIDE: Files = { 'a.yaml': pod('a', RIGHT), [K8S]: pod('web', RIGHT) };
const CASES: readonly (readonly [what: string, files: Files, words: string, expected: RegExp])[] = [
  ['files that are no manifests pass', TOOLS, 'Makefile README.md --strict', /^0 /],
  ['JSON with comments is skipped', { ...TOOLS, 'web.yaml': pod('web', RIGHT) }, '.', /^0 Pod/],
  [
    'values without a chart are listed',
    { 'values.yaml': 'secret: from-vault.db' },
    'values.yaml',
    /^0 .*values.yaml.*RELEASE CHART/s,
  ],
  [
    'a Jinja template is listed',
    { 'a.yaml': `{% if a %}\n${configMap('a')}` },
    '-R . -o json',
    /^0 .*a.yaml.*template/s,
  ],
  [
    'each broken manifest fails',
    { 'a/a.yaml': BROKEN, 'b.json': '{"apiVersion": "v1", "kind": "Pod"' },
    '-R .',
    /^2 .*a.yaml is not valid.*b.json is not valid.*add --exclude/s,
  ],
  [
    'a broken base fails',
    { ...OVERLAYS, 'base/web.yaml': BROKEN },
    '-R .',
    /^2 .*base\/web.yaml is not valid/s,
  ],
  [
    'a broken kustomization fails',
    { 'kustomization.yaml': 'resources: [' },
    '-R .',
    /^2 .*is not valid/s,
  ],
  [
    'a broken template fails',
    { ...CHART, 'chart/templates/b.yaml': '{{ if }}' },
    '-R .',
    /^2 .*parse error/s,
  ],
  [
    "a discovered chart's lookups are traced",
    {
      ...CHART,
      'chart/templates/b.yaml': configMap(
        'a{{ if lookup "v1" "Secret" "shop" "from-vault.db" }}b{{ end }}',
      ),
    },
    '-R .',
    /^1 .*\n\nfrom-vault.db: needs a real Secret/,
  ],
  [
    'excluded paths are skipped',
    { ...PLANTED, 'a/testdata/.b.yaml': BROKEN },
    '-R . --exclude ./chart/ --exclude overlays/dev --exclude **/testdata',
    /^1 Checked 1 workload in full\.\n\nPod prod\/web(?!.*Pod )/s,
  ],
  ['an empty file fails', { 'out.yaml': '' }, 'out.yaml', /^2 .*has no objects/s],
  [
    'further values are applied',
    { ...CHART, 'chart/values-prod.yaml': `env: ${WRONG}` },
    'chart/values-prod.yaml',
    /^1 .*values-prod.yaml/s,
  ],
  [
    'a subchart gets the values of its parent',
    {
      'Chart.yaml': chartFile('a'),
      'values.yaml': 'b: { name: b }',
      'charts/b/Chart.yaml': chartFile('b'),
      'charts/b/templates/b.yaml': configMap('{{ required "name" .Values.name }}'),
      [K8S]: pod('web', RIGHT),
    },
    '-R .',
    /^0 Checked 1 workload in full\.\n\nPod shop\/web[^\n]*\n$/,
  ],
  [
    'a chart that requires values is listed',
    { 'Chart.yaml': chartFile('a'), 'templates/a.yaml': '{{ required "set host" .Values.host }}' },
    '-R . --strict -o json',
    /^0 .*set host/s,
  ],
  [
    'a library chart is listed',
    { 'a/Chart.yaml': `${chartFile('a')}type: library` },
    '-R . --strict -o json',
    /^0 .*library chart/s,
  ],
  [
    'an unused component is listed',
    {
      'a/kustomization.yaml': '{ kind: Component, patches: [{ path: a.yaml }] }',
      'a/a.yaml': patch('web', RIGHT),
    },
    '-R . --strict',
    /^0 .*is a component/s,
  ],
  [
    'a cycle is listed',
    { 'a/kustomization.yaml': 'resources: [../b]', 'b/kustomization.yaml': 'resources: [../a]' },
    '-R . -o json',
    /^0 .*kustomize a failed/s,
  ],
  [
    'the rest of a list with a missing entry is checked',
    { 'kustomization.yaml': `resources: [missing, ${K8S}]`, [K8S]: pod('web', WRONG) },
    '-R .',
    /^1 .*missing, which doesn't exist/s,
  ],
  [
    'a library chart that requests secrets passes, because no one can render it',
    { 'a/Chart.yaml': `${chartFile('a')}type: library`, 'a/templates/_a.tpl': patch('a', RIGHT) },
    '-R . --strict',
    /^0 .*library chart/s,
  ],
  [
    "a chart's file fails if the chart can't be rendered",
    { ...CHART, 'chart/templates/b.yaml': '{{ required "set host" .Values.host }}' },
    '-R chart/values.yaml',
    /^1 .*set host\. .*RELEASE CHART -f VALUES/s,
  ],
  [
    'an unread subdirectory fails',
    { ...TOOLS, [K8S]: pod('web', WRONG) },
    '.',
    /^1 .*\n {2}k8s: subdirectories are read only with -R/,
  ],
  [
    'an unread subdirectory fails although something else was checked',
    BESIDE,
    '. -o json',
    /^1 \{\n {2}"ok": false.*"path": "k8s"/s,
  ],
  [
    'an unread overlay fails for the requests of its base',
    { ...OVERLAYS, 'apps/web/kustomization.yaml': 'resources: [../../base]' },
    'apps',
    /^1 .*apps\/web: .* -R/s,
  ],
  [
    "a kustomization's subdirectory fails only if the kustomization doesn't use it",
    { ...BESIDE, 'kustomization.yaml': `resources: [${K8S}]`, 'other/b.yaml': pod('b', RIGHT) },
    '.',
    /^1 .*not checked: other\. /s,
  ],
  ['a symlink to a directory is followed', LINKED, '-R apps', /^1 .*real\/web\.yaml/s],
  ['a symlink to an unread directory fails', LINKED, 'apps', /^1 .*apps\/web: .* -R/s],
  ['an excluded symlink passes', LINKED, 'apps --exclude apps/web', /^0 Pod/],
  ['an excluded symlink is not followed', LINKED, '-R apps --exclude apps/web', /^0 /],
  ['an excluded subdirectory passes', BESIDE, '. --exclude k8s', /^0 Pod/],
  ['an excluded file in a subdirectory passes', BESIDE, `. --exclude ${K8S}`, /^0 Pod/],
  [
    'subdirectories that other inputs cover pass',
    { ...BESIDE, ...SHOP, 'env/a.yaml': 'secret: from-vault.db' },
    '. k8s chart overlays/dev env/a.yaml -k overlays/prod',
    /^0 /,
  ],
  [
    'subdirectories pass if they are ignored, or request no secrets',
    {
      'a.yaml': pod('a', RIGHT),
      '.gitignore': 'out/',
      'test/a.yaml': BROKEN,
      'other/values.yaml': MENTION,
      'out/a.yaml': pod('a', WRONG),
      'app/node_modules/a.yaml': pod('a', WRONG),
      '.clone/a.yaml': pod('a', WRONG),
    },
    '. --strict',
    /^0 Pod shop\/a[^\n]*\n$/,
  ],
];
for (const [what, files, words, expected] of CASES)
  test(what, async () => assert.match(await check(files, words), expected));

test('a terminal shows the progress, which is erased before the report', async () => {
  assert.match(
    await check(OVERLAYS, '-R .', true),
    /^0 \rRendering.* 0 of 2.* 1 of 2.*\r.\[KChecked/s,
  );
});

const ENV = 'pod.boostport.com/vault-env';
const lines = (indent: string) => `|\n${indent}OK = ./db#ok\n${indent}${WRONG}\n`;
const annotatedBy = (annotations: string) =>
  `apiVersion: v1\nkind: Pod\nmetadata:\n  name: api\n  annotations:${annotations}\nspec: { containers: [{ name: app, image: app }] }\n`;
const FROM_VALUES = annotatedBy(' {{ toJson .Values.podAnnotations }}');
const chartWith = (files: Files): Files => ({
  'Chart.yaml': chartFile('api'),
  '.helmignore': '.git/',
  ...files,
});

for (const [place, location, files] of [
  [
    'a base',
    'base/web.yaml:6',
    {
      ...OVERLAYS,
      'base/web.yaml': pod('web', WRONG),
      'a/kustomization.yaml': 'resources: [../base]',
    },
  ],
  ['a patch', 'overlays/prod/patch.yaml:6', { ...OVERLAYS, ...overlay('prod', WRONG) }],
  [
    'a JSON patch',
    'patch.yaml:5',
    {
      'kustomization.yaml':
        '{ resources: [web.yaml], patchesJson6902: [{ path: patch.yaml, target: { version: v1, kind: Pod, name: web } }] }',
      'web.yaml': pod('web', RIGHT),
      'patch.yaml': `- op: add\n  path: /metadata/annotations/${ENV.replace('/', '~1')}\n  value: ${lines('    ')}`,
    },
  ],
  [
    "a chart's values",
    'values.yaml:4',
    chartWith({
      'templates/api.yaml': FROM_VALUES,
      'values.yaml': `podAnnotations:\n  ${ENV}: ${lines('    ')}`,
    }),
  ],
  [
    "a subchart's values",
    'charts/db/values.yaml:4',
    chartWith({
      'charts/db/Chart.yaml': chartFile('db'),
      'charts/db/templates/api.yaml': FROM_VALUES,
      'charts/db/values.yaml': `podAnnotations:\n  ${ENV}: ${lines('    ')}`,
    }),
  ],
  [
    'a line that Helm computes',
    'templates/api.yaml:8',
    chartWith({
      'templates/api.yaml': annotatedBy(
        `\n    ${ENV}: |\n      OK = ./db#ok\n      DB = ./{{ .Release.Name }}`,
      ),
    }),
  ],
  [
    'one of two templates that compute the annotation',
    undefined,
    chartWith({
      'templates/api.yaml': pod('api', 'DB = ./{{ .Release.Name }}'),
      'templates/web.yaml': pod('web', 'DB = ./{{ .Release.Name }}#password'),
    }),
  ],
] as const) {
  test(`an error in ${place} is ${location ? 'reported with its file and line' : 'given no line, which could be wrong'}`, async () => {
    const output = await check(files, '-R .');
    const found = /^ {2}(?:(\S+): )?the annotation vault-env.*\[invalid-line\]$/m.exec(output);
    assert.ok(found, output);
    assert.equal(found[1], location);
  });
}

test('a packaged chart is checked, alone or among other inputs', async () => {
  const cwd = repositoryWith({ ...CHART, 'chart/values.yaml': `env: ${WRONG}` });
  await execute('tar', ['czf', 'api.tgz', 'chart'], { cwd });
  for (const words of [`${cwd}/api.tgz`, `a.yaml ${cwd}/api.tgz`, `-R ${cwd}/api.tgz`])
    assert.match(await check({ 'a.yaml': pod('a', RIGHT) }, words), /^1 .*\[invalid-line\]/s);
});
