import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';
import { pathsOf, separateChart } from '../../../../../src/cli/common/inputs/operands.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('operands');
for (const name of ['chart', 'other', 'k8s']) mkdirSync(`${folder.path}/${name}`);
for (const file of ['chart/Chart.yaml', 'other/Chart.yaml', 'a.yaml']) folder.write(file, '');

/** `@` stands for the scratch folder. */
const inputOf = (words: string, kustomize: string[] = []) => ({
  operands: words.replaceAll('@', `${folder.path}/`).split(' '),
  kustomize,
  chartFlags: [],
  valueFlags: ['--set=a=b'],
});
const partsOf = (words: string, kustomize?: string[]) =>
  separateChart(inputOf(words, kustomize))
    .map((part) => [...part.kustomize, ...part.operands, ...part.valueFlags].join(' '))
    .join(' | ')
    .replaceAll(`${folder.path}/`, '@');

for (const [words, parts] of [
  ['web @chart @a.yaml', 'web @chart --set=a=b | @a.yaml'],
  ['@a.yaml web repo/chart -', '@a.yaml | web repo/chart --set=a=b | -'],
  ['@chart @k8s', '@chart --set=a=b | @k8s'],
  ['@a.yaml @chart', '@a.yaml | @chart --set=a=b'],
  ['@k8s @a.yaml -', '@k8s @a.yaml - --set=a=b'],
] as const) {
  test(`${words} is read as ${parts}`, () => assert.equal(partsOf(words), parts));
}

test('a chart can be combined with a kustomization, but not with another chart', () => {
  assert.equal(partsOf('web @chart', ['dev']), 'dev | web @chart --set=a=b');
  assert.throws(() => partsOf('web @chart @other'), /only one chart/);
});

test('where operands must be paths, a release gets a hint', () => {
  assert.throws(() => pathsOf(inputOf('web @chart @a.yaml')), /only the release and its chart/);
});
