/**
 * The commands of shared-writer.md, and a move of 50 namespaces from the real External Secrets Operator to one writer, while a
 * watch sees no Secret vanish or change. Each test goes on from the last.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import type { ServerProcess } from '../../../test/support/real/process/server-process.ts';
import { admitDeveloper } from '../../support/developer.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { OperatorMove } from '../../support/operator-move.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import { deleteDefinitions, startOperator, storeFor } from '../../support/secret-operators.ts';
import { SecretWatch } from '../../support/secret-watch.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  SHOP,
  shownIn,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const TEAMS = ['shop', 'billing', 'gone', ...Array.from({ length: 47 }, (_, at) => `team-${at}`)];
const NAMES = ['db', 'mail'];
const CONVERTED = 'converted/vault-secrets.yaml';
const REFRESH_SECONDS = 30;
const ISSUE = 'pki/issue/shop.api';
const CERTIFICATE = {
  'tls.crt': `${ISSUE}#certificate common_name=api.test`,
  'tls.key': `${ISSUE}#private_key common_name=api.test`,
};

const reader = new Reader();
const move = new OperatorMove(reader);
afterEach(reportIfFailed);
let vault: OpenBao;
let operator: ServerProcess | undefined;
let watch: SecretWatch | undefined;

const step = (heading: string) => guide('how-to/shared-writer', heading);
const inShop = (object: string) => kubectlJson<KubeObject>('get', object, SHOP);
const rollouts = async () => (await inShop('deployment/web')).metadata.generation - 1;
const status = () => reader.typed('kubernetes-vault status || true');
const harmed = async () => (await watch?.harmed('shop'))?.sort();
const store = (path: string, data: object) =>
  vault.request('POST', `secret/data/apps/${path}`, { data });

function edit(file: string, change: (content: KubeObject) => unknown): void {
  const content = parse(readFileSync(reader.path(file), 'utf8'));
  change(content);
  reader.writes(file, stringify(content));
}

/** The guide's access file, with the paths of its later sections too. */
async function install(): Promise<void> {
  await reader.typed(`vault secrets enable pki
    vault write pki/root/generate/internal common_name=test key_type=ec ttl=700h
    vault write pki/roles/shop.api allow_any_name=true key_type=ec ttl=10h`);
  reader.saves(step('2. Grant the paths'));
  edit('access.yaml', ({ grants }) => {
    grants[0].read.push('secret/apps/billing/settings', 'secret/apps/shop/api');
    grants.push({ namespaces: ['shop', 'vault-secrets'], write: [ISSUE] });
  });
  await installBySetup(reader, '-f access.yaml');
}

async function serveTeamsByOperator(): Promise<void> {
  operator = await startOperator();
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  const all = TEAMS.flatMap((namespace) => NAMES.map((name) => ({ namespace, name })));
  for (const { namespace, name } of all)
    await store(`${namespace}/${name}`, { PASSWORD: `${name} of ${namespace}` });
  await applyObjects(
    ...TEAMS.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    ...storeFor(vault, { ...secretStoreRef, vault: { path: 'secret', version: 'v2' } }, 'team-0'),
    ...all.map(({ namespace, name }) => ({
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { namespace, name },
      spec: { secretStoreRef, dataFrom: [{ extract: { key: `apps/${namespace}/${name}` } }] },
    })),
  );
  const hasAll = async () => (await move.owned()).length === all.length;
  await eventually('the operator has written all Secrets', hasAll, 180_000, 2_000);
}

/** The app uses a Secret of the operator, and one with a certificate from its namespace's own writer. */
async function deployShop(): Promise<void> {
  await store('shop/api', { KEY: 'k-1' });
  reader.saves(step("To a namespace's own writer"));
  edit('secrets.yaml', ({ secrets }) => Object.assign(secrets.api, { keys: CERTIFICATE }));
  await reader.typed(
    'helm install secrets deploy/helm/vault-secrets -n shop -f secrets.yaml --wait',
  );
  const labels = { app: 'web' };
  const envFrom = ['db', 'api'].map((name) => ({ secretRef: { name } }));
  const template = {
    metadata: { labels, annotations: { 'pod.boostport.com/vault-on-change': 'rollout' } },
    spec: { containers: [{ ...IDLE_APP, envFrom }] },
  };
  await applyObjects({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop' },
    spec: { selector: { matchLabels: labels }, template },
  });
  await readyPods('shop', 'app=web', 1);
}

async function moveFromOperator(scope: string): Promise<void> {
  // Without the earlier grants, convert lists all that the writer needs.
  edit('access.yaml', (access) => delete access.grants);
  await reader.typed(move.commandsOf('Convert for a shared writer').replace('-A', scope));
  edit(CONVERTED, (values) => Object.assign(values, { refresh: `${REFRESH_SECONDS}s` }));
  await move.grant({ registry: 'registry.example/team' }, '--as-given=access');
  await move.follow('Protect the Secrets');
  await move.follow('Install the writers');
  await move.follow('Check the result');
  await move.follow('Delete the objects');
}

describe('a shared writer', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await install();
      await serveTeamsByOperator();
      await deployShop();
      watch = new SecretWatch();
      assert.deepEqual(await harmed(), []);
    }),
  );
  after(async () => {
    watch?.[Symbol.dispose]();
    await reader.typed('helm uninstall secrets converted -n vault-secrets --ignore-not-found');
    await move.removePolicy();
    await deleteDefinitions();
    await operator?.stop();
    await deleteNamespaces('vault-secrets', ...TEAMS);
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('two teams each get their own Secret of the same name', async () => {
    for (const team of ['shop', 'billing']) await store(`${team}/settings`, { team });
    await reader.types(step('1. Create its namespace'));
    await reader.types(step('3. Install the chart'));
    edit('shared.yaml', ({ secrets }) => Object.assign(secrets, shownIn(step('Add a team'))));
    await reader.types(step('Add a team'));
    for (const team of ['shop', 'billing']) {
      const { data } = await kubectlJson<KubeObject>('get', 'secret/settings', '-n', team);
      assert.deepEqual(data, { team: btoa(team) });
    }
  });

  test('a Secret with a certificate moves to the shared writer and back, unchanged', async () => {
    const [there, back] = [step('To the shared writer'), step("To a namespace's own writer")];
    const entry = { ...shownIn(there)['shop.api'], keys: CERTIFICATE };
    edit('shared.yaml', ({ secrets }) => Object.assign(secrets, { 'shop.api': entry }));
    await reader.types(there);
    edit('shared.yaml', ({ secrets }) => delete secrets['shop.api']);
    await reader.typed(commandsIn(passage(back)));
    const { annotations } = (await inShop('secret/api')).metadata;
    assert.equal(annotations['secret.boostport.com/written-by'], 'shop/secrets');
    await reader.typed('helm uninstall secrets -n vault-secrets');
    assert.deepEqual([await harmed(), await rollouts()], [[], 0]);
  });

  test('50 namespaces move from the operator to one writer, unchanged, with one as a trial', async () => {
    await moveFromOperator('-n shop');
    assert.equal((await move.owned()).length, (TEAMS.length - 1) * NAMES.length);
    await moveFromOperator('-A');
    assert.equal(await move.follow('Check that nothing needs it'), '');
    await move.follow('Remove it');
    await operator?.stop();
    await deleteDefinitions();
    const ofRelease = await kubectl(
      'get',
      'deploy',
      '-A',
      '-l=app.kubernetes.io/instance=converted',
      '-o=name',
    );
    assert.equal(ofRelease.trim(), 'deployment.apps/converted-writer');
    assert.deepEqual([await harmed(), await move.owned(), await rollouts()], [[], [], 0]);
  });

  test('a team with only edit sees that its secret is deleted, and status also reports a deleted namespace', async () => {
    await reader.typed('vault kv delete secret/apps/billing/db');
    await deleteNamespaces('gone');
    const developer = new Reader(reader);
    await admitDeveloper(developer, 'billing');
    const help = step('If a Secret is missing or outdated');
    const events = () => developer.types(help, /status/);
    const missing = messageFor('VaultSecretStale', 'entry-missing', 'billing/db');
    await eventually('the team sees it', async () => missing.test(await events()), 180_000, 2_000);
    assert.doesNotMatch(await events(), /apps\/billing|gone\//);
    const both = quoting(
      'src/shared/wire/problems/writer-causes.ts',
      /^(?=.*billing\/db)(?=.*gone\/db).*/s,
      'remove its entries',
    );
    await eventually('status shows both', async () => both.test(await status()), 180_000, 2_000);
    assert.deepEqual(await eventsIn('shop', 'reason=VaultSecretStale'), []);
  });

  test("a third team's change arrives within one interval, and rolls out", async () => {
    assert.equal(await rollouts(), 0);
    await store('shop/db', { PASSWORD: 'changed' });
    const hasArrived = async () => (await inShop('secret/db')).data.PASSWORD === btoa('changed');
    // The margin is for the requests themselves.
    await eventually('the Secret has it', hasArrived, (REFRESH_SECONDS + 3) * 1_000, 1_000);
    await eventually('a rollout starts', async () => (await rollouts()) === 1, 120_000, 2_000);
    await kubectl('rollout', 'status', 'deployment/web', SHOP, '--timeout=2m');
    const [pod = assert.fail()] = await readyPods('shop', 'app=web', 1);
    assert.equal((await environmentOf(pod)).PASSWORD, 'changed');
    const users = await reader.typed('kubernetes-vault uses secret/apps/shop/db -A');
    assert.match(users, /^shop .*web .*rollout/m);
    assert.match(users, /^vault-secrets .*converted-writer /m);
  });

  test("Helm can upgrade once the deleted namespace's entries are removed, despite the deleted secret", async () => {
    reader.substitutes(/(?<=upgrade )secrets\b/g, 'converted');
    reader.substitutes(/shared\.yaml/g, CONVERTED);
    await assert.rejects(
      reader.types(step('Remove a namespace')),
      quoting(
        'deploy/helm/vault-secrets/templates/_namespaces.tpl',
        /gone \(/,
        'not found',
        /\).*/s,
        'remove the entry',
        / gone\.db\n.*/,
        'remove the entry',
        / gone\.mail\n/,
      ),
    );
    for (const name of NAMES) edit(CONVERTED, ({ secrets }) => delete secrets[`gone.${name}`]);
    await reader.types(step('Remove a namespace'));
    const onlyOne = /^(?=.*billing\/db)(?!.*gone\/)/s;
    await eventually(
      'one problem is left',
      async () => onlyOne.test(await status()),
      180_000,
      2_000,
    );
    assert.deepEqual([await harmed(), await rollouts()], [['gone/db', 'gone/mail', 'shop/db'], 1]);
  });
});
