import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Helm } from '../../../../src/cli/apply/helm.ts';

/** Runs a script in the place of Helm. */
async function run(script: string, program = 'helm') {
  const variables = { PATH: '', KUBECONFIG: '/dev/null' };
  using helm = new Helm(variables, tmpdir(), 'ns');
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
