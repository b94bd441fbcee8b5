/** The commands and the workflow of check-in-ci.md, with no cluster and no Vault. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { blocksIn, commandsIn } from '../support/docs/markdown.ts';
import { execute } from '../support/execute.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';

const page = readFileSync(new URL('../../docs/how-to/check-in-ci.md', import.meta.url), 'utf8');
const [manifest = '', workflow = ''] = blocksIn(page, 'yaml');

/** Runs a command in a repository with this manifest, and returns the output, followed by the exit code. */
async function runOn(content: string, command: string): Promise<string> {
  const folder = new ScratchFolder('repository');
  folder.write('web.yaml', content);
  folder.write('kustomization.yaml', 'resources: [web.yaml]');
  const script = `kubernetes-vault() { '${process.execPath}' '${builtProgram('kubernetes-vault')}' "$@"; }
    ${command}
    echo "exit $?"`;
  const env = {
    PATH: `${dirname(findBinary('kubectl'))}:${process.env['PATH']}`,
    HOME: folder.path,
  };
  return (await execute('bash', ['-c', script], { cwd: folder.path, env })).stdout;
}

for (const [what, command] of [
  ['the command', commandsIn(page)],
  ['the workflow’s last step', parse(workflow).jobs.check.steps.at(-1).run],
]) {
  test(`${what} passes the manifest, and fails it without the field`, async () => {
    assert.match(
      await runOn(manifest, command),
      /^(Checked 1 workload in full\.\n\n)?Pod shop\/web: no errors found \(.+\)\nexit 0\n$/,
    );
    assert.match(await runOn(manifest.replace('#password', ''), command), /PATH#FIELD.*exit 1\n$/s);
  });
}

test('actionlint accepts the workflow', async () => {
  await execute(findBinary('actionlint'), ['-'], { input: workflow });
});
