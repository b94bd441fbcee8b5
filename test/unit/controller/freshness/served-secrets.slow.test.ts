/** What the teams see of a shared writer's problems. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listWriterStatuses } from '../../../../src/controller/status/collect/writers.ts';
import { parseFilter } from '../../../../src/controller/status/status.ts';
import {
  currentProblems,
  type LocalProblem,
  problemsBySecret,
} from '../../../../src/pod/base/problems.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { encodeFailing, MAX_FAILING_BYTES } from '../../../../src/shared/wire/failing-secrets.ts';
import type { ProblemReason } from '../../../../src/shared/wire/problems/reported-by-pods.ts';
import type { EntryCause } from '../../../../src/shared/wire/problems/writer-causes.ts';
import { LIST_SECRETS_HEADER } from '../../../../src/shared/wire/secret-changes.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { aSidecarPod, FreshnessRig, ipOf, saying } from '../../../support/freshness.ts';
import { aWriter, inWriter } from '../../../support/kube/writers.ts';
import { WriterWorld } from '../../../support/writer/writer-world.ts';

const [STALE, CURRENT] = ['shop/db VaultSecretStale', 'shop/db VaultSecretCurrent'];
const writerPod = (number: number, namespace = 'platform') =>
  inWriter(aSidecarPod(number, namespace).build());
const many = <T>(length: number, make: (index: number) => T) =>
  Array.from({ length }, (_, index) => make(index));

function failure(
  secret: string,
  reason: ProblemReason = 'entry-missing',
  cause?: EntryCause,
): LocalProblem {
  return {
    reason,
    name: `Secret ${secret}`,
    secret,
    reportFrom: 0,
    entry: { key: secret.replace('/', '.'), cause },
  };
}

/** A leader whose API server allows only the accounts in the namespace `platform`. */
class Rig extends FreshnessRig {
  reviews = 0;
  allows = (user: string) => user.includes(':platform:');

  constructor(pod = writerPod(0)) {
    super([pod]);
    this.reviewer = {
      json: async ({ body }) => {
        this.reviews += 1;
        const review = body?.value as KubeObject;
        return { status: { allowed: this.allows(review.spec.user) } } as never;
      },
    };
    this.kube.server.put(KINDS.deployments, aWriter({ namespace: 'platform' }));
    this.leads();
  }

  bodyOf(problems: readonly LocalProblem[], written = ['shop/db']): string {
    return JSON.stringify({
      problems: currentProblems(problems, this.clock),
      secrets: written.map((secret) => [secret, 0, 0]),
      failing: encodeFailing(problemsBySecret(problems, this.clock)),
    });
  }

  /** Returns the new Events on Secrets. */
  async hears(report: string | readonly LocalProblem[], seconds = 35): Promise<string[]> {
    const body = typeof report === 'string' ? report : this.bodyOf(report);
    this.answer = () => body;
    this.notices.length = 0;
    await this.advanceSeconds(seconds);
    return this.notices
      .filter(({ pod }) => pod.kind === 'Secret')
      .map(({ pod, reason }) => `${pod.namespace}/${pod.name} ${reason}`);
  }

  onPod = () => this.notices.filter(({ pod }) => pod.kind === undefined);
}

test("a real writer's problem reaches the team, and is listed only for a client that asks for it", async () => {
  using world = new WriterWorld();
  const writer = await world.start({ db: { from: ['secret/none'] } });
  await world.advanceSeconds(60);
  assert.deepEqual(Object.keys(JSON.parse(await writer.expiryBody({}))), ['problems']);
  const body = await writer.expiryBody({ [LIST_SECRETS_HEADER]: 'true' });
  assert.deepEqual(await new Rig().hears(body), [STALE]);
});

test("one team's 200 failures hide no other team's Event, alert or status", async () => {
  const rig = new Rig();
  const noise = many(200, (index) => failure(`noisy/s${index}`));
  const events = await rig.hears([...noise, failure('shop/db')]);
  assert.deepEqual([events[1], events.length, rig.reviews], [STALE, 11, 11]);
  const summary = rig.onPod()[0]?.message ?? '';
  assert.match(summary, /shop\/db/);
  assert.equal(summary.split(', Secret ').length + Number(/(\d+) more/.exec(summary)?.[1]), 201);
  assert.match(rig.events().join(), /affects 190 more/);
  assert.deepEqual(await rig.appAlerts(), [
    'noisy entry-missing',
    'platform entry-missing',
    'shop entry-missing',
  ]);
  const shown = (filter: string) =>
    listWriterStatuses(
      rig.foundWriters(),
      parseFilter(filter),
      true,
      rig.findings()?.servedSecrets,
    ).deployments.map(({ problems }) => problems.flatMap(({ entries }) => entries));
  assert.deepEqual([shown('namespace:shop'), shown('namespace:bank')], [[['shop/db']], []]);

  assert.deepEqual(await rig.hears(noise), [CURRENT]);
  assert.ok(!(await rig.appAlerts()).includes('shop entry-missing'));
});

test('a list that is too long still has every namespace, and proves no recovery in those that it shortens', async () => {
  const rig = new Rig();
  const noise = many(3_000, (index) => failure(`noisy/secret-${index}`));
  const body = rig.bodyOf([...noise, failure('shop/db')]);
  assert.ok(body.length < MAX_FAILING_BYTES + 4_096);
  assert.ok((await rig.hears(body)).includes(STALE));
  const events = await rig.hears(rig.bodyOf(noise.slice(1), ['noisy/secret-0', 'shop/db']));
  assert.deepEqual(
    events.filter((event) => event.endsWith('Current')),
    [CURRENT],
  );
});

test('an outage of 1,500 Secrets causes one Event in each namespace, at two a second', async () => {
  const rig = new Rig();
  const body = rig.bodyOf(
    many(1_500, (index) => failure(`team-${index % 300}/s${index}`, 'vault-unavailable')),
  );
  const first = await rig.hears(body, 10);
  const all = [...first, ...(await rig.hears(body, 170))];
  assert.ok(first.length <= 20);
  const namespaces = new Set(all.map((event) => event.split('/')[0]));
  assert.deepEqual([all.length, namespaces.size, rig.reviews], [300, 300, 300]);
});

test('deleted namespaces get their own Event at the writer, and cost no review', async () => {
  const rig = new Rig();
  await rig.hears([failure('gone-0/db')]);
  const gone = many(8, (index) => failure(`gone-${index}/db`, 'secret-not-written', 'no-access'));
  assert.deepEqual(
    await rig.hears([...gone, failure('shop/db', 'secret-not-written', 'not-json')]),
    [STALE],
  );
  const [other, deleted] = rig.onPod();
  assert.match(deleted?.message ?? '', /gone-7\/db.*helm upgrade/);
  assert.notEqual(other?.topic, deleted?.topic);
  assert.deepEqual([rig.reviews, await rig.appAlerts()], [2, []]);
  assert.match((await rig.samples()).join('\n'), /secret-not-written.* 1$/m);
});

test('an impostor reaches no other namespace, and causes few reviews however often it is polled', async () => {
  const pod = writerPod(0, 'bank');
  const rig = new Rig(pod);
  const claims = many(50, (index) => failure(`team-${index}/db`));
  for (let poll = 0; poll < 10; poll += 1) {
    rig.warns({ build: () => pod });
    assert.deepEqual(await rig.hears(claims, 2), []);
  }
  assert.ok(rig.questions.length > 5);
  assert.deepEqual([rig.reviews, await rig.appAlerts()], [5, ['bank entry-missing']]);
});

test("only the writer's account ends a problem, and neither a restart nor a removed entry is a recovery", async () => {
  const rig = new Rig();
  await rig.hears([failure('shop/db')]);
  assert.deepEqual(await rig.hears([{ ...failure('shop/db'), time: 0, reportFrom: 1e9 }]), []);
  assert.deepEqual([await rig.hears(rig.bodyOf([], [])), await rig.appAlerts()], [[], []]);
  rig.lists([writerPod(1, 'bank')]);
  assert.deepEqual(await rig.hears([]), []);
  rig.lists([writerPod(2)]);
  assert.deepEqual(await rig.hears([]), [CURRENT]);
});

test("two pods that disagree don't make the Events alternate", async () => {
  const rig = new Rig();
  rig.sees(writerPod(1));
  rig.answer = (ip) => rig.bodyOf(ip === ipOf(0) ? [failure('shop/db')] : []);
  await rig.advanceSeconds(120);
  assert.equal(rig.notices.filter(({ pod }) => pod.kind === 'Secret').length, 1);
});

test('a new cause gets an Event, which is repeated only while the writer keeps its permission', async () => {
  const rig = new Rig();
  await rig.hears([failure('shop/db', 'entry-unusable', 'leased')]);
  const problems = [failure('shop/db', 'entry-unusable', 'missing-field')];
  assert.deepEqual(await rig.hears(problems, 32 * 60), [STALE, STALE]);
  rig.allows = () => false;
  assert.deepEqual(await rig.hears(problems, 32 * 60), []);
  assert.deepEqual(await rig.appAlerts(), ['platform entry-unusable']);
});

test("without the permission to review, the Event stays on the writer's pod, and the log names the rule once", async () => {
  const rig = new Rig();
  rig.allows = () => {
    throw refusalError('review', { code: 403, status: { message: 'no' } });
  };
  assert.deepEqual([await rig.hears([failure('shop/db')], 100), rig.onPod().length], [[], 1]);
  assert.equal(rig.log.lines.filter((line) => line.includes('cannot verify')).length, 1);
});

test("a summary alone, the writer's own namespace, an unwatched one and an invalid name cause no review", async () => {
  const rig = new Rig();
  rig.scope = podScope({ kind: 'matching', regex: /^(?!unwatched)/ });
  const skipped = ['platform/db', 'unwatched/db', '../db', 'shop/db/x'].map((one) => failure(one));
  for (const report of [saying('entry-missing', 'Secret shop/db'), skipped])
    assert.deepEqual([await rig.hears(report), rig.onPod().length, rig.reviews], [[], 1, 0]);
});

test("a Secret in the writer's own namespace gets an Event if the summary omits its cause", async () => {
  const rig = new Rig(writerPod(0, 'shop'));
  rig.allows = () => true;
  const leased = failure('shop/api', 'entry-unusable', 'leased');
  assert.deepEqual(await rig.hears([leased]), []);
  const events = await rig.hears([leased, failure('shop/db', 'entry-unusable', 'missing-field')]);
  assert.deepEqual(events.sort(), ['shop/api VaultSecretStale', STALE]);
  const messages = rig.events().join();
  for (const cause of [/with a lease/, /missing a field/]) assert.match(messages, cause);
  assert.deepEqual(rig.findings()?.servedSecrets, []);
  assert.deepEqual(await rig.hears([leased]), [CURRENT]);
});
