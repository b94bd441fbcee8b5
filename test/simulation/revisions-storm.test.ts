/** Whatever has happened to a workload, a good value and a good release reach all its pods, and then it is left alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsOf } from '../../src/controller/workloads/report/problems.ts';
import type { Random } from '../../src/shared/base/clock.ts';
import { parseVersions } from '../../src/shared/wire/versions.ts';
import { messageFor } from '../support/messages.ts';
import type { ModelWorkload } from '../support/rollouts/model-workload.ts';
import { API, aRunningWorkload, type RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { pick, seededRandom } from '../support/seeded-random.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 8);
const STEPS = 12;
const SECRETS = [API, 'shared/db'];
const HOLDS_BACK = messageFor('VaultRolloutBlocked', 'held-back');
const KEEPS_EARLIER_VALUE = messageFor('VaultRolloutBlocked', 'held-back, kept');
const BLAMES_SECRET = messageFor('VaultRolloutStuck', 'pod-unready, new secret');
const WRONG = ['bad', 'unusable', 'silent'];
/** The seconds between two steps. The longest outlasts the deadline of a rollout. */
const PAUSES = [0, 1, 3, 8, 20, 20, 20, 45, 45, 100, 100, 650];
/** The leader needs this long to record that a revision has worked. */
const RECORDED_AFTER_SECONDS = 5;

for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
  test(`a ${kind} keeps its good values in a storm, and gets the last ones after it`, () =>
    forEachSeed(SEEDS, async (seed) => {
      const { world, web } = await aRunningWorkload({ kind, secrets: SECRETS }, 5);
      web.isSyncedByFlux = seed % 2 === 0;
      const storm = new Storm(world, web, seededRandom(seed));
      try {
        for (let step = 0; step < STEPS; step += 1) await storm.step(step);
        await storm.end();
      } catch (cause) {
        throw new Error([...storm.story, world.records.get('shop')].join('\n'), { cause });
      }
    }));
}

class Storm {
  /** What was done, and the Events. */
  readonly story: string[] = [];
  readonly #world: RolloutWorld;
  readonly #web: ModelWorkload;
  readonly #random: Random;
  /** For each revision that has had a ready pod and has had pods ever since, the second at which that began. */
  readonly #workedAt = new Map<string, number>();
  /** The revisions that have ever had a ready pod. */
  readonly #hasWorked = new Set<string>();
  /** The Events since the last step. */
  #events: string[] = [];
  #second = 0;
  /** When Vault last lost versions. Pods may read a wrong value from then on. */
  #lostAt: number | undefined;
  /** For each secret, the newest version that all pods have been ready with, and when that was. */
  readonly #lastGood = new Map<string, { readonly version: number; readonly since: number }>();

  constructor(world: RolloutWorld, web: ModelWorkload, random: Random) {
    [this.#world, this.#web, this.#random] = [world, web, random];
  }

  async step(step: number): Promise<void> {
    const [world, web] = [this.#world, this.#web];
    const any = <T>(items: readonly T[]) => pick(items, this.#random());
    const [secret, wrong, replicas] = [any(SECRETS), any(WRONG), any([0, 2, 3, 4])];
    const actions = Object.entries({
      [`put a good value into ${secret}`]: () => world.kv.put(secret, `good-${step}`),
      [`put "${wrong}" into ${secret}`]: () => world.kv.put(secret, wrong),
      'deploy a good release': () => web.deploy(`good-${step}`),
      'deploy a broken release': () => web.deploy(`broken-${step}`),
      undo: () => web.history.length > 0 && web.undo(),
      'undo to any revision': () => web.history.length > 0 && web.setTemplate(any(web.history)),
      restart: () => web.restart(),
      evict: () => web.pods.length > 0 && web.evict(any(web.pods)),
      reboot: () => web.reboot(),
      [`scale to ${replicas}`]: () => web.scale(replicas),
      'remove the fields of kubectl': () => web.sync(),
      'remove all our fields': () => web.setTemplate({ release: web.template.release }),
      [`destroy the earlier versions of ${secret}`]: () => {
        world.kv.destroyEarlier(secret);
        this.#lostAt = this.#second;
      },
      'replace the leader': () => world.newLeader(),
    });
    const [name, act] = any([...actions, ...actions.slice(0, 2)]);
    this.#do(name, act);
    await this.#pass(any(PAUSES));
  }

  async end(): Promise<void> {
    const [world, web] = [this.#world, this.#web];
    if (web.spec.replicas === 0) this.#do('scale up', () => web.scale(2));
    for (const secret of SECRETS) this.#do(`correct ${secret}`, () => world.kv.put(secret, 'last'));
    if (web.template.release.startsWith('broken'))
      this.#do('repair the release', () => web.deploy('last'));
    const expected = [Array(web.spec.replicas).fill('last,last'), web.spec.replicas, ['current']];
    const actual = () => [web.serving(), web.pods.length, world.conditions()];
    for (let minute = 0; minute < 15 && actual().join() !== expected.join(); minute += 1) {
      await this.#pass(60);
      this.#followAdvice();
      // The kubelet runs an init container again that has failed.
      for (const pod of web.pods) if (pod.init === undefined) pod.state = 'starting';
    }
    assert.deepEqual(actual(), expected);

    await this.#pass(10);
    const activity = () => [[...web.pods], world.patches.length, world.records.get('shop')];
    const before = activity();
    this.#do('replace the leader', () => world.newLeader());
    await this.#pass(60);
    assert.deepEqual([activity(), this.#events], [before, []]);
  }

  #followAdvice(): void {
    const web = this.#web;
    const conditions = this.#world.followed().flatMap((workload) => problemsOf(workload));
    const advice = conditions.map(({ remedy }) => remedy).join('\n');
    // The deletion that follows a change of the template is no advice by itself.
    const [, pod] = /kubectl(?<!template has changed.*) delete pod (\S+)/.exec(advice) ?? [];
    if (pod !== undefined) {
      this.#do(`delete ${pod}`, () => (web.pods = web.pods.filter(({ name }) => name !== pod)));
    } else if (advice.includes('kubectl rollout restart')) {
      this.#do('restart, as advised', () => web.restart());
    }
  }

  #do(what: string, act: () => unknown): void {
    act();
    this.#events = [];
    const pods = this.#web.pods.map(
      ({ name, template, state, init }) =>
        `${name} ${this.#web.hashOf(template)} ${state} ${init?.values}`,
    );
    const revision = this.#web.hashOf(this.#web.template);
    this.story.push(`${this.#second} s: ${what}. Now ${revision}, with ${pods.join('; ')}`);
  }

  async #pass(seconds: number): Promise<void> {
    for (const end = this.#second + seconds; this.#second < end; this.#second += 1) {
      await this.#world.advanceSeconds(1);
      this.#checkValues();
      this.#checkNoneRetired();
      for (const event of this.#world.events()) this.#checkEvent(event);
    }
  }

  /** No pod of a revision that has worked reads a wrong value. */
  #checkValues(): void {
    const web = this.#web;
    const byHash = Map.groupBy(web.pods, ({ template }) => web.hashOf(template));
    for (const hash of this.#workedAt.keys()) if (!byHash.has(hash)) this.#workedAt.delete(hash);
    for (const [hash, pods] of byHash) {
      if (!this.#workedAt.has(hash) && pods.some(({ state }) => state === 'ready'))
        this.#workedAt.set(hash, this.#second);
      if (this.#workedAt.has(hash)) this.#hasWorked.add(hash);
      if (this.#second < (this.#workedAt.get(hash) ?? Infinity) + RECORDED_AFTER_SECONDS) continue;
      const now = this.#world.clock.wallClock();
      for (const { name, init, state, startedAt } of pods) {
        if (now - startedAt > web.spec.readsAfterMs + 1_000) continue;
        const isWrong = init ? /bad|silent/.test(init.values) : state === 'crashing';
        assert.ok(!isWrong || this.#lostAt !== undefined, `${name} has read a wrong value`);
      }
    }
  }

  /** No pod reads an older version than one that all pods have been ready with. */
  #checkNoneRetired(): void {
    const { pods } = this.#web;
    const now = this.#world.clock.wallClock();
    const reports = pods.map(({ init }) => parseVersions(init?.message ?? '')?.versions ?? []);
    for (const [at, secret] of SECRETS.entries()) {
      const { version = 0, since = 0 } = this.#lastGood.get(secret) ?? {};
      const versions = reports.map((report) => report[at]?.version ?? 0);
      for (const [index, { name, init }] of pods.entries()) {
        const isNew = (init?.at ?? 0) > since + RECORDED_AFTER_SECONDS * 1_000;
        assert.ok(!isNew || (versions[index] ?? 0) >= version, `${name} has a retired ${secret}`);
      }
      const oldest = Math.min(...versions);
      if (pods.length > 0 && pods.every(({ state }) => state === 'ready') && oldest > version)
        this.#lastGood.set(secret, { version: oldest, since: now });
    }
  }

  #checkEvent(event: string): void {
    const web = this.#web;
    this.story.push(`  ${this.#second} s: ${event.slice(0, 220)}`);
    assert.notEqual(event, this.#events.at(-1), 'an Event is repeated');
    this.#events.push(event);
    if (event.includes('VaultRolloutComplete')) {
      const hashes = new Set(web.pods.map(({ template }) => web.hashOf(template)));
      assert.deepEqual([...hashes], [web.hashOf(web.template)], 'the rollout is not complete');
      assert.ok(web.serving().length >= web.spec.replicas, 'not all pods are ready');
    }
    if (KEEPS_EARLIER_VALUE.test(event))
      assert.ok(this.#hasWorked.has(web.hashOf(web.template)), 'there is no earlier value');
    const { kv } = this.#world;
    if (this.#second > (this.#lostAt ?? -Infinity) + 2 * RECORDED_AFTER_SECONDS) {
      const [, number, name = ''] = /rollback -version=(\d+) secret\/([\w/]+)/.exec(event) ?? [];
      const advised = kv.versionsOf(name)[Number(number) - 1];
      assert.ok(!advised?.isDeleted, 'Vault no longer has the advised version');
      assert.ok(!WRONG.includes(advised?.value ?? ''), 'the advised version is wrong');
    }
    if (HOLDS_BACK.test(event) && !web.template.release.startsWith('broken')) {
      const named = [...event.matchAll(/secret\/([\w/-]+)[a-z ]+version (\d+)/g)];
      const values = named.map(
        ([, name = '', number]) => kv.versionsOf(name)[Number(number) - 1]?.value,
      );
      assert.ok(
        values.some((value = '') => WRONG.includes(value)),
        'a good version is held back',
      );
    }
    if (BLAMES_SECRET.test(event)) {
      const isNewRelease = web.pods.every(
        ({ template }) => template.release !== web.template.release,
      );
      assert.ok(!isNewRelease && !web.template.release.startsWith('broken'), 'wrongly blamed');
    }
  }
}
