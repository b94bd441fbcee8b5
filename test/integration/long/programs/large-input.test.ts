/** Input that would fill the heap gets a result or a refusal. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { externalSecret } from '../../../support/convert.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { quoting } from '../../../support/quoting.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('large-input');

/** Runs the command line with a heap of 1 GiB. */
function outcomeOf(args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--max-old-space-size=1024', builtProgram('kubernetes-vault'), ...args],
    { cwd: folder.path, env: {}, input, encoding: 'utf8' },
  );
  return `${status} ${stdout}${stderr}`;
}

const filling = (bytes: number, text: string) => text.repeat(bytes / text.length);
const aliasing = (value: string, aliases: number) =>
  `---\nkind: Thing\na: &a [${Array(100).fill(value).join()}]\nb: &b [${Array(10).fill('*a').join()}]\nc: [${Array(aliases).fill('*b').join()}]\n`;

test('convert refuses 32 MB of objects', () => {
  const item = stringify([externalSecret({ dataFrom: [{ extract: { key: 'db' } }] })]);
  const outcome = outcomeOf(
    ['convert', '-f', '-', '--output-dir', 'out'],
    `items:\n${filling(32e6, item)}`,
  );
  assert.match(
    outcome,
    quoting(
      ['src/cli/common/inputs/inputs.ts', 'src/cli/common/manifests/input-error.ts'],
      /^2 .*/s,
      'standard input',
      / /,
      'needs about',
      / \d+ MiB/,
    ),
  );
});

test('a configuration of 10 MB is refused', () => {
  folder.write('config.yml', `a: [${filling(10e6, 'b,')}]`);
  assert.match(
    outcomeOf(['--config', 'config.yml']),
    quoting('src/shared/config/yaml/tree.ts', /^[12] .*/, 'more than', / 50000 values/),
  );
});

test('check reads 100 documents with 100,000 aliased texts each', () => {
  assert.match(
    outcomeOf(['check', '-', '-n', 'shop'], aliasing('text', 100).repeat(100)),
    quoting('src/cli/check/format.ts', /^0 /, 'Nothing to check'),
  );
});

test('check refuses documents whose aliases are too large only together', () => {
  assert.match(
    outcomeOf(['check', '-', '-n', 'shop'], aliasing('{}', 900).repeat(40)),
    quoting('src/cli/common/manifests/input-error.ts', /^2 .*/s, 'needs about'),
  );
});
