/** From one random access file to the next, the dry run names exactly what the real run then changes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, symlinkSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { invocationOf } from '../../../../src/cli/common/access/invocation.ts';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import type { Random } from '../../../../src/shared/base/clock.ts';
import { obtained } from '../../../../tools/servers/obtained.ts';
import { forEachSeed } from '../../../simulation/seeds.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { pick, seededRandom } from '../../../support/seeded-random.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 4);
const SHELLS = ['dash', 'bash', 'busybox'];
const TOOLS = 'awk cat cut grep mkdir mktemp paste rm sed tr'.split(' ');

const vault = await shared(startOpenBao());
const issuers = [tokenIssuer(), tokenIssuer()];
await Promise.all([kvOn(vault), kvOn(vault, 'old', 1)]);
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });
const busybox = await obtained('busybox-static', process.env);

/** Its PATH has only the shell, the programs that the manual names, and `vault`. */
function administratorWith(shell: string): Administrator {
  const administrator = new Administrator(vault);
  const link = (name: string, usual: string) =>
    symlinkSync(shell === 'busybox' ? busybox : usual, administrator.folder.file(`bin/${name}`));
  link('sh', `/bin/${shell}`);
  for (const tool of TOOLS) link(tool, `/usr/bin/${tool}`);
  administrator.environment['PATH'] = administrator.folder.file('bin');
  return administrator;
}

function randomPlan(name: string, random: Random): SetupPlan {
  const some = (all: string[]) => [...new Set([0, 1].map(() => pick(all, random())))];
  const grants = Array.from({ length: pick([0, 1, 1, 2], random()) }, () => ({
    namespaces: some(['shop', 'blog', 'team-a']),
    read: some(['secret/shared/mail', 'secret/*', 'old/ftp', 'pki/cert/ca']),
    ...(random() < 0.3 && { write: ['pki/issue/web'] }),
  }));
  const listed = [
    ...new Set([...grants.flatMap((one) => one.namespaces), ...some(['shop', 'team-*'])]),
  ];
  const file = {
    grants,
    engines: { old: 1 },
    registry: pick(['a.example', 'b.example'], random()),
    ...(random() < 0.4 && { namespaces: listed }),
  };
  const flags = { filename: 'access.yaml' };
  const options = loadOptions(flags, () => JSON.stringify(file));
  const found = planFor(vault, pick(issuers, random()), name);
  return { ...options, ...found, invocation: invocationOf(flags, options) };
}

/** All auth mounts and policies in Vault, the cluster's roles and keys, and the files, by the names that the script uses. */
async function stateOf(name: string, { folder }: Administrator): Promise<Map<string, unknown>> {
  const read = (path: string) =>
    vault.request<{ data: Record<string, unknown> }>('GET', path).then(
      ({ data }) => data,
      (error) => (error.status === 404 ? undefined : Promise.reject(error)),
    );
  const list = async (path: string) =>
    ((await read(`${path}?list=true`))?.['keys'] ?? []) as string[];
  const state = new Map<string, unknown>();
  for (const [path, mount] of Object.entries((await read('sys/auth')) ?? {}))
    state.set(`auth/${path.slice(0, -1)}`, mount);
  for (const policy of await list('sys/policies/acl'))
    state.set(policy, (await read(`sys/policies/acl/${policy}`))?.['policy']);
  const paths = [`auth/${name}-accounts/config`];
  for (const roles of [`auth/${name}-accounts/role`, `auth/${name}-pods/role`])
    paths.push(...(await list(roles)).map((role) => `${roles}/${role}`));
  for (const path of paths) state.set(path, await read(path));
  for (const file of globSync('*', { cwd: folder.path, exclude: ['bin', 'setup.sh'] }))
    state.set(file, readFileSync(folder.file(file), 'utf8').replace(/^#.*\n/, ''));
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
    const reason = quoting('src/cli/setup/script/roles.sh', 'not listed', /|/, 'was given no list');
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

for (const shell of SHELLS) {
  test(`under ${shell}, the dry run names exactly what then changes`, () =>
    forEachSeed(SEEDS, async (seed) => {
      const [administrator, random] = [administratorWith(shell), seededRandom(seed)];
      for (const _ of ['first', 'second'])
        await checkRun(administrator, randomPlan(`${shell}-${seed}`, random));
    }));
}

test('under each shell, the checksum in values.yaml is that of cksum, which 1.0.0-alpha.6 used', async () => {
  for (const shell of SHELLS) {
    const administrator = administratorWith(shell);
    await administrator.setsUp({
      ...planFor(vault, tokenIssuer(), `sum-${shell}`),
      registry: 'büro',
    });
    const [sum] = (await administrator.types('sed 1d values.yaml | /usr/bin/cksum')).split(' ');
    assert.match(await administrator.types('sed 1q values.yaml'), new RegExp(`Checksum: ${sum}\n`));
  }
});

test('a grant for 1,500 namespaces can be planned, with progress', async () => {
  const namespaces = Array.from({ length: 1_500 }, (_, at) => `team-${at}-production`);
  const plan = {
    ...planFor(vault, tokenIssuer(), 'large'),
    grants: [{ namespaces, read: ['secret/mail'], write: [] }],
  };
  const printed = await new Administrator(vault).setsUp(plan, '--dry-run 2>&1 | cut -c -40');
  assert.match(
    printed,
    quoting('src/cli/setup/script/text.sh', /^/, 'Comparing with Vault', /: 50 /),
  );
  assert.equal(
    printed.match(
      quoting(
        ['src/cli/setup/script/changes.sh', 'src/cli/setup/script/policies.sh'],
        /^/gm,
        'Would',
        / /,
        'write the policy',
        / large-grants/,
      ),
    )?.length,
    1_500,
  );
});
