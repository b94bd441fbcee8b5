/**
 * 30 objects of the real External Secrets Operator move with kubectl by the commands of from-external-secrets.md, while a watch
 * sees no Secret vanish or change, and no app is rolled out. So does one imitated object of the Vault Secrets Operator.
 * Each test goes on from the last.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, parseAllDocuments, stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import type { ServerProcess } from '../../../test/support/real/process/server-process.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { EnvFromApp } from '../../support/env-from-app.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { OperatorMove } from '../../support/operator-move.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  deleteDefinitions,
  imitateStaticSecret,
  startOperator,
  storeFor,
} from '../../support/secret-operators.ts';
import { SecretWatch } from '../../support/secret-watch.ts';
import { existingVault, guide, installBySetup, SHOP, uninstall } from '../../support/shop.ts';
import { deleteNamespaces, rolledOut } from '../../support/users.ts';

const NAMESPACES = ['shop', 'billing', 'tools', 'ledger'];
const STEPS = ['Protect the Secrets', 'With kubectl', 'Check the result', 'Delete the objects'];
const ACCESS = { registry: 'registry.example/team', namespaces: ['*'] };
const given = parse(
  readFileSync(new URL('../../values/external-secrets.yaml', import.meta.url), 'utf8'),
);
const reader = new Reader();
afterEach(reportIfFailed);
/** The Secrets whose values a test has changed in Vault. */
const changed: string[] = [];
let vault: OpenBao;
let operator: ServerProcess | undefined;
let watch: SecretWatch | undefined;

const web = new EnvFromApp('shop', 'web', 'settings', { 'on-change': 'rollout' });
const move = new OperatorMove(reader);
const textOf = (file: string) => readFileSync(reader.path(file), 'utf8');
const secret = (namespace: string, name: string) =>
  kubectlJson<KubeObject>('get', 'secret', name, `--namespace=${namespace}`);

function externalSecret(namespace: string, name: string): object {
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    // ESO copies this label of Argo CD to the Secret.
    metadata: { name, namespace, labels: { 'app.kubernetes.io/instance': namespace } },
    spec: { secretStoreRef, ...given.externalSecrets[namespace][name] },
  };
}

const fileOf = (namespace: string) => `converted/vaultsecrets/${namespace}.yaml`;
const vaultSecretsIn = (namespace: string): KubeObject[] =>
  parseAllDocuments(textOf(fileOf(namespace))).map((document) => document.toJS());

/** Changes the spec of a VaultSecret in its file, and returns the file's former text. */
function editSpec(namespace: string, name: string, edit: (spec: KubeObject) => void): string {
  const former = textOf(fileOf(namespace));
  const objects = vaultSecretsIn(namespace);
  edit(objects.find(({ metadata }) => metadata.name === name)?.spec);
  reader.writes(fileOf(namespace), objects.map((object) => stringify(object)).join('---\n'));
  return former;
}

async function objectsIn(namespace: string): Promise<unknown[]> {
  const { items } = await kubectlJson<KubeObject>('get', 'externalsecrets', `-n=${namespace}`);
  return items.map(({ metadata }: KubeObject) => [metadata.name, metadata.generation]);
}

async function statusSays(text: RegExp): Promise<void> {
  const status = () => reader.typed('kubernetes-vault status || true');
  await eventually(`status says ${text}`, async () => text.test(await status()), 240_000, 2_000);
}

async function assertUnharmed(): Promise<void> {
  assert.deepEqual(await watch?.harmed('shop'), changed);
  assert.equal(await web.revision(), changed.includes('shop/settings') ? 2 : 1);
}

async function installOperators(): Promise<void> {
  await reader.typed(`vault secrets enable -path=legacy -version=1 kv
    vault secrets enable -path=teams/kv -version=2 kv`);
  operator = await startOperator();
  for (const [path, data] of Object.entries(given.vault))
    await vault.request('POST', path, path.includes('/data/') ? { data } : data);
  const newer = { ...given.vault['secret/data/apps/billing/api'], key: 'k-2' };
  await vault.request('POST', 'secret/data/apps/billing/api', { data: newer });
  await applyObjects(
    ...NAMESPACES.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    ...given.stores.flatMap((store: KubeObject) => storeFor(vault, store, 'tools')),
    ...given.others.toReversed(),
    ...Object.entries<object>(given.externalSecrets).flatMap(([namespace, specs]) =>
      Object.keys(specs).map((name) => externalSecret(namespace, name)),
    ),
  );
  await imitateStaticSecret(vault, 'ledger', 'api');
  await kubectl('wait', '--for=create', 'externalsecret/mail', '-n=tools', '--timeout=2m');
  await kubectl('wait', '--for=condition=Ready', 'externalsecrets', '--all', '-A', '--timeout=2m');
}

describe('leaving External Secrets', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      reader.writes('access.yaml', stringify(ACCESS));
      await installBySetup(reader, '-f access.yaml');
      await installOperators();
      await applyObjects(web.manifest);
      await rolledOut('shop', 'deployment/web');
      watch = new SecretWatch();
      await assertUnharmed();
    }),
  );
  after(async () => {
    watch?.[Symbol.dispose]();
    await move.removePolicy();
    await deleteDefinitions();
    await operator?.stop();
    await deleteNamespaces(...NAMESPACES);
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('convert leaves only the generator, and setup accepts its grants', async () => {
    const ofVso = move.section('Convert');
    const [kinds] = /\bvaultstaticsecrets[\w,]+/.exec(ofVso) ?? assert.fail(ofVso);
    const commands = move.commandsOf('Convert').replace(' -A ', `,${kinds},configmaps -A `);
    const report = await reader.typed(`exec 2>&1\n${commands.trim()} || echo "exit code $?"`);
    assert.match(report, /cookie.*exit code 1\n$/s);
    const counts = NAMESPACES.map((name) => vaultSecretsIn(name).length);
    assert.deepEqual(counts, [11, 10, 8, 1], report);
    assert.deepEqual(parse(textOf('converted/_grants.yaml')).secrets.mail.namespaces, ['tools']);
    await move.grant(ACCESS);
  });

  test('one namespace moves first, and neither the object that is skipped nor another namespace is touched', async () => {
    for (const step of STEPS) await move.follow(step, 'shop');
    assert.deepEqual(await objectsIn('shop'), [['cookie', 1]]);
    // The access file's entry has taken this Secret over already, and ESO may or may not have become its owner again.
    const owned = (await move.owned()).filter((name) => name !== 'tools/mail');
    assert.deepEqual(
      [owned.length, owned.filter((name) => name.startsWith('shop/'))],
      [19, ['shop/cookie']],
    );
    await assertUnharmed();
  });

  test('a spoiled VaultSecret is refused, and its Secret outlives an object that is deleted regardless', async () => {
    const right = editSpec('billing', 'api', (spec) => {
      spec.keys.key = 'secret/apps/billing/api#url';
    });
    await move.follow('Protect the Secrets');
    await move.follow('With kubectl');
    await statusSays(
      quoting(
        'src/shared/wire/problems/reported-by-pods.ts',
        /billing\/api\b.*/,
        'would change or remove',
        / the key key\b/,
      ),
    );
    await assert.rejects(
      reader.typed(move.commandsOf('Check the result', 'billing').replace('10m', '5s')),
      /timed out .* secrets\/api/,
    );
    await kubectl('delete', 'externalsecret/api', '--namespace=billing', '--cascade=foreground');
    await assertUnharmed();
    reader.writes(fileOf('billing'), right);
  });

  test('all steps can be repeated, and then the other namespaces have moved', async () => {
    for (const step of STEPS) await move.follow(step);
    assert.equal(await kubectl('get', 'vaultstaticsecrets', '-A', '--output=name'), '');
    assert.deepEqual([await objectsIn('billing'), await objectsIn('tools')], [[], [['mail', 1]]]);
    await kubectl('delete', 'clusterexternalsecret/mail', '--cascade=foreground');
    assert.deepEqual(await move.owned(), ['shop/cookie']);
    await assertUnharmed();
  });

  test('an object that comes later moves by the same steps, even after a change in Vault, and the earlier VaultSecrets stay', async () => {
    const later = (name: string) => ({
      ...externalSecret('billing', 'api'),
      metadata: { name: 'later', namespace: 'billing' },
      spec: {
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        target: { name },
        dataFrom: [{ extract: { key: 'apps/billing/later' } }],
      },
    });
    await reader.typed('vault kv put secret/apps/billing/later key=first');
    await applyObjects(later('later'));
    await kubectl('wait', '--for=condition=Ready', 'externalsecret/later', '--namespace=billing');
    await assert.rejects(
      move.follow('Convert'),
      quoting('src/cli/convert/report.ts', 'Converted ', /1 of 2 /),
    );
    await reader.typed('vault kv put secret/apps/billing/later key=second');
    for (const step of STEPS.slice(0, 2)) await move.follow(step, 'billing');
    await statusSays(
      quoting('src/shared/wire/problems/reported-by-pods.ts', /billing\/later\b.*/, 'would change'),
    );
    const [, refresh = ''] =
      /`(kubectl .*force-sync.*?)`/.exec(move.section('Check the result')) ?? [];
    await reader.typed(refresh.replace('shop', 'billing').replace('NAME', 'later'));
    await move.follow('Check the result', 'billing');
    assert.equal(vaultSecretsIn('billing').length, 11);

    // Without the protection, ESO would now delete its former target.
    const { uid } = (await secret('billing', 'later')).metadata;
    await applyObjects(later('renamed'));
    await kubectl('wait', '--for=create', 'secret/renamed', '--namespace=billing');
    await move.follow('Delete the objects', 'billing');
    assert.equal((await secret('billing', 'later')).metadata.uid, uid);
    assert.deepEqual(await objectsIn('billing'), []);
    changed.push('billing/later');
    await assertUnharmed();
  });

  test('a namespace goes back to the operator, and moves again', async () => {
    await reader.types(
      guide('how-to/from-external-secrets', 'Give a namespace back to its operator'),
    );
    await kubectl(
      'annotate',
      `--filename=${reader.path('converted/_objects/shop.yaml')}`,
      'force-sync=1',
    );
    await eventually('ESO owns the Secrets', async () => (await move.owned()).length === 12);
    const { labels } = (await secret('shop', 'settings')).metadata;
    assert.equal(labels['secret.boostport.com/release'], undefined);
    for (const step of STEPS) await move.follow(step, 'shop');
    await assertUnharmed();
  });

  test('the Secrets outlive the operator and its CRDs, and follow Vault', async () => {
    const needed = () =>
      reader.types(guide('how-to/from-external-secrets', 'Check that nothing needs it'));
    assert.match(await needed(), /^NAMESPACE .*\nshop +\S*cookie .*\n$/);
    await kubectl('delete', 'externalsecret/cookie', SHOP, '--cascade=orphan');
    assert.equal(await needed(), '');
    await reader.types(guide('how-to/from-external-secrets', 'Remove it'));
    await operator?.stop();
    await deleteDefinitions();
    await assertUnharmed();
    await reader.typed('vault kv patch secret/apps/shop/settings LEVEL=info');
    await reader.types(guide('how-to/real-secrets', 'Refresh now'));
    await web.has('LEVEL', 'info', 180_000);
    changed.push('shop/settings');
    await assertUnharmed();
  });
});
