/** A real Prometheus watches each incident in the guide's table, and exactly the alerts of that row fire. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, type TestContext, test } from 'node:test';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import type { FaultyProxy } from '../../../test/support/servers/faulty-proxy.ts';
import { holdProgram, releaseProgram } from '../../cluster/control.ts';
import { MISSING_IMAGE, ThreeApps, WITHOUT_CHECK } from '../../support/broken-upgrade.ts';
import { leaderLease, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import { existingVault, guide, installBySetup, UPGRADE, uninstall } from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces, scale } from '../../support/users.ts';
import { proxyVault } from '../../support/vault-proxy.ts';
import { type Firing, INTERVAL_SECONDS, OnCall } from './on-call.ts';

const MINUTE_MS = 60_000;
/** An alert may start a scrape and an evaluation after the recovery. A counter needs one more scrape. */
const LATEST_START_MS = 3 * INTERVAL_SECONDS * 1_000;
/** After a recovery, this is how long a late alert has to show itself. Later ones fail the next incident. */
const QUIET_MS = 2 * MINUTE_MS;
/** The leader retries a token after up to five minutes, and its alert stays for three more. */
const LATEST_END_MS = 9 * MINUTE_MS;

const reader = new Reader();
const shop = new ThreeApps(reader, 'shop');
const typo = new TeamApp(reader, 'typo', 'StatefulSet');
const corrected = new TeamApp(reader, 'corrected', 'StatefulSet');
const bystander = new TeamApp(reader, 'bystander');
const TEAMS = [typo, corrected, bystander];
const servers = new AsyncDisposableStack();
let vault: OpenBao;
let proxy: FaultyProxy;
let onCall: OnCall;
afterEach(reportIfFailed);

/** The installation reaches Vault through a proxy, which can slow it down. */
async function startVault(): Promise<void> {
  vault = servers.use(await existingVault(reader));
  proxy = servers.use(await proxyVault(reader, vault));
}

async function deploy(app: TeamApp): Promise<void> {
  await app.prepare();
  await app.deploy();
  await app.serves('first');
  await app.isRecorded();
}

function alertsInGuide(incident: string): string[] {
  const rows = passage(guide('how-to/monitoring', 'Alerts in an outage')).split('\n');
  const row = rows.find((one) => one.startsWith(`| ${incident}`)) ?? assert.fail(incident);
  const [, , alerts = ''] = row.split('|');
  return [...alerts.matchAll(/`KubernetesVault(\w+)`/g)].map(([, name = '']) => name).sort();
}

function until(
  what: string,
  time: number,
  condition = () => true,
  patienceMs = 5 * MINUTE_MS,
): Promise<unknown> {
  const isMet = async () => Date.now() >= time && condition();
  return eventually(what, isMet, Math.max(0, time - Date.now()) + patienceMs, 1_000);
}

/**
 * Checks the alerts of one incident, and returns them.
 * @param course causes the incident, and returns when the apps have recovered from it
 */
async function watch(t: TestContext, incident: string, course: () => Promise<void>) {
  const expected = alertsInGuide(incident);
  const start = Date.now();
  await course();
  const recovery = Date.now();
  const haveEnded = () => onCall.firing().length === 0;
  const quiet = until('all alerts end', recovery + QUIET_MS, haveEnded, LATEST_END_MS - QUIET_MS);
  await quiet.catch(() => undefined);
  const alerts = await onCall.handOver();
  const second = (time = Number.NaN) => Math.round((time - start) / 1_000);
  t.diagnostic(`recovered at ${second(recovery)} s`);
  for (const { labels, start, end, commands } of alerts) {
    const ran = [...commands.keys()].join('; ');
    t.diagnostic(`${second(start)} to ${second(end)} s: ${Object.values(labels).join(' ')} ${ran}`);
  }
  await quiet;
  assert.deepEqual([...new Set(alerts.map(({ name }) => name))].sort(), expected);
  assert.deepEqual(
    alerts.filter(({ start }) => start > recovery + LATEST_START_MS),
    [],
  );
  assert.deepEqual(alerts.filter(followsGap), []);
  assert.deepEqual(
    alerts.filter(({ labels }) => labels['fixed_by'] === 'app'),
    [],
  );
  return alerts;
}

/** Whether an alert of this name had fired and resolved before. */
function followsGap({ name, start }: Firing, at: number, all: readonly Firing[]): boolean {
  const earlier = all.slice(0, at).filter((one) => one.name === name);
  return earlier.length > 0 && earlier.every(({ end = start }) => end < start);
}

/** An outage whose alerts keep firing until its repair, and which replaces no running pod. */
function outage(incident: string, minutes: number, cause: () => unknown, repair: () => unknown) {
  test(incident, async (t) => {
    const pods = async () => (await bystander.pods()).map(({ metadata }) => metadata.uid);
    const before = await pods();
    let lasting: string[] = [];
    await watch(t, incident, async () => {
      await cause();
      await until(`${minutes} minutes have passed`, Date.now() + minutes * MINUTE_MS);
      lasting = onCall.firing();
      await repair();
      await readyControllers(3);
      await shop.allServe('first');
    });
    assert.deepEqual([...new Set(lasting)].sort(), alertsInGuide(incident));
    assert.deepEqual(await pods(), before);
  });
}

function suspendJobs(suspend: boolean): Promise<string> {
  return shop.kubectl('patch', 'cronjob/report', `--patch={"spec":{"suspend":${suspend}}}`);
}

describe('the alerts', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      await startVault();
      await installBySetup(reader);
      // By default, it would be a matter of chance whether a wrong value is in use for 60 seconds or for 120.
      await reader.typed(`${UPGRADE} --set rollouts.interval=5s`);
      await kubectl('create', 'namespace', 'shop');
      // With a file, it has a sidecar.
      const { annotations } = bystander.manifest.spec.template.metadata;
      annotations[ANNOTATION.secrets] = `key = ${bystander.secret}#key`;
      await Promise.all([shop.deploy('* * * * *'), ...TEAMS.map(deploy)]);
      onCall = servers.use(await OnCall.start(reader));
    }),
  );
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces(...TEAMS.map((one) => one.namespace))]);
    await servers.disposeAsync();
  });

  test('a wrong value alerts only if nobody corrects it, and the command restores the app', async (t) => {
    const isDown = (app: TeamApp) => app.serves('', 0, 1);
    const correctsIn100Seconds = async () => {
      const due = Date.now() + 100_000;
      await corrected.put('typo');
      await isDown(corrected);
      await until('100 seconds have passed', due);
      await corrected.put('second');
      await corrected.serves('second');
    };
    const leavesIt = async () => {
      await typo.put('typo');
      await isDown(typo);
      await until('the alert fires', Date.now(), () => onCall.firing().length > 0);
      await typo.serves('first');
    };
    const alerts = await watch(t, 'A wrong value', async () => {
      await Promise.all([correctsIn100Seconds(), leavesIt()]);
    });
    assert.deepEqual(
      alerts.map(({ labels }) => labels['app_namespace']),
      ['typo'],
    );
    const commands = [...(alerts[0]?.commands.keys() ?? [])];
    assert.match(commands.join('\n'), /^vault kv metadata get .*\nvault kv rollback /);
    await Promise.all([typo.serves('first'), corrected.serves('second')]);
  });

  outage(
    'Vault is sealed',
    5,
    async () => {
      await vault.seal();
      // The leader must revoke this pod's token. Whether another token is due during the outage is a matter of chance.
      await scale(corrected.namespace, corrected.target, 0);
    },
    () => vault.unseal(),
  );

  outage(
    'Vault is slow',
    3,
    async () => {
      // A new pod would take about a minute, so its alert would be a matter of chance.
      await suspendJobs(true);
      await shop.allServe('first');
      proxy.faults.order({ fault: { kind: 'delay', ms: 8_000 } });
    },
    async () => {
      proxy.faults.clear();
      await suspendJobs(false);
    },
  );

  outage(
    'The API server is down',
    7,
    () => holdProgram('kube-apiserver'),
    async () => {
      const start = Date.now();
      releaseProgram('kube-apiserver');
      const leads = async () => Date.parse((await leaderLease()).spec.renewTime) > start;
      await eventually('a controller leads', leads, 3 * MINUTE_MS, 1_000);
    },
  );

  outage(
    'An upgrade',
    5,
    async () => {
      await shop.failsToUpgrade();
      await shop.upgrade(`${MISSING_IMAGE} ${WITHOUT_CHECK}`);
    },
    async () => {
      // The guide says to name the last revision that worked, because the previous one is the failed attempt.
      reader.substitutes(/helm rollback kubernetes-vault/, '$& 2');
      await shop.recoversAfterRollback('first');
    },
  );
});
