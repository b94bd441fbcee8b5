import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { HELP, readCommandLine } from '../../../quick-start/command-line.ts';
import { commandsFor, outputOf } from '../../../quick-start/shell.ts';
import { up } from '../../../quick-start/up.ts';
import { quickStartOptions } from '../../support/quick-start-commands.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');

/** Without a PATH, the program can't reach the developer's cluster. */
function runProgram(args: readonly string[], { root = ROOT, nodeFlags = [] as string[] } = {}) {
  const words = [...nodeFlags, join(root, 'quick-start/quick-start.mjs'), ...args];
  return spawnSync(process.execPath, words, { encoding: 'utf8', env: { PATH: '/nowhere' } });
}

function commandsOfUp(hasAdmissionPolicies: boolean, ...flags: string[]): string {
  const steps = up(quickStartOptions(...flags), { supportsApply: true, hasAdmissionPolicies });
  return [...steps].map(({ commands }) => commands).join('\n');
}

for (const [args, explanation] of [
  [[], /specify one command/],
  [['up', 'down'], /specify one command/],
  [['up', '--timeout=soon'], /--timeout takes whole seconds/],
  [['up', '--vault-cli=consul'], /--vault-cli takes bao or vault/],
  [['up', '--vault-image=two words'], /--vault-image takes the name of an image/],
  [['up', "--image-prefix=it's"], /--image-prefix takes a registry/],
] as const) {
  test(`"${args.join(' ')}" is rejected with an explanation`, () => {
    assert.throws(() => readCommandLine([...args]), explanation);
  });
}

test('the program exits with 2 after a mistake in its arguments', () => {
  assert.equal(runProgram(['upp']).status, 2);
});

test('a Node.js that is too old is rejected in one line', () => {
  const versions = encodeURIComponent("{value: {...process.versions, node: '24.24.0'}}");
  const pretend = `data:text/javascript,Object.defineProperty(process,'versions',${versions})`;
  const { status, stderr } = runProgram(['up'], { nodeFlags: ['--import', pretend] });
  assert.equal(status, 1);
  assert.match(stderr, /^The quick start needs Node.js 26 .* this is 24.24.0: .*\n$/);
});

test('a dry run requires neither a cluster nor node_modules', () => {
  const root = new ScratchFolder('clone').path;
  for (const path of ['quick-start', 'src/shared', 'package.json'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  assert.match(runProgram(['up', '--dry-run'], { root }).stdout, / apply -f access\.yaml /);
  assert.match(runProgram(['down', '--dry-run'], { root }).stdout, /^kubectl delete namespaces /m);
});

test('no command sees the settings for the user’s own Vault', (t) => {
  const names = ['VAULT_ADDR', 'VAULT_TOKEN', 'BAO_NAMESPACE'];
  for (const name of names) process.env[name] = 'of-the-user';
  t.after(() => {
    for (const name of names) delete process.env[name];
  });
  assert.equal(outputOf('echo "$VAULT_ADDR$VAULT_TOKEN$BAO_NAMESPACE"'), '');
});

test('a context with special characters remains one word', () => {
  const { inContext } = commandsFor(quickStartOptions("--context=it's $HOME"));
  assert.equal(outputOf(`printf '%s|'${inContext}`), "--context|it's $HOME|");
});

test('every command that reaches the cluster names the context', () => {
  for (const flags of [[], ['--secured']]) {
    const commands = commandsOfUp(true, '--context=there', ...flags).replace(/^#.*/gm, '');
    assert.doesNotMatch(commands, /(?:kubectl|command\.mjs apply) (?!--context there )/);
  }
});

test('before Kubernetes 1.36, only the sample app starts', () => {
  assert.match(commandsOfUp(true), /apply -k deploy\/quick-start\/annotated-app/);
  assert.doesNotMatch(commandsOfUp(false), /apply -k deploy\/quick-start\/annotated-app/);
  assert.match(commandsOfUp(false), /apply -k deploy\/quick-start\/sample-app/);
});

test('the AppRole gets the role_id of the sample app’s manifest', () => {
  const { spec } = parse(read('deploy/quick-start/sample-app/sample-app.yaml'));
  const [{ value }] = spec.template.spec.initContainers[0].env;
  assert.ok(commandsOfUp(true).includes(`role_id=${value}\n`));
});

test('every option in the guide exists', () => {
  const page = read('docs/start/quick-start.md');
  const named = page.match(/(?<=`)--[a-z-]+/g) ?? [];
  assert.ok(named.length > 5, named.join(' '));
  for (const option of named) assert.ok(HELP.includes(`  ${option}`), option);
});
