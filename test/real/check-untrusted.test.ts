/** What `check -R` discovers can't make the real kubectl or Helm download, or read outside the repository. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { readInputs } from '../../src/cli/common/inputs/all-inputs.ts';
import type { Supervision } from '../../src/cli/common/inputs/discovery/render-found.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { execute } from '../support/execute.ts';
import {
  chartFile,
  configMap,
  type Files,
  RENDERERS_PATH,
  repositoryWith,
} from '../support/real/repository.ts';

let requests = 0;
const server = createServer((_, response) => {
  requests += 1;
  response.end('{}');
});
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close());
const HOST = `127.0.0.1:${(server.address() as AddressInfo).port}`;
const REMOTE = `http://${HOST}/a`;

/** Returns the objects' names, Helm's errors and the notes. */
async function read(
  path: string,
  recursive: boolean,
  supervision?: Partial<Supervision>,
  chartFlags: string[] = [],
): Promise<string> {
  requests = 0;
  const input = { operands: [path], recursive, namespace: 'shop', chartFlags, valueFlags: [] };
  const { renderings, skipped } = await readInputs(
    input,
    { PATH: RENDERERS_PATH, HOME: `${path}/..` },
    { clock: systemClock, ...supervision },
  );
  const names = renderings.flatMap(({ objects }) => objects.map(({ metadata }) => metadata?.name));
  const failures = renderings.flatMap(({ failure }) => failure ?? []);
  return [...new Set(names), ...failures, ...skipped.map(({ reason }) => reason)].join('\n');
}

/** The same input does reach the server when the user names it, unless Helm is new enough to reject a schema's references. */
async function assertOnlyNamedDownloads(path: string, expected: RegExp): Promise<void> {
  assert.match(await read(path, true), expected);
  assert.equal(requests, 0);
  const named = await read(path, false).catch(String);
  assert.ok(
    requests > 0 || named.includes('external schema $ref resolution is not supported'),
    named,
  );
}

const builtIn = (kind: string, rest: string) =>
  `{ apiVersion: builtin, kind: ${kind}, metadata: { name: a }, ${rest} }`;

for (const field of [
  ...[
    'resources',
    'bases',
    'crds',
    'configurations',
    'generators',
    'transformers',
    'validators',
    'patchesStrategicMerge',
    'Reſources',
  ].map((name) => `${name}: [URL]`),
  'openapi: { path: URL }',
  'patches: [{ PATH: URL }]',
  'patchesJson6902: [{ path: URL, target: { name: a } }]',
  'replacements: [{ path: URL }]',
  'configMapGenerator: [{ name: a, files: [key=URL] }]',
  'configMapGenerator: [{ name: a, env: URL }]',
  'secretGenerator: [{ name: a, envs: [URL] }]',
  'transformers: [plugin.yaml]',
  `transformers: ["${builtIn('ValueAddTransformer', 'targetFilePath: URL')}"]`,
  `transformers: ["${builtIn('PatchStrategicMergeTransformer', 'paths: [URL]')}"]`,
  `generators: ["${builtIn('SecretGenerator', 'files: [URL]')}"]`,
  '# A comment\u0085resources: [URL]',
]) {
  test(`a base downloads nothing for ${JSON.stringify(field)}`, () =>
    assertOnlyNamedDownloads(
      repositoryWith({
        'kustomization.yaml': '{ namePrefix: a-, resources: [base] }',
        'base/kustomization.yaml': field.replace('URL', REMOTE),
        'base/plugin.yaml': builtIn('PatchTransformer', `path: ${REMOTE}`),
      }),
      /its base .* has a (remote reference|.*unusual line break)/,
    ));
}

const CHART: Files = { 'Chart.yaml': chartFile('a'), 'templates/a.yaml': configMap('rendered') };
const SCHEMA = JSON.stringify({ $ref: REMOTE });

test("a chart is rendered without its schema's references", () =>
  assertOnlyNamedDownloads(
    repositoryWith({ ...CHART, 'values.schema.json': SCHEMA }),
    /^rendered$/,
  ));

test('so is a packaged subchart', async () => {
  const path = repositoryWith({
    ...CHART,
    'charts/b/Chart.yaml': chartFile('b'),
    'charts/b/values.schema.json': SCHEMA,
  });
  await execute('tar', ['czf', 'b.tgz', 'b'], { cwd: `${path}/charts` });
  rmSync(`${path}/charts/b`, { recursive: true });
  await assertOnlyNamedDownloads(path, /^rendered$/);
});

test("Helm's flags enable neither downloads nor DNS for a discovered chart", async () => {
  const flags = ['--dependency-update', '--enable-dns'];
  const dependent = repositoryWith({
    'Chart.yaml': `${chartFile('a')}dependencies: [{ name: b, version: 1.0.0, repository: "${REMOTE}" }]`,
  });
  assert.match(await read(dependent, true, {}, flags), /helm dependency build/);
  assert.equal(requests, 0);
  const resolving = repositoryWith({
    ...CHART,
    'templates/a.yaml': configMap('a{{ getHostByName "127.0.0.1" }}'),
  });
  assert.equal(await read(resolving, true, {}, flags), 'a');
  assert.equal(await read(resolving, false, {}, flags), 'a127.0.0.1');
});

test("neither the name nor the keys of a values file become a URL in Helm's flags", async () => {
  const values = JSON.stringify({ a: 'from-vault.db', [`b=${REMOTE},c`]: 'from-vault.db' });
  const path = repositoryWith({ ...CHART, 'values-a.yaml': values, 'values,b.yaml': values });
  assert.match(await read(path, true), /^rendered\nit has no Kubernetes object[^\n]*$/);
  assert.equal(requests, 0);
});

const OUTSIDE: Files = {
  '../out/kustomization.yaml': 'resources: [a.yaml]',
  '../out/a.yaml': configMap('leaked'),
};
const kustomization = (text: string): Files => ({ 'kustomization.yaml': text });
const CASES: readonly (readonly [string, Files, RegExp])[] = [
  ['a remote component', kustomization(`components: [${REMOTE}/b]`), /remote reference/],
  [
    'a Git URL that is also a local path',
    {
      ...kustomization(`resources: [${REMOTE}/b]`),
      [`${REMOTE}/b/kustomization.yaml`]: 'namePrefix: a',
    },
    /remote reference/,
  ],
  [
    'a plugin',
    kustomization('generators: ["{ apiVersion: example.com/v1, kind: Run }"]'),
    /uses a plugin/,
  ],
  [
    'a plugin from a kustomization',
    { ...kustomization('transformers: [a]'), 'a/kustomization.yaml': '{}' },
    /configures plugins/,
  ],
  [
    'a chart in a kustomization',
    kustomization(`helmCharts: [{ name: a, repo: ${REMOTE} }]`),
    /helmCharts/,
  ],
  ['a base outside', kustomization('resources: [../out]'), /leads outside/],
  [
    'a link to a base outside',
    { ...kustomization('resources: [a]'), a: { link: '../out' } },
    /refers to .* leads outside/,
  ],
  [
    "a generator for Git's files",
    kustomization('configMapGenerator: [{ name: leaked, files: [.git/config] }]'),
    /leads outside/,
  ],
  [
    'a file outside, beside one that is only outside its kustomization',
    {
      'a/kustomization.yaml': 'resources: [../b.yaml, ../../out/a.yaml]',
      'b.yaml': configMap('b'),
    },
    /leads outside/,
  ],
  ['a link to a manifest outside', { 'a.yaml': { link: '../out/a.yaml' } }, /leads outside/],
  [
    'a link to a template outside',
    { ...CHART, 'templates/b.yaml': { link: '../../out/a.yaml' } },
    /leads outside/,
  ],
  [
    "a link in a chart's node_modules",
    { ...CHART, 'node_modules/a': '', 'node_modules/b': { link: '../../out' } },
    /leads outside/,
  ],
  ["a chart that includes Git's files", { ...CHART, '.helmignore': '' }, /Add .git\/ to/],
  ['a loop of links', { ...CHART, 'templates/loop': { link: '..' } }, /symlink loop/],
];
for (const [what, files, expected] of CASES) {
  test(`${what} gets a note`, async () => {
    const output = await read(repositoryWith({ ...OUTSIDE, ...files }), true);
    assert.match(output, expected);
    assert.doesNotMatch(output, /leaked/);
    assert.equal(requests, 0);
  });
}

test('a named overlay gets files from outside its directory, but not from outside the repository', async () => {
  const named = (resources: string) =>
    read(
      `${repositoryWith({ ...OUTSIDE, 'a/kustomization.yaml': `resources: [${resources}]`, 'b.yaml': configMap('b') })}/a`,
      false,
    );
  assert.equal(await named('../b.yaml'), 'b');
  await assert.rejects(named('../b.yaml, ../../out/a.yaml'), /kustomize .* failed/);
});

test('links within the repository, built-in plugins and URLs in values are rendered', async () => {
  const path = repositoryWith({
    'base/kustomization.yaml': `configMapGenerator: [{ name: a, literals: [url=${REMOTE}] }]`,
    'app/kustomization.yaml': `{ resources: [link], transformers: ["${builtIn('PrefixTransformer', 'prefix: b-, fieldSpecs: [{ path: metadata/name }]')}"] }`,
    'app/link': { link: '../base' },
  });
  assert.match(await read(path, true), /^b-a-\w+$/);
});

test('a chart that takes too long is stopped', async () => {
  const slow = '{{ $all := until 30000 }}{{ range $all }}{{ range $all }}{{ end }}{{ end }}';
  const path = repositoryWith({ ...CHART, 'templates/a.yaml': slow });
  assert.match(await read(path, true, { limits: { eachMs: 500 } }), /time limit/);
});

test('the output and the total time are limited for both programs', async () => {
  const path = repositoryWith({
    ...CHART,
    'a/kustomization.yaml': 'configMapGenerator: [{ name: a }]',
  });
  assert.match(await read(path, true, { limits: { outputBytes: 10 } }), /size limit\n.*size limit/);
  assert.match(await read(path, true, { limits: { totalMs: 0 } }), /time limit\n.*time limit/);
});
