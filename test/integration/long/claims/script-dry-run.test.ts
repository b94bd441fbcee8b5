/** From one random access file to the next, the dry run names exactly what the real run then changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { invocationOf } from '../../../../src/cli/common/access/invocation.ts';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import type { Random } from '../../../../src/shared/base/clock.ts';
import { forEachSeed } from '../../../simulation/seeds.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { pick, seededRandom } from '../../../support/seeded-random.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { stateInVault, valuesFilesOf } from '../../../support/setup-state.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 12);

const vault = await shared(startOpenBao());
const issuers = [tokenIssuer(), tokenIssuer()];
await Promise.all([kvOn(vault), kvOn(vault, 'old', 1)]);
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });

function randomPlan(name: string, random: Random): SetupPlan {
  const some = (all: string[]) => [...new Set([0, 1].map(() => pick(all, random())))];
  const grants = Array.from({ length: pick([0, 1, 1, 2], random()) }, () => ({
    namespaces: some(['shop', 'blog', 'team-a']),
    read: some(['secret/shared/mail', 'secret/shared/*', 'old/ftp', 'pki/cert/ca']),
    ...(random() < 0.3 && { write: ['pki/issue/web'] }),
  }));
  const listed = [
    ...new Set([...grants.flatMap((one) => one.namespaces), ...some(['shop', 'team-*'])]),
  ];
  const file = {
    grants,
    ...(random() < 0.5 && { engines: { old: 1 } }),
    registry: pick(['a.example', 'b.example'], random()),
    ...(random() < 0.4 && { namespaces: listed }),
  };
  const flags = { filename: 'access.yaml' };
  const options = loadOptions(flags, () => JSON.stringify(file));
  const found = planFor(vault, pick(issuers, random()), name);
  return { ...options, ...found, folder: name, invocation: invocationOf(flags, options) };
}

/** The objects in Vault and the files, by the names that the script uses. */
async function stateOf(name: string, administrator: Administrator): Promise<Map<string, unknown>> {
  const state = await stateInVault(vault, name);
  for (const [file, text] of valuesFilesOf(administrator))
    state.set(file, text.replace(/^#.*\n/, ''));
  return state;
}

/** Each change with its indented details, without its first word. */
const changesIn = (printed: string) =>
  printed.match(/(?<=^(?:Would|Will) ).*(?:\n {2}[<>].*)*/gm) ?? [];
const targetOf = (change: string) =>
  /auth\/[\w/-]+|(?<=policy )\S+|values\S*\.yaml/.exec(change)?.[0] ?? change;
const linesOf = (text: unknown) =>
  typeof text === 'string' ? text.split('\n').filter(Boolean) : [];

async function checkRun(administrator: Administrator, plan: SetupPlan): Promise<void> {
  const state = () => stateOf(plan.cluster.name, administrator);
  const run = (flags = '') =>
    administrator.setsUp(plan, flags).catch(({ stdout, stderr }) => `${stdout}stopped: ${stderr}`);
  const before = await state();
  const shown = await run('--dry-run');
  assert.deepEqual(await state(), before);
  const done = await run();
  const after = await state();

  if (/stopped: /.test(shown + done)) {
    const reason = quoting(
      'src/cli/common/configure/roles.ts',
      'not listed',
      /|/,
      'was given no list',
    );
    assert.match(shown, new RegExp(`^stopped: .*(${reason.source})`, 's'));
    assert.equal(done, shown);
  }
  assert.deepEqual(changesIn(done).map(targetOf), changesIn(shown).map(targetOf));
  const changed = [...before.keys(), ...after.keys()].filter(
    (key) => !isDeepStrictEqual(before.get(key), after.get(key)),
  );
  assert.deepEqual(new Set(changesIn(shown).map(targetOf)), new Set(changed));
  for (const change of changesIn(shown))
    checkDetails(change, before.get(targetOf(change)), after.get(targetOf(change)));
}

function checkDetails(change: string, before: unknown, after: unknown): void {
  const [, settings] = /^(?:create|update) \S+: (.*)/.exec(change) ?? [];
  if (settings !== undefined) {
    // Vault repeats token_policies under an older name.
    const { policies: _, ...expected } = { ...(before as object), ...JSON.parse(settings) };
    assert.partialDeepStrictEqual(after, expected);
  }
  if (typeof before !== 'string') return;
  const marked = (mark: string) => change.match(new RegExp(`(?<=^  ${mark} ).+`, 'gm')) ?? [];
  assert.deepEqual(
    [...linesOf(before), ...marked('>')].sort(),
    [...linesOf(after), ...marked('<')].sort(),
  );
}

test('the dry run names exactly what then changes', () =>
  forEachSeed(SEEDS, async (seed) => {
    const [administrator, random] = [new Administrator(vault), seededRandom(seed)];
    for (const _ of ['first', 'second'])
      await checkRun(administrator, randomPlan(`seed${seed}`, random));
  }));

test('a grant for 1,500 namespaces can be planned', async () => {
  const namespaces = Array.from({ length: 1_500 }, (_, at) => `team-${at}-production`);
  const plan = {
    ...planFor(vault, tokenIssuer(), 'large'),
    grants: [{ namespaces, read: ['secret/mail'], write: [] }],
  };
  const printed = await new Administrator(vault).setsUp(plan, '--dry-run');
  assert.equal(printed.match(/^Would write the policy large-grants/gm)?.length, 1_500);
});
