/** Input that would fill the heap gets a result or a refusal. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { webWith } from '../../../support/check.ts';
import { externalSecret } from '../../../support/convert.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { quoting } from '../../../support/quoting.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('large-input');

/** The limit on a file's size with the default heap of these tests. */
const LIMIT_BYTES = 4 * 2 ** 20;

function outcomeOf(args: readonly string[], input = '', heapMiB = 512): string {
  const heap = [`--max-old-space-size=${heapMiB}`, '--max-semi-space-size=4'];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...heap, builtProgram('kubernetes-vault'), ...args],
    { cwd: folder.path, env: {}, input, encoding: 'utf8' },
  );
  return `${status} ${stdout}${stderr}`;
}

const filling = (bytes: number, text: string) => text.repeat(bytes / text.length);
const aliasing = (value: string, aliases: number) =>
  `---\nkind: Thing\na: &a [${Array(100).fill(value).join()}]\nb: &b [${Array(10).fill('*a').join()}]\nc: [${Array(aliases).fill('*b').join()}]\n`;

/** A List of small Deployments, which are as dense as ordinary manifests get. */
function deployments(bytes: number): string {
  const item = stringify([{ ...webWith({}), metadata: { name: 'web-00000' } }], {
    indentSeq: false,
  });
  const items = Array.from({ length: Math.floor(bytes / item.length) - 1 }, (_, index) =>
    item.replace('00000', String(index).padStart(5, '0')),
  );
  return `items:\n${items.join('')}`;
}

test('check reads dense manifests up to the limit', () => {
  assert.match(outcomeOf(['check', '-', '-n', 'shop'], deployments(LIMIT_BYTES)), /^0 /);
});

test('convert refuses 32 MB of objects', () => {
  const item = stringify([externalSecret({ dataFrom: [{ extract: { key: 'db' } }] })]);
  const outcome = outcomeOf(
    ['convert', '-f', '-', '--output-dir', 'out'],
    `items:\n${filling(32e6, item)}`,
  );
  assert.match(
    outcome,
    quoting('src/cli/common/manifests/size-limit.ts', /^2 .*/s, 'and the limit is', / 4 MiB/),
  );
});

test('a configuration of 10 MB is refused', () => {
  folder.write('config.yml', `a: [${filling(10e6, 'b,')}]`);
  assert.match(
    outcomeOf(['--config', 'config.yml']),
    quoting('src/shared/config/yaml/tree.ts', /^2 .*/, 'and the limit is'),
  );
});

test("the rules that fill a ConfigMap are parsed in less than a controller's default heap", () => {
  const rules = filling(2 ** 20 - 30, '  - {namespaces: [a], approles: [b]}\n');
  folder.write('config.yml', `authorization:\n  rules:\n${rules}`);
  assert.match(
    outcomeOf(['--config', 'config.yml'], '', 400),
    quoting('src/shared/config/yaml/tree.ts', /^2 .*/, 'more than', / 50000 values/),
  );
});

test('check refuses 100 documents with 100,000 aliased texts each', () => {
  assert.match(
    outcomeOf(['check', '-', '-n', 'shop'], aliasing('text', 100).repeat(100), 1024),
    quoting('src/cli/common/manifests/yaml/kubectl-values.ts', /^2 .*/s, 'has too many aliases'),
  );
});
