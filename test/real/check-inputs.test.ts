/** What `check` and `run` take as a single input, with the real kubectl and Helm. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { Command } from 'commander';
import { addInput } from '../../src/bin/command-line/input-flags.ts';
import { namespaceOf, readInput } from '../../src/cli/common/inputs/inputs.ts';
import { reportOn } from '../support/check-report.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';

const named = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`;
const CUT = 'pod.boostport.com/vault-secrets: key = ./db #key';
const folder = new ScratchFolder('inputs');
process.chdir(folder.path);
for (const [file, text] of Object.entries({
  'a.yaml': named('a'),
  'b.yml': `\uFEFF${named('b')}`,
  'web/c.yaml': named('c'),
  'web/deep/d.yaml': named('d'),
  'repository/package.json': '{}',
  'base/e.yaml': named('e'),
  'base/kustomization.yaml': '{ namePrefix: prod-, resources: [e.yaml] }',
  'broken/kustomization.yaml': 'secretGenerator: [{ name: db, literals: [hunter2] }]',
  'cut/values.yaml': CUT,
  'cut/kustomization.yaml': 'resources: [base]',
  'cut/base/kustomization.yaml': 'resources: [g.yaml]',
  'cut/base/g.yaml': `${named('g')}  annotations:\n    ${CUT}`,
  'both/kustomization.yaml': 'resources: [one, two]',
  'both/one/kustomization.yaml': '{ namePrefix: one-, resources: [../../base] }',
  'both/two/kustomization.yaml': '{ namePrefix: two-, resources: [../../base] }',
  'chart/Chart.yaml': '{ apiVersion: v2, name: chart, version: 1.0.0 }',
  'chart/values.yaml': 'replicas: 1',
  'chart/templates/f.yaml': named('{{ .Release.Name }}-{{ .Release.Namespace }}'),
})) {
  mkdirSync(dirname(file), { recursive: true });
  folder.write(file, text);
}
const TOOLS = [findBinary('kubectl'), findBinary('helm')].map(dirname).join(':');

function read(words: string, PATH = TOOLS) {
  const command = new Command().argument('[input...]');
  const inputOf = addInput(command);
  const { args } = command.parse(words.split(' '), { from: 'user' });
  const [input, variables] = [inputOf(args), { PATH, HOME: folder.path }];
  return readInput({ ...input, namespace: namespaceOf(input, variables) }, variables);
}

async function namesIn(words: string, PATH?: string): Promise<string> {
  const { objects } = await read(words, PATH);
  return [...new Set(objects.map(({ metadata }) => metadata?.name))].join();
}

for (const [words, names] of [
  ['a.yaml', 'a'],
  ['a.yaml b.yml', 'a,b'],
  ['-f a.yaml,b.yml -f web', 'a,b,c'],
  ['.', 'a,b'],
  ['web -R', 'c,d'],
  ['web base', 'c,prod-e'],
  ['-k base', 'prod-e'],
  ['base/kustomization.yaml', 'prod-e'],
  ['web chart', 'web-default'],
  ['chart -f chart/values.yaml', 'chart-default'],
] as const) {
  test(`the input ${words} has ${names}`, async () => assert.equal(await namesIn(words), names));
}

for (const [words, message] of [
  ['-n shop', /name a file/],
  ['a.yaml typo.yaml', /cannot read typo.yaml/],
  ['typo.yaml a.yaml', /cannot read typo.yaml/],
  ['web/deep web/typo', /cannot read web\/typo/],
  ['repository', /has no objects: name the folder that has the manifests/],
  ['web ./typo', /cannot read .\/typo: no such directory/],
  ['web base/typo', /cannot read base\/typo: no such directory/],
  ['typo web', /cannot read typo: no such directory/],
  ['-f chart/values.yaml', /has no objects/],
  ['a.yaml --set a=b', /values can't change manifests/],
  ['. -R', /base has a kustomization.yaml/],
  ['broken', /^(?!.*hunter2).*kubectl kustomize broken failed/s],
] as const) {
  test(`${words} is refused as a single input`, () => assert.rejects(namesIn(words), message));
}

test('a base that two overlays share is read once', async () => {
  const { sources = [] } = await read('both');
  assert.equal(sources.filter(({ file }) => file.endsWith('base/e.yaml')).length, 1);
});

function checkWithPipe(operand: string, env: NodeJS.ProcessEnv = {}) {
  const args = [builtProgram('kubernetes-vault'), 'check', operand, '-'];
  return spawnSync(process.execPath, args, { env, input: named('piped'), encoding: 'utf8' });
}

test("before standard input, a path is read, and a bare word is a release's name", () => {
  assert.match(checkWithPipe('./repository').stderr, /repository has no objects/);
  assert.equal(checkWithPipe('repository').status, 0);
  assert.match(checkWithPipe('web').stdout, /release's name.*write \.\/web/);
});

test('check needs no readable kubeconfig', () => {
  assert.equal(checkWithPipe('web', { KUBECONFIG: folder.write('kubeconfig', '{') }).status, 0);
});

test('a kustomization needs kubectl or kustomize', () =>
  assert.rejects(namesIn('base', folder.path), /on the PATH/));

for (const words of ['cut', 'web chart -f cut/values.yaml']) {
  test(`check ${words} finds a field that YAML drops before the rendering`, async () => {
    assert.match(reportOn(await read(words), { namespace: 'shop' }).text, /yaml-comment/);
  });
}
