import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addSubcommands } from '../../../src/bin/command-line/all-subcommands.ts';
import { parseCommandLine } from '../../../src/bin/command-line/parse.ts';
import { allCommands, wordsOf } from '../../../tools/docs/commands.ts';

function parse(...args: string[]) {
  return parseCommandLine(
    args,
    { environment: {}, version: '1.2.3', readFile: () => '' },
    addSubcommands,
  );
}

function outputOf(code: number, ...args: string[]): string {
  const line = parse(...args);
  assert.ok(line.kind === 'exit' && line.code === code, args.join(' '));
  return line.output;
}

/** The arguments that a shell would pass to the program in a line of the help. */
function argumentsIn(example: string): string[] {
  const [, text] = /(?:^ +|\$\(| -- |\| )kubernetes-vault ([^|>)#]*)/.exec(example) ?? [];
  assert.ok(text !== undefined, example);
  return text
    .trim()
    .split(/ +/)
    .map((word) => word.replaceAll("'", ''));
}

for (const words of allCommands().map(wordsOf)) {
  test(`help ${words.join(' ')} prints what --help does, with examples that the program accepts`, () => {
    const help = outputOf(0, 'help', ...words);
    assert.equal(help, outputOf(0, ...words, '--help'));
    const examples = /^Examples?:\n((?: {2}.*\n)+)/m.exec(help)?.[1]?.trimEnd().split('\n') ?? [];
    assert.notEqual(examples.length, 0);
    for (const args of examples.map(argumentsIn)) {
      assert.deepEqual(args.slice(0, words.length), words);
      const line = parse(...args);
      if (line.kind === 'exit') assert.equal(line.code, 0, line.output);
    }
  });
}

test('help names the command that was probably meant', () => {
  assert.match(outputOf(2, 'help', 'doctor', 'pods'), /unknown command 'pods'\n.*mean pod\?/);
});

test('completion names the shells that it serves', () => {
  assert.match(outputOf(2, 'completion', 'csh'), /bash, zsh, fish/);
});

for (const command of ['', 'setup', 'status', 'inject', 'doctor', 'doctor pod a/b']) {
  test(`kubernetes-vault ${command} takes --context and --kubeconfig, before and after`, () => {
    const words = command.split(' ').filter(Boolean);
    const flags = ['--context', 'prod', '--kubeconfig=/k'];
    const choice = { context: 'prod', kubeconfig: '/k' };
    assert.deepEqual(parse(...flags, ...words).choice, choice);
    assert.deepEqual(parse(...words, ...flags).choice, choice);
  });
}

test('members refuses a context, which it would not obey', () => {
  assert.match(outputOf(2, 'members', '--context', 'prod'), /members reads no kubeconfig/);
});

test('the help starts with the commands for each audience, and a valid example of each group', () => {
  const [beforeOptions = ''] = outputOf(0, '--help').split('\nOptions:');
  const [, developers = '', platform = '', others = ''] = beforeOptions.split(/^\S.*:$/m);
  const namesIn = (group: string): string[] => group.match(/(?<=^ {2})[a-z]+/gm) ?? [];
  const commands = allCommands()
    .map(wordsOf)
    .filter((words) => words.length === 1);
  assert.deepEqual(namesIn(beforeOptions).toSorted(), commands.flat().toSorted());
  assert.deepEqual(namesIn(others), ['completion', 'version', 'help']);
  for (const group of [developers, platform]) {
    const examples = group.match(/^ {4}kubernetes-vault .*/gm) ?? [];
    assert.notEqual(examples.length, 0);
    for (const args of examples.map(argumentsIn)) {
      assert.ok(namesIn(group).includes(args[0] ?? ''));
      assert.notEqual(parse(...args).kind, 'exit');
    }
  }
});
