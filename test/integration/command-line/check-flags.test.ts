/** The flags that `check` shares with kubectl and Helm. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { webWith } from '../../support/check.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const home = new ScratchFolder('check-flags');
const contexts = ['dev', 'prod'].map((name) => ({ name, context: { namespace: name } }));
home.write('config', JSON.stringify({ 'current-context': 'dev', contexts }));
home.write('web.json', JSON.stringify(webWith({ env: 'A = ./db#a' })));

function run(words: string): { stdout: string; stderr: string } {
  const args = [builtProgram('kubernetes-vault'), ...words.split(' '), 'web.json'];
  const result = spawnSync(process.execPath, args, {
    cwd: home.path,
    env: { HOME: home.path },
    encoding: 'utf8',
  });
  assert.equal(result.status, 0, result.stderr);
  return result;
}

for (const [words, namespace] of [
  ['check --kubeconfig=~/config -o json', 'dev'],
  ['--kubeconfig config check --kube-context prod -o=json', 'prod'],
] as const) {
  test(`${words} uses the namespace ${namespace}`, () => {
    assert.equal(JSON.parse(run(words).stdout).workloads[0].name, `Deployment ${namespace}/web`);
  });
}

test('a flag that can have no effect gets a note, and fails nothing', () => {
  const { stdout, stderr } = run('check --kubeconfig missing --password hunter2 -o yaml');
  assert.equal(stdout, 'Deployment default/web: no errors found (web.json:1)\n');
  assert.match(
    stderr,
    /namespace default: .*does not exist\n.*--password has no effect.*\n.*yaml has no effect/,
  );
  assert.doesNotMatch(stderr, /hunter2/);
});
