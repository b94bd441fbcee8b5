/**
 * A repository moves from the real External Secrets Operator under the real Flux and the real Argo CD, by the commands of
 * from-external-secrets.md, while a watch sees no Secret vanish or change. Each test goes on from the last.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { afterSync, GitOpsCluster } from '../../support/gitops-cluster.ts';
import { ARGO_CD, FLUX } from '../../support/gitops-tools.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { OperatorMove } from '../../support/operator-move.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import { deleteDefinitions, startOperator, storeFor } from '../../support/secret-operators.ts';
import { SecretWatch } from '../../support/secret-watch.ts';
import { existingVault, guide, installBySetup, uninstall } from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

const ACCESS = { registry: 'registry.example/team', namespaces: ['*'] };
const STORE = { kind: 'ClusterSecretStore', name: 'vault' };

afterEach(reportIfFailed);

/** ESO copies their annotation and the tools' labels to the Secrets, and makes itself their owner every few seconds. */
function objectsOf(namespace: string): string {
  const annotations = { 'argocd.argoproj.io/sync-options': 'SkipDryRunOnMissingResource=true' };
  const specs = {
    db: {
      target: { creationPolicy: 'Owner', deletionPolicy: 'Delete' },
      dataFrom: [{ extract: { key: `apps/${namespace}/db` } }],
    },
    mail: { data: [{ secretKey: 'KEY', remoteRef: { key: 'shared/mail', property: 'key' } }] },
  };
  const objects = Object.entries(specs).map(([name, spec]) => ({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace, annotations },
    spec: { secretStoreRef: STORE, refreshInterval: '10s', ...spec },
  }));
  return objects.map((object) => stringify(object)).join('---\n');
}

const fileOf = (namespace: string) => `cluster/${namespace}.yaml`;
const copyOf = (namespace: string) => `cluster/vaultsecrets/${namespace}.yaml`;
const namesOf = async (...query: string[]) =>
  (await kubectl('get', ...query, '--output=name')).split('\n').filter(Boolean);

for (const [tool, count] of [
  [FLUX, 20],
  [ARGO_CD, 4],
] as const) {
  const skip = !isOwnCluster() && 'runs beside the node';

  describe(`${count} namespaces leave External Secrets under ${tool.name}`, { skip }, () => {
    const [first, hasty] = ['shop', 'hasty'];
    const teams = Array.from({ length: count - 2 }, (_, index) => `team-${index}`);
    const namespaces = [first, hasty, ...teams];
    const reader = new Reader();
    const move = new OperatorMove(reader);
    const running = new AsyncDisposableStack();
    let cluster: GitOpsCluster;
    let watch: SecretWatch;

    /** Follows the guide, and commits what that has put into the repository for these namespaces. */
    async function commitVaultSecrets(...of: string[]): Promise<void> {
      await move.follow('With Flux or Argo CD');
      const textOf = (path: string) => readFileSync(reader.path('repo', path), 'utf8');
      await cluster.commit(Object.fromEntries(of.map(copyOf).map((path) => [path, textOf(path)])));
    }

    async function deleteObjects(...of: string[]): Promise<void> {
      await cluster.commit(Object.fromEntries(of.map((one) => [fileOf(one), undefined])));
      await afterSync('the objects are pruned', async () => {
        const { items } = await kubectlJson<KubeObject>('get', 'externalsecrets', '-A');
        return !items.some(({ metadata }: KubeObject) => of.includes(metadata.namespace));
      });
    }

    async function assertUnharmed(): Promise<void> {
      await cluster.isHealthy();
      assert.deepEqual(await watch.harmed(first), []);
    }

    before(
      diagnosed(async () => {
        const vault = running.use(await existingVault(reader));
        running.defer(async () => {
          await Promise.all([uninstall(reader), move.removePolicy()]);
          await deleteNamespaces(...namespaces);
        });
        reader.writes('access.yaml', stringify(ACCESS));
        reader.exports({ REPO: reader.path('repo') });
        await installBySetup(reader, '-f access.yaml');
        const operator = await startOperator();
        running.defer(() => deleteDefinitions().then(() => operator.stop()));
        for (const path of ['shared/mail', ...namespaces.map((one) => `apps/${one}/db`)])
          await vault.request('POST', `secret/data/${path}`, { data: { key: `of ${path}` } });
        await applyObjects(
          ...namespaces.map((name) => ({
            apiVersion: 'v1',
            kind: 'Namespace',
            metadata: { name },
          })),
          ...storeFor(vault, { ...STORE, vault: { path: 'secret' } }, first),
        );

        cluster = running.use(await GitOpsCluster.start(tool, reader));
        if (tool === ARGO_CD) {
          // The default before Argo CD 3. Only with this method does it take a Secret for its own.
          const patch = JSON.stringify({ data: { 'application.resourceTrackingMethod': 'label' } });
          await kubectl('patch', 'configmap/argocd-cm', '--namespace=argocd', `--patch=${patch}`);
          const recurse = JSON.stringify({ spec: { source: { directory: { recurse: true } } } });
          await kubectl(
            'patch',
            'application/cluster',
            '-n=argocd',
            '--type=merge',
            `-p=${recurse}`,
          );
        }
        await cluster.commit(
          Object.fromEntries(namespaces.map((one) => [fileOf(one), objectsOf(one)])),
        );
        await afterSync('ESO has made all', async () => (await move.owned()).length === 2 * count);
        await kubectl('wait', '--for=condition=Ready', 'externalsecrets', '--all', '-A');
        watch = running.use(new SecretWatch());
        await assertUnharmed();
      }),
    );
    after(() => running.disposeAsync());

    test('one namespace moves first, and the operator keeps the others', async () => {
      assert.match(await move.follow('Convert'), new RegExp(`^Converted (${2 * count}) of \\1 `));
      await move.grant(ACCESS);
      await move.follow('Protect the Secrets', first);
      await commitVaultSecrets(first);
      await move.follow('Check the result', first);
      await deleteObjects(first);
      assert.equal((await move.owned()).length, 2 * (count - 1));
      await assertUnharmed();
    });

    test('protected Secrets get no owner again, and outlive objects that are pruned too early', async () => {
      await move.follow('Protect the Secrets');
      const refreshedAt = () =>
        kubectl('get', 'externalsecret/db', '-n', hasty, '-o=jsonpath={.status.refreshTime}');
      const last = await refreshedAt();
      await afterSync('ESO has refreshed', async () => (await refreshedAt()) !== last);
      assert.deepEqual(await move.owned(), []);
      await deleteObjects(hasty);
      await assertUnharmed();
    });

    test('two commits move all other namespaces', async () => {
      await commitVaultSecrets(...namespaces);
      await move.follow('Check the result');
      await deleteObjects(...teams);
      assert.deepEqual(await namesOf('externalsecrets', '-A'), []);
      await assertUnharmed();
    });

    test('one namespace goes back, and both the operator and the writer follow Vault', async () => {
      await cluster.commit({ [fileOf(first)]: objectsOf(first) });
      await assertUnharmed();
      const [, wait = ''] = blocksIn(
        passage(guide('how-to/from-external-secrets', 'Restore the objects')),
        'sh',
      );
      await reader.typed(wait);
      await cluster.commit({ [copyOf(first)]: undefined });
      await afterSync(
        'the VaultSecrets are pruned',
        async () => (await namesOf('vaultsecrets', '-n', first)).length === 0,
      );
      await reader.types(guide('how-to/from-external-secrets', 'Release the Secrets'));
      await afterSync('ESO owns the Secrets', async () => (await move.owned()).length === 2);
      await assertUnharmed();

      await reader.typed('vault kv put secret/shared/mail key=new');
      await afterSync('each namespace has the new value', async () => {
        return (await watch.harmed(first)).length === count;
      });
      const mails = ['secrets', '-A', '--field-selector=metadata.name=mail'];
      const { items } = await kubectlJson<KubeObject>('get', ...mails);
      const values = items.map(({ data }: KubeObject) => atob(data.KEY));
      assert.deepEqual(values, Array(count).fill('new'));
    });
  });
}
