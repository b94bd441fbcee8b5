import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse, stringify } from 'yaml';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { type KubeObject, VALUES_FILES } from '../../support/chart/rendered-chart.ts';
import { blocksIn } from '../../support/docs/markdown.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const read = (name: string) => readFileSync(`docs/${name}.md`, 'utf8');
const folder = new ScratchFolder('chart-guide');

const pages = [
  read('reference/chart'),
  read('how-to/hardening'),
  read('how-to/named-approles'),
  read('how-to/vault-connection'),
  read('how-to/monitoring'),
];
const isValues = (text: string) => !/^(apiVersion|scrape_configs):/m.test(text);
const valuesIn = (page: string) => blocksIn(page, 'yaml').filter(isValues);
const blocks = pages.flatMap(valuesIn);

test('each of the guides has values to check', () => {
  const without = pages.filter((page) => valuesIn(page).length === 0);
  assert.deepEqual(
    without.map((page) => page.split('\n')[0]),
    [],
  );
});

for (const [index, text] of blocks.entries()) {
  const [first = ''] = text.split('\n');
  test(`the values in the guides that begin with ${first} can be used as they are (${index})`, async () => {
    const values: KubeObject = parse(text);
    const rest: KubeObject = parse(readFileSync(VALUES_FILES.get('token') ?? '', 'utf8'));
    if (values.vault?.auth !== undefined) delete rest.vault.auth;
    folder.write('rest.yaml', stringify(rest));
    folder.write('block.yaml', text);
    const files = ['rest.yaml', 'block.yaml'].flatMap((name) => ['--values', folder.file(name)]);
    await helmSucceeds('template', 'kv', CHART, ...files);
  });
}
