/** The printed script as a file: on its way to another machine, and with text from outside in it. */
import assert from 'node:assert/strict';
import { chmodSync, existsSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { removalScript, setupScript } from '../../../src/cli/setup/script.ts';
import { version } from '../../../src/shared/base/version.ts';
import { Administrator } from '../../support/setup.ts';
import { setupRig } from '../../support/setup-rig.ts';

const { vault, planOf, write, refusal } = await setupRig();
const CONTROL_CHARACTER = /(?!\n)[\p{Cc}\p{Cf}]/u;

test('without the command line, or with another version of it, the scripts say which one they need', async () => {
  const administrator = new Administrator(vault);
  const { folder, environment } = administrator;
  const assertNeeds = async (found: string) => {
    for (const run of [administrator.setsUp, administrator.removes]) {
      const message = await refusal(() => run.call(administrator, planOf('version')));
      assert.ok(message.includes(`kubernetes-vault ${version()} on the PATH`), message);
      assert.ok(message.includes(`Found: ${found}.`), message);
    }
  };
  chmodSync(folder.write('bin/kubernetes-vault', '#!/bin/sh\necho 0.9.0\n'), 0o755);
  await assertNeeds('0.9.0');
  rmSync(folder.file('bin/kubernetes-vault'));
  await administrator.types('ln -s /bin/sh bin/sh');
  environment['PATH'] = folder.file('bin');
  await assertNeeds('none');
});

test('the script needs no program but a shell and the command line', async () => {
  const administrator = new Administrator(vault);
  await administrator.types('rm bin/vault; ln -s /bin/sh bin/sh');
  administrator.environment['PATH'] = administrator.folder.file('bin');
  assert.match(await administrator.setsUp(planOf('bare')), /^Vault is configured/m);
});

test('a script that was cut off never starts the work', async () => {
  const administrator = new Administrator(vault);
  const { folder } = administrator;
  const standIn = `#!/bin/sh\n[ "$1" = version ] && echo ${version()} || echo started\n`;
  chmodSync(folder.write('bin/kubernetes-vault', standIn), 0o755);
  const script = setupScript(planOf('cut'));
  const end = script.lastIndexOf('}');
  const lineEnds = [...script.slice(0, end).matchAll(/\n/g)].map(({ index }) => index);
  // Each cut in the last command, where `--dry-run` could get lost, and one after each line.
  for (const length of [...lineEnds, ...Array.from({ length: 60 }, (_, back) => end - back)])
    folder.write(`cut-${length}.sh`, script.slice(0, length));
  folder.write('whole.sh', script);
  const runEach = 'for file in cut-*.sh whole.sh; do sh $file | sed "s/^/$file /"; done';
  assert.equal(await administrator.types(runEach), 'whole.sh started\n');
});

test('a script works if it was saved with Windows line ends, or comes through a pipe', async () => {
  const administrator = new Administrator(vault);
  const save = (script: string) =>
    administrator.folder.write('saved.sh', script.replaceAll('\n', '\r\n'));
  save(setupScript(planOf('crlf')));
  assert.match(await administrator.types('bash saved.sh --dry-run'), /^Would enable/);
  assert.match(await administrator.types('cat saved.sh | sh -s -- --dry-run'), /^Would enable/);
  assert.match(await administrator.types('sh saved.sh'), /^Vault is configured/m);
  save(removalScript(planOf('crlf')));
  assert.match(await administrator.types('sh saved.sh'), /^Vault has nothing left/m);
});

test('a misspelled flag starts nothing, and the exit code is 2', async () => {
  const administrator = new Administrator(vault);
  for (const flags of ['--dryrun', 'dry-run', '--as-given=all', '--add-policy']) {
    const run = () =>
      administrator.setsUp(planOf('flag'), `${flags} || { echo exit $? >&2; false; }`);
    assert.match(await refusal(run), /sh setup.sh --help.*exit 2\n$/s);
  }
});

test('text from the cluster and from flags stays text', async () => {
  const text = `'"$(touch made)\`touch made\`\\n%s\n}\ntouch made\nbüro`;
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('no', { cluster: { issuer: text }, registry: text }));
  assert.equal(administrator.values().global.imageRegistry, text);
  assert.ok(!existsSync(administrator.folder.file('made')));
});

test('control characters from the cluster, the kubeconfig and Vault are escaped', async () => {
  const text = 'a\x1b[2J\x9b\u202eb';
  const escaped = String.raw`a\x1b[2J\x`;
  const administrator = new Administrator(vault);
  const issuer = `http://127.0.0.1:1/${text}`;
  const plan = planOf('control', { cluster: { issuer, choice: { context: text } } });
  await write('sys/auth/marked-pods', { type: 'approle', description: text });
  const outputs = [
    await administrator.setsUp(plan, '--dry-run 2>&1'),
    await administrator.setsUp(plan, '2>&1 || true'),
    await administrator.setsUp({ ...plan, copyKeys: true }, '2>&1'),
    await refusal(() => administrator.removes(planOf('marked'))),
  ];
  for (const output of outputs) assert.ok(output.includes(escaped), output);
  assert.doesNotMatch([...outputs, setupScript(plan)].join(''), CONTROL_CHARACTER);
});
