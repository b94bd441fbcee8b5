import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Helm } from '../../../../src/cli/apply/helm.ts';
import { execute } from '../../../support/execute.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

/** Runs a script in the place of Helm. */
async function run(script: string, program = 'helm') {
  const variables = { PATH: '', KUBECONFIG: '/dev/null' };
  await using helm = new Helm(variables, tmpdir(), 'ns');
  variables.PATH = helm.save('bin', { [program]: `#!/bin/sh\n${script}` });
  chmodSync(join(variables.PATH, program), 0o755);
  return await helm.run('upgrade');
}

test("Helm's error keeps its cause, and loses the object that it quotes", async () => {
  const object = JSON.stringify(JSON.stringify({ env: [{ value: 'a": hunter2' }] }));
  const error = `cannot patch "x": patch: Invalid value: ${object}: json: cannot unmarshal number`;
  const logged = `level=WARN msg="upgrade failed" name=x error=${JSON.stringify(error)}`;
  const { failure } = await run(`printf '%s\\n' '${logged}' 'Error: ${error}' >&2; exit 1`);
  assert.deepEqual(failure, [
    '  Error: cannot patch "x": patch: Invalid value: json: cannot unmarshal number',
  ]);
});

test('Helm outlives its terminal, so that it can unlock the release', async () => {
  assert.deepEqual(await run('kill -HUP $$; echo alive'), {
    output: 'alive\n',
    failure: undefined,
  });
});

test('a missing Helm is named', async () => {
  await assert.rejects(run('', 'other'), /Found no helm/);
});

/** A shell command that runs a script in the place of Helm, and prints Helm's failure. */
function programWith(script: string, before = ':'): string {
  const folder = new ScratchFolder('helm');
  chmodSync(folder.write('helm', `#!/bin/sh\n${script}`), 0o755);
  const program = folder.write(
    'run.mjs',
    `import { Helm } from '${import.meta.resolve('../../../../src/cli/apply/helm.ts')}';
    await using helm = new Helm({ PATH: '${folder.path}', KUBECONFIG: '/dev/null' }, '${folder.path}', 'ns');
    console.log((await helm.run('list')).failure);`,
  );
  return `cd '${folder.path}'; ${before}; TMPDIR=. '${process.execPath}' '${program}'`;
}

test('Helm ends when its caller is killed', async () => {
  const script = "trap 'echo canceled >ended; exit' TERM; kill -KILL $PPID; while :; do :; done";
  const { stdout } = await execute('sh', [
    '-c',
    `${programWith(script, 'mkfifo ended')}; cat ended`,
  ]);
  assert.equal(stdout, 'canceled\n');
});

test("in a terminal, a login plugin can prompt the user, and Helm's own error is shown only without its values", async () => {
  const script = `printf 'Code: ' >&2; [ -t 0 ] && read code
    echo "\nError: $code: Invalid value: \\"hunter2\\"" >&2; exit 1`;
  const terminal = 'import os, pty; pty.spawn(["sh", "-c", os.environ["RUN"]])';
  const env = { ...process.env, RUN: programWith(script) };
  const { stdout } = await execute('sh', ['-c', `echo 123 | python3 -c '${terminal}'`], { env });
  assert.match(stdout, /^Code: \r$.*Error: 123: Invalid value/ms);
  assert.doesNotMatch(stdout, /hunter2/);
});
