import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addSubcommands } from '../../../../../src/bin/command-line/all-subcommands.ts';
import { parseCommandLine } from '../../../../../src/bin/command-line/parse.ts';
import { runMembers } from '../../../../../src/controller/raft/members/run-members.ts';
import { serveMembers } from '../../../../../src/controller/raft/members/serve-members.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { atTheEnd, CONFIG_ENVIRONMENT } from '../../../../support/config/config-text.ts';
import { aMember, aView } from '../../../../support/raft/members.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

const CONFIG = { configName: 'kv.yml', configText: atTheEnd('') };

function parse(...args: string[]) {
  const readFile = (path: string) => `the text of ${path}`;
  return parseCommandLine(args, { environment: {}, version: '1.2.3', readFile }, addSubcommands);
}

for (const [args, output, configName] of [
  [[], 'table', 'kubernetes-vault.yml'],
  [['--output', 'json'], 'json', 'kubernetes-vault.yml'],
  [['-o', 'table', '-config=x.yml'], 'table', 'x.yml'],
] as const) {
  test(`kubernetes-vault members ${args.join(' ')} is valid`, () => {
    const configText = `the text of ${configName}`;
    const expected = { kind: 'members', options: { output }, configName, configText };
    assert.deepEqual(parse('members', ...args), expected);
  });
}

test('kubernetes-vault --config x.yml members reads x.yml', () => {
  const line = parse('--config', 'x.yml', 'members');
  assert.ok(line.kind === 'members');
  assert.equal(line.configName, 'x.yml');
});

for (const args of [['--output', 'xml'], ['all'], ['--pre']]) {
  test(`kubernetes-vault members ${args.join(' ')} is an error with exit code 2`, () => {
    const line = parse('members', ...args);
    assert.ok(line.kind === 'exit' && line.code === 2, JSON.stringify(line));
  });
}

const aRaftDir = () => new ScratchFolder('members').path;

function raftConfig(raftDir: string) {
  const lines = `election: raft\ncluster: {insecure: true}\nraftDir: ${raftDir}`;
  return { ...CONFIG, configText: atTheEnd(lines) };
}

async function run(output: 'table' | 'json', source: typeof CONFIG) {
  const [printed, complained]: [string[], string[]] = [[], []];
  const code = await runMembers(
    { output, ...source },
    {
      variables: CONFIG_ENVIRONMENT,
      clock: systemClock,
      print: (text) => printed.push(text),
      complain: (text) => complained.push(text),
    },
  );
  return { code, printed: printed.join(''), complained: complained.join('') };
}

test('the members are listed as a table or as JSON', async () => {
  const raftDir = aRaftDir();
  using _ = await serveMembers({ raftDir, view: () => aView(aMember({ version: undefined })) });
  const table = await run('table', raftConfig(raftDir));
  assert.deepEqual([table.code, table.complained], [0, '']);
  assert.match(table.printed, /^cluster blue, epoch 2, term 7\n\nPOD .*\nkubernetes-vault-a /);
  const json = await run('json', raftConfig(raftDir));
  assert.equal(json.code, 0);
  const { members, ...cluster } = JSON.parse(json.printed);
  assert.deepEqual(cluster, { cluster: 'blue', epoch: 2, term: 7 });
  assert.deepEqual(members, [{ ...aMember(), version: null }]);
});

test('without a running controller there is an error with exit code 1', async () => {
  const { code, printed, complained } = await run('json', raftConfig(aRaftDir()));
  assert.deepEqual([code, printed], [1, '']);
  assert.match(complained, /^kubernetes-vault: no controller answers on /);
});

test('with the Lease election one line says how to find the leader, with exit code 1', async () => {
  assert.deepEqual(await run('table', CONFIG), {
    code: 1,
    printed: '',
    complained:
      'kubernetes-vault: with election: lease there is no list of members. To see the leader: kubectl get lease -n vault kubernetes-vault\n',
  });
});

test('an invalid configuration is reported as at the start, with exit code 2', async () => {
  const { code, complained } = await run('table', { ...CONFIG, configText: 'x: 1' });
  assert.equal(code, 2);
  assert.match(complained, /^kv\.yml:1:1: /);
});
