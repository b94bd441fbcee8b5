/** What the real Flux and the real Argo CD do when a team of a shared writer deletes its namespace. Each test goes on from the last. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import type { Files } from '../../support/git-server.ts';
import { afterSync, edited, GitOpsCluster, ORDER } from '../../support/gitops-cluster.ts';
import { ARGO_CD, FLUX, type GitOpsTool } from '../../support/gitops-tools.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import { existingVault, uninstall } from '../../support/shop.ts';
import {
  AFTER_RETRIES_MS,
  createNamespaces,
  installForTeams,
  step,
  TEAMS,
  teamsHave,
  valuesFor,
  writerState,
} from '../../support/three-teams.ts';
import { deleteNamespaces } from '../../support/users.ts';

const NAMESPACE = 'vault-secrets';
const SECTION = step('If a team deletes its namespace');
const NOT_FOUND = /namespaces "gone" not found/;

const reader = new Reader();
afterEach(reportIfFailed);

/** The writer of gitops.md, in the namespace and with the settings of shared-writer.md. */
function writerOnly(tool: GitOpsTool, files: Files): Files {
  const order = edited(files[ORDER], (object) => {
    tool.unorder(object);
    if (tool === ARGO_CD) {
      object.spec.destination.namespace = NAMESPACE;
      object.spec.syncPolicy.syncOptions.push('ServerSideApply=true');
    }
    return object.metadata.name === 'shop-secrets';
  });
  if (tool === ARGO_CD) return { [ORDER]: order };
  const changed = (path: string, change: Parameters<typeof edited>[1]) => ({
    [path]: edited(files[path], change),
  });
  return {
    [ORDER]: order,
    ...changed('cluster/sources.yaml', ({ metadata }) => metadata.name === 'vault-secrets'),
    ...changed('shop-secrets/kustomization.yaml', (it) =>
      Object.assign(it, { namespace: NAMESPACE }),
    ),
    // Flux detects drift once in each interval.
    ...changed('shop-secrets/release.yaml', ({ spec }) => Object.assign(spec, { interval: '5s' })),
  };
}

function valuesFile(...paths: readonly string[]): Files {
  return { 'shop-secrets/values.yaml': stringify(valuesFor(...paths)) };
}

function testsWith(tool: GitOpsTool): void {
  const running = new AsyncDisposableStack();
  let cluster: GitOpsCluster;
  before(
    diagnosed(async () => {
      running.defer(async () => {
        const guard = 'validatingadmissionpolicybindings,validatingadmissionpolicies';
        await kubectl('delete', guard, '--selector=app.kubernetes.io/name=vault-secrets');
        await deleteNamespaces(NAMESPACE, ...TEAMS);
      });
      await createNamespaces(NAMESPACE, ...TEAMS);
      cluster = running.use(await GitOpsCluster.start(tool, reader));
      await cluster.registry.push('vault-secrets');
    }),
  );
  after(() => running.disposeAsync());

  /** Argo CD restores a Role with `kubectl auth reconcile`, which recreates a namespace that disappears at that moment. */
  async function teamLeaves(): Promise<void> {
    await afterSync('the tool reports the deleted namespace', async () => {
      await kubectl('delete', 'namespace', 'gone', '--ignore-not-found', '--wait=false');
      const left = await kubectl('get', 'namespace', 'gone', '--ignore-not-found');
      return left.trim() === '' && NOT_FOUND.test(await cluster.complaints());
    });
  }

  test('each team gets its Secret', async () => {
    const paths = TEAMS.map((team) => `${team}/settings`);
    await cluster.commit({ ...writerOnly(tool, cluster.files()), ...valuesFile(...paths) });
    await cluster.isHealthy();
    await teamsHave(...paths);
  });

  test("a deleted namespace is reported, and a new one with its name gets the former team's secret without a commit", async () => {
    await teamLeaves();
    await createNamespaces('gone');
    await teamsHave('gone/settings');
    await cluster.isHealthy();
  });

  const effect = tool === FLUX ? 'changes nothing' : 'takes effect';
  test(`a commit for another team fails, and ${effect}`, async () => {
    await teamLeaves();
    const before = await writerState();
    await cluster.commit(valuesFile('shop/settings', 'billing/next', 'gone/settings'));
    if (tool === FLUX) {
      const [command] = /kubectl [^`]*helmrelease[^`]*/.exec(passage(SECTION)) ?? assert.fail();
      await afterSync('the HelmRelease names the entry', async () =>
        (await reader.typed(command)).includes('remove the entry gone.settings'),
      );
      assert.deepEqual(await writerState(), before);
    } else {
      await teamsHave('billing/next');
      await cluster.complains(NOT_FOUND);
    }
  });

  test("the release recovers once the team's entry is removed", async () => {
    await cluster.commit(valuesFile('shop/settings', 'billing/next'));
    const isRemoved = async () => !JSON.stringify(await writerState()).includes('gone');
    await eventually('the entry is removed', isRemoved, AFTER_RETRIES_MS, 1_000);
    await teamsHave('shop/settings', 'billing/next');
    await cluster.isHealthy();
  });
}

describe('a shared writer from Git', { skip: !isOwnCluster() && 'runs beside the node' }, () => {
  const running = new AsyncDisposableStack();
  before(
    diagnosed(async () => {
      running.use(await existingVault(reader));
      running.defer(() => uninstall(reader));
      await installForTeams(reader);
    }),
  );
  after(() => running.disposeAsync());
  for (const tool of [FLUX, ARGO_CD]) describe(tool.name, () => testsWith(tool));
});
