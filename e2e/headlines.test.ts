/** Proves every headline on one installation. Each scenario has a namespace, and so a folder in Vault, of its own. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe } from 'node:test';
import { brokenUpgrade } from './headlines/broken-upgrade.ts';
import { deniedLists } from './headlines/denied-lists.ts';
import { firstApp } from './headlines/first-app.ts';
import { fromVault } from './headlines/from-vault.ts';
import { healing, missPods } from './headlines/healing.ts';
import { Installation } from './headlines/installation.ts';
import { isolation } from './headlines/isolation.ts';
import { ownWriter } from './headlines/own-writer.ts';
import { promotion } from './headlines/promotion.ts';
import { realSecrets } from './headlines/real-secrets.ts';
import { refreshNow } from './headlines/refresh-now.ts';
import { leaderLoss, onlyPod, wrongValue } from './headlines/rollouts.ts';
import { rotation } from './headlines/rotation.ts';
import { sealedVault } from './headlines/sealed-vault.ts';
import { staleSecret } from './headlines/stale-secret.ts';
import { Team } from './headlines/team.ts';
import { rollback, upgrade } from './headlines/upgrade.ts';
import { diagnosed, reportIfFailed } from './support/diagnostics.ts';
import { isOwnCluster } from './support/own-cluster.ts';

const only = process.env['SCENARIO'];
const namespaces: string[] = [];
const installation = new Installation();
/** Its app and its writer come from the last release. */
const early = new Team(installation, 'early');
afterEach(reportIfFailed);

/** A scenario's tests run in turn, and each goes on where the last has ended. */
function scenario(title: string, namespace: string, tests: (team: Team) => void): void {
  namespaces.push(namespace);
  describe(title, { concurrency: 1, skip: Boolean(only) && only !== namespace }, () => {
    const team = new Team(installation, namespace);
    before(diagnosed(() => team.create()));
    tests(team);
    after(() => team.remove());
  });
}

describe('one installation', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(() =>
    assert.ok(
      !only || namespaces.includes(only),
      `SCENARIO: choose one of ${namespaces.join(' ')}`,
    ),
  );
  before(diagnosed(() => installation.installLastRelease()));
  after(async () => {
    await early.remove();
    await installation[Symbol.asyncDispose]();
  });

  describe('the upgrade from the last release', () => upgrade(early));
  // This needs the long intervals, which are shortened below.
  scenario('refresh on request', 'leak', refreshNow);
  describe('a rollback', () => rollback(early));

  // These mostly wait. The longest come first.
  describe('side by side', { concurrency: 4 }, () => {
    const missed = new Team(installation, 'missed');
    before(
      diagnosed(async () => {
        await installation.uninstallChart();
        await missPods(missed);
        await installation.installPushedChart();
      }),
    );
    scenario('rollouts for leases and real Secrets', 'shop', rotation);
    describe('healing', { concurrency: 1 }, () => healing(missed));
    scenario('variables, files and a rollout', 'first', firstApp);
    scenario('real Secrets', 'real', realSecrets);
    scenario('a wrong value', 'typo', wrongValue);
    scenario('a wrong value in an app’s only pod', 'lone', onlyPod);
    scenario('a namespace’s own writer', 'own', ownWriter);
    scenario('from-vault', 'charts', fromVault);
    scenario('one manifest for two namespaces', 'staging', promotion);
    scenario('a stale secret', 'stale', staleSecret);
    scenario('isolation between namespaces', 'early-eu', (team) => isolation(team, early));
  });

  // These disturb every namespace.
  scenario('the loss of the leader', 'leader', leaderLoss);
  scenario('an upgrade to a missing init image', 'broken', brokenUpgrade);
  scenario('a denied list of quotas', 'denied', deniedLists);
  scenario('a sealed Vault', 'sealed', (team) => sealedVault(team, early));
});
