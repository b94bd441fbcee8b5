/**
 * The commands of leaked-secret.md, typed by a team that has only `edit`, for both kinds of writer. The value is replaced
 * just after the writer's refresh, so the Secret would keep the leaked value for most of a minute.
 */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { VAULT_SECRET } from '../../../src/shared/wire/vault-secret.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { admitDeveloper } from '../../support/developer.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { EnvFromApp } from '../../support/env-from-app.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { existingVault, guide, installBySetup, uninstall } from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const TEAMS = [
  { kind: 'its own writer', namespace: 'shop', page: 'how-to/own-writer' },
  { kind: 'a VaultSecret', namespace: 'billing', page: 'how-to/real-secrets' },
] as const;
const NAMESPACES = TEAMS.map(({ namespace }) => namespace);

const platform = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

const store = (namespace: string, key: string) =>
  vault.request('POST', `secret/data/apps/${namespace}/api`, { data: { key } });

async function createSecrets(): Promise<void> {
  await platform.typed(`helm install secrets deploy/helm/vault-secrets -n shop --wait \\
    --set global.imageRegistry=$REGISTRY,secrets.api.from=./api`);
  const { apiVersion, kind } = VAULT_SECRET;
  const metadata = { name: 'api', namespace: 'billing' };
  await applyObjects({ apiVersion, kind, metadata, spec: { from: './api' } });
}

async function deploy(namespace: string, name: string, annotations = {}): Promise<void> {
  await applyObjects(new EnvFromApp(namespace, name, 'api', annotations).manifest);
  await readyPods(namespace, `app=${name}`, 1);
}

async function developerIn(namespace: string): Promise<Reader> {
  const developer = new Reader(platform);
  await admitDeveloper(developer, namespace);
  developer.substitutes(/\bshop\b/g, namespace);
  return developer;
}

async function valueInSecret(namespace: string): Promise<string> {
  return atob(await kubectl('get', 'secret/api', '-n', namespace, '-o=jsonpath={.data.key}'));
}

/** Returns just after a regular refresh, which has put the value `leaked` into the Secret. */
async function leak(namespace: string): Promise<void> {
  await store(namespace, 'leaked');
  const hasArrived = async () => (await valueInSecret(namespace)) === 'leaked';
  await eventually('the writer refreshes', hasArrived, 90_000);
}

describe('a leaked secret', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(platform);
      platform.writes('access.yaml', 'real-secrets: true');
      await installBySetup(platform, '-f access.yaml');
      await applyObjects(
        ...NAMESPACES.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
      );
      for (const namespace of NAMESPACES) await store(namespace, 'first');
      await createSecrets();
      for (const namespace of NAMESPACES) {
        await deploy(namespace, 'rolling', { 'on-change': 'rollout' });
        await deploy(namespace, 'web');
      }
    }),
  );
  after(async () => {
    await deleteNamespaces(...NAMESPACES);
    await uninstall(platform);
    await vault[Symbol.asyncDispose]();
  });

  for (const { kind, namespace } of TEAMS) {
    test(`a team with ${kind} ends up with the new value in every pod`, async (t) => {
      const developer = await developerIn(namespace);
      const step = (heading: string) => developer.types(guide('how-to/leaked-secret', heading));
      await leak(namespace);

      const startedAt = Date.now();
      await step('1. Write a new value, and destroy the old ones');
      const found = await step('2. Update the real Secrets');
      const seconds = (Date.now() - startedAt) / 1_000;
      t.diagnostic(`steps 1 and 2: ${seconds} s`);
      await step("3. Refresh the pods' secrets");
      const users = await step('4. See who still has the old value');
      await step('5. Delete the pods that remain');

      for (const name of ['web', 'rolling'])
        await new EnvFromApp(namespace, name, 'api').has('key', 'new-value');
      assert.ok(found.includes(`(Secret ${namespace}/api)`), found);
      assert.match(
        users,
        quoting('src/cli/uses/run-uses.ts', /Deployment\/web .* /, 'in a new pod', / /),
      );
      assert.match(
        users,
        quoting('src/cli/uses/run-uses.ts', /Deployment\/rolling .* /, 'by a rollout', / /),
      );
      assert.doesNotMatch(found + users, /leaked|new-value/);
      // A regular refresh comes after 48 s at the earliest.
      if (namespace === 'shop') assert.ok(seconds < 40, 'the request reaches the writer');
    });
  }

  test('if the wait times out, the team finds the cause, and then repeats the commands', async () => {
    const recover = async ({ namespace, page }: (typeof TEAMS)[number]) => {
      const developer = await developerIn(namespace);
      developer.substitutes(/(?<=secret[ /])settings/g, 'api');
      const section = (heading: string) => developer.types(guide(page, heading));
      await vault.request('DELETE', `secret/data/apps/${namespace}/api`);
      await assert.rejects(section('Refresh now'), /timed out/);
      assert.match(
        await section('If a Secret is missing or outdated'),
        messageFor('VaultSecretStale', 'entry-missing', `${namespace}/api`),
      );
      await store(namespace, 'restored');
      await section('Refresh now');
      assert.equal(await valueInSecret(namespace), 'restored');
    };
    await Promise.all(TEAMS.map(recover));
  });
});
