/** The files of deploy/examples are what their guides show, and `check` finds nothing in them. */
import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { linksOf } from '../../tools/docs/links.ts';
import { filesIn } from '../support/docs/markdown.ts';
import { execute } from '../support/execute.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { findBinary } from '../support/real/process/binaries.ts';

const EXAMPLES = new URL('../../deploy/examples/', import.meta.url);
const OWN_INIT_CONTAINER = ['native-sidecar.yaml', 'secrets-as-files.yaml', 'vault-agent.yaml'];
const REST_OF_CHART = ['Chart.yaml', 'values.yaml', 'templates/deployment.yaml'].map(
  (file) => `migration-hook/${file}`,
);
/** The guides link to these, and the tests in e2e/long/recipes run them. */
const LINKED = [
  'spring-boot.yaml',
  'one-file.yaml',
  'all-fields.yaml',
  'change-freeze/kustomization.yaml',
  'migration-hook/templates/migrate.yaml',
  'migration.yaml',
  'mysql.sql',
  ...['kustomization', 'deployment', 'feed'].map((name) => `generated-configmap/${name}.yaml`),
];

const read = (path: string): string => readFileSync(new URL(path, EXAMPLES), 'utf8');
const links = linksOf(read('README.md'));

test('the index lists every example', () => {
  const unlisted = readdirSync(EXAMPLES).filter((name) => !links.includes(name));
  assert.deepEqual(unlisted, ['README.md']);
});

test('the guides show the files as they are', () => {
  const shown = filesIn(
    links
      .filter((link) => link.includes('.md'))
      .map(read)
      .join('\n'),
  );
  const exclude = [...OWN_INIT_CONTAINER, ...REST_OF_CHART, ...LINKED];
  for (const file of globSync('**/*.{yaml,sql}', { cwd: EXAMPLES })) {
    if (!exclude.includes(file))
      assert.equal(shown.get(file)?.replace(/.*\n/, ''), read(file), file);
  }
});

const manifests = globSync('*.yaml', { cwd: EXAMPLES }).filter(
  (file) => !OWN_INIT_CONTAINER.includes(file),
);
for (const input of [
  `-f ${manifests.join(' -f ')} --accept needs-grant:stock`,
  '-k generated-configmap',
  'invoices ./migration-hook --accept needs-grant',
  'reports ./sample-chart --set auth.existingSecret=from-vault.reports',
]) {
  test(`check passes ${input}`, async () => {
    const env = { PATH: [findBinary('kubectl'), findBinary('helm')].map(dirname).join(':') };
    const args = [
      builtProgram('kubernetes-vault'),
      'check',
      ...input.split(' '),
      '-n',
      'shop',
      '--strict',
    ];
    const { stdout } = await execute(process.execPath, args, { env, cwd: EXAMPLES });
    assert.match(stdout, /: (no errors found|accepted|served)/);
  });
}
