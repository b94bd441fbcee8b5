/** How the leader follows the cluster's writer, and who hears of its problems. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { statusFindings } from '../../../../src/cli/doctor/status/status-findings.ts';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { listWriterStatuses } from '../../../../src/controller/status/collect/writers.ts';
import { parseFilter } from '../../../../src/controller/status/status.ts';
import {
  currentProblems,
  type LocalProblem,
  problemsBySecret,
} from '../../../../src/pod/base/problems.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { encodeFailing } from '../../../../src/shared/wire/failing-secrets.ts';
import type { ProblemReason } from '../../../../src/shared/wire/problems/reported-by-pods.ts';
import {
  encodeChanges,
  NO_CHANGE,
  parseChanges,
} from '../../../../src/shared/wire/secret-changes.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { FreshnessRig, ipOf } from '../../../support/freshness.ts';
import { aClusterWriter, aClusterWritersPod, unavailable } from '../../../support/kube/writers.ts';
import { aStatus } from '../../../support/status.ts';

const many = <T>(length: number, make: (index: number) => T) =>
  Array.from({ length }, (_, index) => make(index));

function ofEntry(secret: string, reason: ProblemReason = 'entry-missing'): LocalProblem {
  const entry = { key: secret.split('/')[1] };
  return { reason, name: `Secret ${secret}`, secret, reportFrom: 0, entry };
}

function ofObject(secret: string, reason?: ProblemReason): LocalProblem {
  const problem = ofEntry(secret, reason);
  return { ...problem, entry: { ...problem.entry, isObject: true } };
}

/** A leader that doesn't watch its own namespace, `home`. */
class Rig extends FreshnessRig {
  override writersNamespace = 'home';
  override scope = podScope({ kind: 'matching', regex: /^(?!home$)/ });
  override reviewer = { json: async () => ({ status: { allowed: true } }) as never };

  constructor() {
    super([]);
    this.kube.server.put(KINDS.deployments, aClusterWriter('home'));
    this.listsClusterWriters(aClusterWritersPod('home', ipOf(1)));
    this.leads();
  }

  async hears(problems: readonly LocalProblem[], more = {}): Promise<void> {
    const body = JSON.stringify({
      problems: currentProblems(problems, this.clock),
      secrets: [['shop/db', 0, 0]],
      failing: encodeFailing(problemsBySecret(problems, this.clock)),
      ...more,
    });
    this.answer = () => body;
    await this.advanceSeconds(35);
  }

  platformAlerts = async () => (await this.samples()).filter((one) => !one.startsWith('unch'));
  withEvents = () => this.notices.splice(0).map(({ pod }) => `${pod.namespace}/${pod.name}`);

  status(filter = '') {
    const served = this.findings()?.servedSecrets;
    const writers = listWriterStatuses(this.foundWriters(), parseFilter(filter), true, served);
    return aStatus('kv-0', 'kv-0', { writers });
  }

  printed = (filter = '') =>
    renderStatus(this.status(filter), { isFiltered: false, colours: false });
}

test("the leader polls the cluster's writer, which is no pod of its other work", async () => {
  const rig = new Rig();
  rig.lists([]);
  await rig.hears([]);
  assert.equal(rig.reports[0], 'home/kubernetes-vault-writer shop/db');
  assert.deepEqual([...rig.pods.all(), ...rig.pods.starting(), ...rig.pods.namespaces()], []);
  assert.match(rig.printed(), /home\/deployment\/kv-writer: the cluster's writer, ready/);

  rig.listsClusterWriters();
  rig.questions.length = 0;
  await rig.hears([]);
  assert.deepEqual(rig.questions, []);
});

test('a broken VaultSecret alerts only its team, and the leader writes no Event', async () => {
  const rig = new Rig();
  await rig.hears([ofObject('shop/db'), ofObject('bank/tls', 'expired')], { secretMs: -1 });
  assert.deepEqual(await rig.appAlerts(), ['bank expired', 'shop entry-missing']);
  assert.deepEqual(await rig.platformAlerts(), []);
  assert.match(
    rig.printed(),
    /\(VaultSecret db\): Vault has no secret.*\n.*→ write the secret.*kubectl describe vaultsecret db -n shop/s,
  );
  assert.doesNotMatch(rig.printed('namespace:shop'), /bank/);
  assert.match(JSON.stringify(statusFindings(rig.status())), /describe vaultsecret tls -n bank/);

  await rig.hears([]);
  assert.deepEqual([await rig.appAlerts(), rig.withEvents()], [[], []]);
});

test("an entry of the access file alerts the platform team, even among teams' problems of the same kind", async () => {
  const rig = new Rig();
  await rig.hears([
    ...many(20, (index) => ofObject(`shop/s${index}`)),
    ofEntry('shop/registry'),
    ofEntry('bank/registry'),
  ]);
  assert.deepEqual(await rig.appAlerts(), ['shop entry-missing']);
  assert.deepEqual(await rig.platformAlerts(), [
    'with_stale_secrets{reason="entry-missing",impact="at-risk"} 1',
  ]);
  assert.match(
    rig.notices[0]?.message ?? '',
    /access file's secrets\.registry with .*kubectl logs -n home kv-writer-1/,
  );
  assert.deepEqual(rig.withEvents().sort(), ['bank/registry', 'home/kv-writer-1', 'shop/registry']);
});

test('an outage or a refused login alerts the platform team, and not the teams', async () => {
  const rig = new Rig();
  const refused = {
    ...ofObject('bank/db', 'rejected'),
    entry: { isObject: true, cause: 'no-login' },
  } as const;
  await rig.hears([ofObject('shop/db', 'vault-unavailable'), refused]);
  assert.match((await rig.platformAlerts()).join(), /rejected.*vault-unavailable/);
  assert.deepEqual(
    [await rig.appAlerts(), rig.withEvents()],
    [[], ['home/kv-writer-1', 'home/kv-writer-1']],
  );
});

test("one team's 3,000 broken objects hide neither another team's problem nor its end", async () => {
  const rig = new Rig();
  const noise = many(3_000, (index) => ofObject(`noisy/secret-${index}`));
  await rig.hears([...noise, ofObject('shop/db')]);
  assert.deepEqual(await rig.appAlerts(), ['noisy entry-missing', 'shop entry-missing']);
  await rig.hears(noise);
  assert.deepEqual(await rig.appAlerts(), ['noisy entry-missing']);
});

test("a missing writer is reported on its Deployment, in words that suit the cluster's", async () => {
  const rig = new Rig();
  rig.listsClusterWriters();
  const status = unavailable(rig.clock.wallClock());
  rig.kube.server.put(KINDS.deployments, aClusterWriter('home', { status }));
  await rig.advanceSeconds(200);
  assert.match(
    rig.events().join(),
    /^kv-writer Warning .*the cluster's writer has no ready pod.*logs deployment\/kv-writer.*name=kubernetes-vault-writer,/s,
  );
  assert.match(
    (await rig.platformAlerts()).join(),
    /writers_missing\{writer_release="home\/kv"\} 1/,
  );
});

test('the long list has room for 20,000 Secrets, and only the largest namespace loses any', () => {
  const listed = (secrets: readonly string[]) => {
    const changes = new Map(secrets.map((secret) => [secret, { changedAt: 1.8e12, isNew: false }]));
    return parseChanges(encodeChanges(changes.set('shop/db', NO_CHANGE), 'long'));
  };
  const usual = many(
    20_000,
    (index) => `team-payments-staging-${index % 300}/database-login-${index}`,
  );
  assert.equal(listed(usual).size, 20_001);
  const crowded = listed(many(10_000, (index) => `noisy/${'x'.repeat(200)}${index}`));
  assert.deepEqual([crowded.size < 10_000, crowded.has('shop/db')], [true, true]);
});
