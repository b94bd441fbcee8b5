/** The commands and the workflow of check-in-ci.md, with no cluster and no Vault. */
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parse, stringify } from 'yaml';
import { copySources } from '../../../../tools/release/copied-checkout.ts';
import { blocksIn, commandsIn } from '../../../support/docs/markdown.ts';
import { execute } from '../../../support/execute.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { findBinary } from '../../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const page = readFileSync(join(ROOT, 'docs/how-to/check-in-ci.md'), 'utf8');
const [manifest = '', workflow = '', download = ''] = blocksIn(page, 'yaml');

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

/** Only the returned commit has this checkout's sources. The newest one has no files. */
async function aRepository(): Promise<{ url: string; commit: string }> {
  const cwd = new ScratchFolder('source').path;
  await copySources(ROOT, cwd);
  const script = `git init --quiet --initial-branch=main
    git config user.name test
    git config user.email test@localhost
    git add --all
    git commit --quiet --message 'Add the sources'
    git rev-parse HEAD
    git rm --quiet -r .
    git commit --quiet --message 'Remove the sources'`;
  const env = { PATH: process.env['PATH'], HOME: cwd };
  return { url: cwd, commit: (await execute('sh', ['-ec', script], { cwd, env })).stdout.trim() };
}

test('the workflow builds the chosen commit outside of the repository, and checks with the result', async () => {
  const { url, commit } = await aRepository();
  const runner = new ScratchFolder('runner');
  runner.write('repository/web.yaml', manifest);
  // This stands for `npm ci`, so that the test needs no registry.
  const npm = `#!/bin/sh\ncp -al "$PACKAGES" . 2> /dev/null || cp -a --remove-destination "$PACKAGES" .\n`;
  chmodSync(runner.write('programs/npm', npm), 0o755);
  const cwd = runner.file('repository');
  const env = {
    PATH: `${runner.file('programs')}:/usr/bin:/bin`,
    HOME: runner.path,
    TMPDIR: runner.path,
    GITHUB_PATH: runner.file('path'),
    PACKAGES: join(ROOT, 'node_modules'),
  };
  const step = (script: string) => execute('bash', ['-eo', 'pipefail', '-c', script], { cwd, env });
  const [, install, check] = parse(workflow).jobs.check.steps;

  await step(
    install.run.replace(/(?<=^SOURCE=).*/m, `'${url}'`).replace(/(?<=^COMMIT=).*/m, commit),
  );
  assert.deepEqual(readdirSync(cwd), ['web.yaml']);
  const { stdout } = await step(`PATH=$(cat "$GITHUB_PATH"):$PATH; ${check.run}`);
  assert.match(stdout, /Pod shop\/web: no errors found/);
});

test('actionlint accepts the workflow, also with the step that downloads a release', async () => {
  const withDownload = parse(workflow);
  withDownload.jobs.check.steps.splice(1, 1, ...parse(download));
  for (const input of [workflow, stringify(withDownload)])
    await execute(findBinary('actionlint'), ['-'], { input });
});
