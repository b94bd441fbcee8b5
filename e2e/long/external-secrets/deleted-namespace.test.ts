/** Three teams share a writer that Helm installs by shared-writer.md, and one deletes its namespace. Each test goes on from the last. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import { existingVault, uninstall } from '../../support/shop.ts';
import {
  createNamespaces,
  installForTeams,
  step,
  TEAMS,
  teamsHave,
  valuesFor,
  writerState,
} from '../../support/three-teams.ts';
import { deleteNamespaces } from '../../support/users.ts';

const reader = new Reader();
const running = new AsyncDisposableStack();
afterEach(reportIfFailed);

/** Types the commands of a section, with these teams' entries, and with one more entry for several namespaces. */
function follow(heading: string, paths: readonly string[], namespaces: readonly string[]) {
  const values = valuesFor(...paths);
  values.secrets.common = { namespaces, from: 'secret/apps/shop/next' };
  reader.writes('shared.yaml', stringify(values));
  return reader.typed(commandsIn(passage(step(heading))));
}

describe('a team of a shared writer leaves', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      running.use(await existingVault(reader));
      running.defer(async () => {
        await reader.typed('helm uninstall secrets -n vault-secrets --ignore-not-found');
        await deleteNamespaces('vault-secrets', ...TEAMS);
        await uninstall(reader);
      });
      await installForTeams(reader);
      await createNamespaces(...TEAMS);
      await reader.types(step('1. Create its namespace'));
      const paths = TEAMS.map((team) => `${team}/settings`);
      await follow('3. Install the chart', paths, TEAMS);
      await teamsHave(...paths);
    }),
  );
  after(() => running.disposeAsync());

  test("an upgrade that changes another team's entry fails, and changes nothing", async () => {
    await deleteNamespaces('gone');
    const history = () => reader.typed('helm history secrets -n vault-secrets');
    const before = [await writerState(), await history()];
    await assert.rejects(
      follow('Remove a namespace', ['shop/settings', 'billing/next', 'gone/settings'], TEAMS),
      quoting(
        'deploy/helm/vault-secrets/templates/_namespaces.tpl',
        /gone \(/,
        'not found',
        /\).*remove gone /s,
        'from the namespaces of the entry',
        / common\n.*/,
        'remove the entry',
        / gone\.settings\n/,
      ),
    );
    assert.deepEqual([await writerState(), await history()], before);
    await teamsHave('shop/settings', 'billing/settings');
  });

  test('the upgrade succeeds after the changes in its message', async () => {
    await follow('Remove a namespace', ['shop/settings', 'billing/next'], ['shop', 'billing']);
    await teamsHave('shop/settings', 'billing/next');
  });
});
