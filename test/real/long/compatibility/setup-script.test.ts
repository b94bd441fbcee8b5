/**
 * One Vault gets a series of random access files and edits by hand with the last release's script, and then an upgrade by
 * today's. It ends up with the same bytes as a Vault that has only ever seen today's script.
 */
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { POLICY_MARKER } from '../../../../src/cli/common/access/marks.ts';
import { type Random, systemClock } from '../../../../src/shared/base/clock.ts';
import { forEachSeed } from '../../../simulation/seeds.ts';
import { checkOutLastRelease, TODAY } from '../../../support/former/comparison.ts';
import { installFormerCli } from '../../../support/former/former-cli.ts';
import { shared } from '../../../support/installation/shared.ts';
import { type OpenBao, startOpenBao } from '../../../support/real/openbao.ts';
import { pick, seededRandom } from '../../../support/seeded-random.ts';
import { Administrator, kvOn } from '../../../support/setup.ts';
import { portableState, valuesFilesOf } from '../../../support/setup-state.ts';
import { type TokenIssuer, tokenIssuer } from '../../../support/vault/service-accounts.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 2);
const RUNS_PER_SEED = 3;
const ISSUERS = [tokenIssuer(), tokenIssuer()];

const [LAST_RELEASE, formerVault, todaysVault] = await Promise.all([
  checkOutLastRelease(),
  startWithEngines(),
  startWithEngines(),
]);

async function startWithEngines(): Promise<OpenBao> {
  const vault = await shared(startOpenBao());
  await Promise.all([kvOn(vault), kvOn(vault, 'old', 1), kvOn(vault, 'teams/new')]);
  await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });
  return vault;
}

interface Input {
  readonly file: object;
  readonly issuer: TokenIssuer;
}

async function scriptOf(checkout: string, vault: OpenBao, { file, issuer }: Input) {
  type Setup = typeof import('../../../../src/cli/setup/run-setup.ts');
  const { runSetup }: Setup = await import(join(checkout, 'src/cli/setup/run-setup.ts'));
  // Each version recognizes only the errors of its own client.
  type Client = typeof import('../../../support/doctor/answering-client.ts');
  const client = join(checkout, 'test/support/doctor/answering-client.ts');
  const { answeringWithoutLists }: Client = await import(client);
  const cluster = [
    { gitVersion: 'v1.37.0' },
    { metadata: { uid: `uid-of-${Reflect.get(file, 'cluster')}` } },
    { issuer: 'https://kubernetes.default.svc' },
    { keys: [createPublicKey(issuer.publicKeyPem).export({ format: 'jwk' })] },
    { resources: [{ name: 'mutatingadmissionpolicies' }] },
  ];
  let [script, said] = ['', ''];
  const code = await runSetup(
    { filename: 'access.yaml' },
    {
      variables: { VAULT_ADDR: vault.addr },
      directory: import.meta.dirname,
      readFile: () => JSON.stringify(file),
      connect: () => answeringWithoutLists(...cluster),
      clock: systemClock,
      print: (text) => (script += text),
      complain: (text) => (said += text),
    },
  );
  assert.equal(code, 0, said);
  return script;
}

/** Returns the series of a cluster's access files. Most keep the folder, and the presence of a list of namespaces. */
function randomInputs(cluster: string, random: Random): Input[] {
  const some = (all: string[]) => [...new Set([0, 1].map(() => pick(all, random())))];
  const [kv, hasList] = [pick(['secret', 'secret', 'old'], random()), random() < 0.5];
  const folders = ['apps', 'other', ...(hasList ? ['{namespace}', '{namespace}/prod'] : [])];
  let folder = pick(folders, random());
  return Array.from({ length: RUNS_PER_SEED }, () => {
    if (random() < 0.25) folder = pick(folders, random());
    const grants = Array.from({ length: pick([0, 1, 2, 3], random()) }, () => ({
      namespaces: some(['shop', 'blog', 'no']),
      read: some([
        'secret/pay/*',
        'secret/data/data/mail',
        'old/pay/*',
        'teams/new/a',
        'pki/cert/ca',
      ]),
      ...(random() < 0.3 && { write: ['pki/issue/web'] }),
    }));
    const file = {
      cluster,
      'pod-vault-addr': 'http://vault.invalid:8200',
      kv,
      folder: `${cluster}/${folder}`,
      engines: { [kv === 'old' ? 'secret' : 'old']: kv === 'old' ? 2 : 1, 'teams/new': 2 },
      grants,
      registry: pick(['a.example', 'b.example'], random()),
      ...(hasList &&
        random() < 0.95 && { namespaces: ['shop', 'blog', 'no', ...some(['a', 'b-*'])] }),
    };
    return { file, issuer: pick(ISSUERS, random()) };
  });
}

/** Returns shell commands with which an administrator changes one of the policies or roles. */
function randomEdit(cluster: string, policies: readonly string[], random: Random): string {
  const name = pick(policies, random());
  const edited = (commands: string) =>
    `vault policy read ${name} >p.hcl; ${commands}; vault policy write ${name} p.hcl`;
  const path = pick(['secret/data/pay/master', 'old/pay/*', `secret/data/${cluster}/*`], random());
  const rule = `path "${path}" { capabilities = ["${pick(['deny', 'read', 'list'], random())}"] }`;
  const write = (role: string, settings: string) =>
    `vault write auth/${cluster}-accounts/role/${role} role_type=jwt ${settings}`;
  const edits = [
    edited(`echo '${rule}' >>p.hcl`),
    edited(`printf '\\n# Ours.\\n%s\\n\\n' '${rule}' >>p.hcl; vault policy fmt p.hcl`),
    edited(`sed -i '1i ${rule}' p.hcl`),
    edited('vault policy fmt p.hcl'),
    edited(String.raw`sed -i 's/$/\r/' p.hcl`),
    edited(`sed -i '/${POLICY_MARKER}/d' p.hcl`),
    `vault policy delete ${name}`,
    write('controllers', 'token_period=1200 token_policies=ours bound_audiences=ours'),
    write('role-id', 'token_ttl=10'),
    `vault write auth/${cluster}-pods/role/shop token_policies=ours secret_id_ttl=60 secret_id_num_uses=1`,
  ];
  return pick(edits, random());
}

/** Returns the message of a run that stops. */
async function run(administrator: Administrator, script: string, flags: string) {
  administrator.folder.write('setup.sh', script);
  return await administrator.types(`sh setup.sh ${flags}`).then(
    () => undefined,
    ({ stderr }) => String(stderr),
  );
}

/** Runs today's script in a copy of the directory in which the last release's has run. */
async function upgraded(former: Administrator, input: Input): Promise<Administrator> {
  const upgrader = new Administrator(formerVault);
  for (const [name, text] of valuesFilesOf(former)) upgrader.folder.write(name, text);
  assert.equal(await run(upgrader, await scriptOf(TODAY, formerVault, input), ''), undefined);
  return upgrader;
}

test('after an upgrade, the same access files and edits give the same objects in Vault, and the same values', async (t) => {
  const count = { runs: 0, refused: 0, upgrades: 0 };
  await forEachSeed(SEEDS, async (seed) => {
    const [cluster, random] = [`seed${seed}`, seededRandom(seed)];
    const [former, today] = [new Administrator(formerVault), new Administrator(todaysVault)];
    await installFormerCli(former);
    const state = (vault: OpenBao) => portableState(vault, cluster);
    let applied: Input | undefined;
    for (const input of randomInputs(cluster, random)) {
      const policies = Object.keys(await state(formerVault)).filter((key) => !key.includes('/'));
      const edit = policies.length > 0 ? randomEdit(cluster, policies, random) : ':';
      await Promise.all([former.types(edit), today.types(edit)]);
      const flags = `${random() < 0.5 ? '--rules-checked' : ''} --as-given=folder`;
      const now = await run(today, await scriptOf(TODAY, todaysVault, input), flags);
      const before = await run(former, await scriptOf(LAST_RELEASE, formerVault, input), flags);
      assert.equal(now === undefined, before === undefined, `${edit}\n${before}\n${now}`);
      applied = now === undefined ? input : undefined;
      count.runs += 1;
      if (applied === undefined) count.refused += 1;
    }
    if (applied === undefined) return;

    const upgrader = await upgraded(former, applied);
    assert.deepEqual(await state(formerVault), await state(todaysVault));
    assert.deepEqual(upgrader.values(), today.values());
    count.upgrades += 1;
  });
  assert.ok(count.upgrades > 0, 'each series ends with a refusal, so nothing was compared');
  t.diagnostic(
    `${count.runs} runs, of which both versions refuse ${count.refused}, and ${count.upgrades} upgrades`,
  );
});
