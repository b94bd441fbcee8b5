/** Wherever a run ends, the same command completes it. The runs are in this process, because there are about a hundred. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { mock, test } from 'node:test';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { runScript, type ScriptCommand } from '../../../src/cli/setup/run-script.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { Administrator, kvOn, planFor, publishingIssuer } from '../../support/setup.ts';
import { portableState, valuesFilesOf } from '../../support/setup-state.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const proxy = await shared(faultyProxy(vault.addr));
await kvOn(vault);
const cluster = tokenIssuer();
const LOST = { status: 400, body: '{"errors": ["the run has ended"]}' };

type Flags = Partial<ScriptCommand>;
type Run = readonly [changes: (plan: SetupPlan) => SetupPlan, flags?: Flags];

/** These requests store nothing of the setup. */
const NO_CHANGE = /\/(?:capabilities-self|wrapping\/\w+)$/;

/** Vault gets only the first `limit` changes. Returns the output if the run fails. */
async function run(
  administrator: Administrator,
  plan: SetupPlan,
  flags: Flags,
  limit: number,
  afterPlan = () => {},
) {
  let [changes, said] = [0, ''];
  proxy.insteadOf(({ method, url }) => {
    if (method !== 'GET' && !NO_CHANGE.test(url)) changes += 1;
    return changes > limit ? LOST : undefined;
  });
  const code = await runScript(
    { removes: false, script: 'setup.sh', ...flags },
    {
      args: [],
      stdin: Readable.from([
        JSON.stringify({ ...plan, vault: { ...plan.vault, address: proxy.url } }),
      ]),
      directory: administrator.folder.path,
      variables: { ...administrator.environment, VAULT_ADDR: proxy.url },
      readFile: (path) => readFileSync(path, 'utf8'),
      clock: systemClock,
      print: afterPlan,
      complain: (text) => (said += text),
    },
  );
  return code === 0 ? undefined : said;
}

/** Interrupts the last run after each number of changes, each time in a new cluster. */
async function assertResumable(topic: string, earlier: readonly Run[], last: Run): Promise<void> {
  const results: string[] = [];
  for (let limit = 0, isWhole = false; !isWhole; limit += 1) {
    const [administrator, name] = [new Administrator(vault), `${topic}${limit}`];
    const plan = { ...planFor(vault, cluster, name), folder: `${name}/apps` };
    const start = ([change, flags = {}]: Run, most = Infinity) =>
      run(administrator, change(plan), flags, most);
    for (const one of earlier) assert.equal(await start(one), undefined);
    isWhole = (await start(last, limit)) === undefined;
    if (!isWhole) assert.equal(await start(last), undefined, `after ${limit} changes`);
    proxy.insteadOf(undefined);
    const state = [await portableState(vault, name), [...valuesFilesOf(administrator)]];
    results.push(JSON.stringify(state, null, 1).replaceAll(name, topic));
  }
  assert.ok(results.length > 5);
  for (const result of results) assert.equal(result, results.at(-1));
}

const withGrant = (namespace: string) => (plan: SetupPlan) => ({
  ...plan,
  namespaces: ['shop', 'blog'],
  grants: [{ namespaces: [namespace], read: ['secret/mail'], write: [] }],
});

test('a first installation', () => assertResumable('first', [], [withGrant('shop')]));

test('a first installation whose keys Vault fetches', async () => {
  using published = await publishingIssuer();
  const { issuer } = published;
  await assertResumable(
    'fetched',
    [],
    [(plan) => ({ ...plan, cluster: { ...plan.cluster, issuer } })],
  );
});

test('a rebuilt cluster with new keys, another folder and another grant', () => {
  const rebuilt = { id: 'rebuilt', keys: [tokenIssuer().publicKeyPem] };
  const changed = (plan: SetupPlan) => ({
    ...withGrant('blog')(plan),
    cluster: { ...plan.cluster, ...rebuilt },
    folder: `${plan.cluster.name}/new`,
  });
  return assertResumable(
    'moved',
    [[withGrant('shop')]],
    [changed, { asGiven: ['cluster', 'folder'] }],
  );
});

test('a trial of an issuer that Vault cannot reach ends with new copies of the keys', async () => {
  using published = await publishingIssuer();
  published.state.refused = /keys/;
  const [{ issuer }, keys] = [published, [tokenIssuer().publicKeyPem.trim()]];
  const rotated = (plan: SetupPlan) => ({
    ...withGrant('shop')(plan),
    cluster: { ...plan.cluster, issuer, keys },
  });
  await assertResumable('unreachable', [[(plan) => plan]], [rotated]);
});

for (const [change, grantee] of Object.entries({ rewrite: 'shop', delete: 'blog' })) {
  test(`a rule that is added to a policy after the plan to ${change} it is kept`, async () => {
    const administrator = new Administrator(vault);
    const plan = withGrant('shop')({ ...planFor(vault, cluster, change), folder: change });
    await run(administrator, plan, {}, Infinity);
    const [name, rule] = [
      `${change}-grants.shop`,
      'path "secret/data/x" { capabilities = ["deny"] }',
    ];
    const addRule = mock.fn(() => {});
    addRule.mock.mockImplementationOnce(() => {
      const command = `{ vault policy read ${name}; echo '${rule}'; } | vault policy write ${name} -`;
      execFileSync('sh', ['-c', command], { env: administrator.environment });
    });
    const next = {
      ...plan,
      grants: [{ namespaces: [grantee], read: ['secret/other'], write: [] }],
    };
    const said = await run(administrator, next, {}, Infinity, addRule);
    assert.match(said ?? '', /Someone has changed the policy .*-grants.shop during this run/);
    assert.equal(await run(administrator, next, {}, Infinity), undefined);
    const stored = await administrator.types(`vault policy read ${name}`);
    assert.ok(stored.includes(rule) && !stored.includes('mail'), stored);
  });
}

test('a removal', () =>
  assertResumable('removed', [[withGrant('shop')]], [(plan) => plan, { removes: true }]));
