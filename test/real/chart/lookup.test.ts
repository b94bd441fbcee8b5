/** The manual's commands for charts that read their Secret with `lookup`, typed for small charts of each kind. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { blocksIn, commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { execute } from '../../support/execute.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const page = readFileSync('docs/how-to/charts.md', 'utf8');
const CHECK = commandsIn(sectionOf(page, 'Check a chart'));
const UPGRADE = commandsIn(sectionOf(page, 'If the upgrade asks for passwords'));
const LOOKUP =
  'lookup "v1" "Secret" .Release.Namespace .Values.auth.existingSecret | dig "data" "password" ""';

const kube = await shared(startControlPlane());
await kube.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
const folder = new ScratchFolder('lookup');
mkdirSync(folder.file('chart/templates'), { recursive: true });
folder.write('chart/Chart.yaml', 'apiVersion: v2\nname: db\nversion: 1.0.0');
folder.write('db-values.yaml', blocksIn(page, 'yaml')[0] ?? '');

/** Types commands for a chart that writes the result of a template expression into its configuration. */
async function typed(commands: string, expression: string): Promise<string> {
  folder.write(
    'chart/templates/config.yaml',
    `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: db }\ndata:\n  auth: "{{ ${expression} }}"`,
  );
  const { url, adminToken, caFile } = kube;
  const script = `
    helm() { '${findBinary('helm')}' --kube-apiserver=${url} --kube-token=${adminToken} --kube-ca-file='${caFile}' "$@"; }
    kubectl() { '${findBinary('kubectl')}' --server=${url} --token=${adminToken} --certificate-authority='${caFile}' "$@"; }
    ${commands.replaceAll(/oci:\S+/g, './chart')}`;
  const env = { HOME: folder.path, PATH: process.env['PATH'] };
  return (await execute('sh', ['-c', script], { cwd: folder.path, env })).stdout;
}

for (const [what, expression, passes] of [
  ['only names the Secret', '.Values.auth.existingSecret', true],
  ['copies the password from the Secret', LOOKUP, false],
  ['uses the placeholder', '.Values.auth.password', false],
  ['cannot be rendered', 'fail "no"', false],
] as const) {
  test(`a chart that ${what} ${passes ? 'passes' : 'fails'} the check`, async () => {
    const printed = await typed(CHECK, expression);
    assert.equal(printed.includes('No difference'), passes, printed);
  });
}

test('a placeholder that becomes the password cannot be guessed', async () => {
  const show = 'kubectl -n shop get configmap db -o yaml';
  const commands = ['helm install db ./chart -n shop -f db-values.yaml', UPGRADE, UPGRADE];
  const printed = await typed(
    commands.flatMap((command) => [command, show]).join('\n'),
    '.Values.auth.password',
  );
  const [installed, first = '', second] = printed.match(/(?<=auth: ).*/g) ?? [];
  assert.equal(installed, '""');
  assert.match(first, /[0-9a-f]{32}/);
  assert.notEqual(first, second);
});
