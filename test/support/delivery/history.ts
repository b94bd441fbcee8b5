import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { PushOutcome } from '../../../src/controller/delivery/pusher.ts';
import { type Result, STATUS_OF } from '../../../src/shared/wire/push-answer.ts';
import { fewerIfBrief } from '../brief.ts';
import { HistoryRules, isAllowed } from './history-rules.ts';
import { aPod, type PodBuilder } from './pods.ts';
import { type Call, REFUSED, replied, vaultError, vaultProblem } from './rig.ts';

const NAMESPACES = ['a', 'b', 'evil'];
const ROLES = ['web', 'db', 'WEB', '../bad', 'forbidden'];
const FAILURES = (['missing', 'denied', 'rejected', 'unavailable', 'malformed'] as const).map(
  vaultError,
);
const SELF = [undefined, vaultProblem('token-invalid'), vaultProblem()];
const PROBES = [REFUSED, { kind: 'listening' }, { kind: 'ready' }] as const;
const REPLIES = [
  replied({ kind: 'taken' }),
  replied({ kind: 'foreign', status: 500, text: 'x' }),
  ...(Object.keys(STATUS_OF) as Result[]).map((result) => replied(result)),
  replied('login-refused', { tokenUsed: true }),
  replied('exchanged', { tokenUsed: true }),
];
const PAUSES = [1, 20, 300, 1_000, 5_000, 30_000, 60_000, 90_000, 600_000];

/** `which` chooses the object of a move and `how` its variant, each modulo the number of choices. */
type Move = (history: History, which: number, how: number) => unknown;

const MOVES: Readonly<Record<string, readonly [weight: number, Move]>> = {
  'pod arrives': [4, (h, which, how) => h.arrive(which, how)],
  'role changes': [1, (h, which, how) => h.see(h.pod(which)?.asking(pick(ROLES, how)))],
  'pod moves': [1, (h, which, how) => h.see(h.pod(which)?.at(...(how % 4 ? [h.newIp()] : [])))],
  'pod goes': [1, (h, which) => h.remove(h.pod(which))],
  'pod starts again': [1, (h, which, how) => h.startAgain(h.pod(which), how)],
  'pod succeeds': [1, (h, which) => h.succeed(h.pod(which))],
  list: [1, (h) => h.rig.lists(...h.pods.values())],
  'mint succeeds': [6, (h, which) => h.mint(pick(h.rig.open('mint'), which))],
  'mint fails': [
    3,
    ({ rig }, which, how) => pick(rig.open('mint'), which)?.end(one(FAILURES, how)),
  ],
  connection: [7, (h, which) => h.connect(pick(h.rig.open('push'), which))],
  answer: [5, (h, which, how) => h.endPush(pick(h.rig.open('push'), which), one(REPLIES, how))],
  'push breaks': [2, (h, which) => h.endPush(pick(h.rig.open('push'), which))],
  'probe ends': [3, ({ rig }, which, how) => pick(rig.open('probe'), which)?.end(one(PROBES, how))],
  'own token': [2, ({ rig }, how) => rig.open('lookUpSelf')[0]?.end(pick(SELF, how))],
  'token is gone': [2, ({ rig }, how) => rig.open('isGone')[0]?.end(how % 2 === 0)],
  'destroy ends': [3, ({ rig }, how) => rig.open('destroy')[0]?.end(FAILURES[how % 15])],
  'term begins': [2, ({ rig }) => rig.leads()],
  'term ends': [1, ({ rig }) => rig.losesLeadership()],
  'term ends unnoticed': [1, ({ rig }) => Object.assign(rig.term, { isOver: true })],
  'time passes': [8, ({ rig }, how) => rig.advance(pick(PAUSES, how))],
};

/** Plays random histories, in which the rules must hold at every step, and gives each to `check`. */
export function forAnyHistory(
  numRuns: number,
  check: (history: History) => unknown,
): Promise<void> {
  const names = Object.entries(MOVES).flatMap(([name, [weight]]) =>
    Array<string>(weight).fill(name),
  );
  const anyMove = fc.tuple(fc.constantFrom(...names), fc.nat(1_000), fc.nat(1_000));
  const anyMoves = fc.noBias(fc.array(anyMove, { maxLength: 150, size: 'max' }));
  const property = fc.asyncProperty(anyMoves, async (moves) => {
    const history = new History();
    await history.rig.leads();
    for (const [name, which, how] of moves) {
      await MOVES[name]?.[1](history, which, how);
      await history.rig.advance();
    }
    await check(history);
    assert.deepEqual(history.broken, []);
  });
  return fc.assert(property, {
    numRuns: Number(process.env['HISTORIES'] ?? fewerIfBrief(numRuns)),
  });
}

class History extends HistoryRules {
  #addresses = 0;

  newIp(): string {
    return `10.0.0.${++this.#addresses}`;
  }

  pod(which: number): PodBuilder | undefined {
    return pick([...this.pods.values()], which);
  }

  arrive(which: number, how: number): void {
    const ip = this.newIp();
    const pod = aPod().named(ip).inNamespace(one(NAMESPACES, which)).asking(one(ROLES, how));
    this.see(how % 7 === 0 ? pod.onHostNetwork().at('10.200.0.1') : pod.at(ip));
  }

  startAgain(pod: PodBuilder | undefined, how: number): void {
    const exitCode = how % 2;
    if (exitCode === 0) this.succeed(pod);
    else if (how % 3 === 0) this.see(pod?.ended(exitCode));
    this.see(pod?.restarted(exitCode));
  }

  remove(pod: PodBuilder | undefined): void {
    if (pod && this.pods.delete(pod.uid)) this.rig.controller.take({ kind: 'gone', uid: pod.uid });
  }

  /** From now on Vault mints, and init containers listen and succeed. Returns the pods that still wait. */
  async recover(): Promise<string[]> {
    await this.rig.leads();
    for (const uid of this.gaveUp) this.startAgain(this.pods.get(uid), 1);
    await this.endAllCalls(replied('exchanged'));
    return [...this.pods.values()]
      .map((pod) => pod.facts())
      .filter(({ initState, ips }) => initState.kind === 'running' && ips.length > 0)
      .filter(({ namespace, approle = '' }) => isAllowed(namespace, approle.toLowerCase()))
      .map(({ uid }) => uid);
  }

  /** Answers every call, and lets time pass, until the controller has nothing left to do. */
  async endAllCalls(outcome?: PushOutcome): Promise<void> {
    const { rig } = this;
    const kinds = ['mint', 'push', 'probe', 'destroy', 'isGone', 'lookUpSelf'] as const;
    await rig.advance();
    for (let rounds = 0; rounds < 1_000; rounds += 1) {
      for (const call of rig.open('mint')) this.mint(call);
      for (const call of rig.open('probe')) call.end({ kind: 'listening' });
      for (const call of rig.open('isGone')) call.end(false);
      for (const call of [...rig.open('destroy'), ...rig.open('lookUpSelf')]) call.end(undefined);
      for (const call of rig.open('push')) await this.#finishPush(call, outcome);
      await rig.advance();
      const isQuiet = kinds.every((kind) => rig.open(kind).length === 0);
      if (isQuiet && (await rig.until(...kinds)) === undefined) return;
    }
    assert.fail('the controller never comes to rest');
  }

  async #finishPush(push: Call<'push'>, outcome: PushOutcome | undefined): Promise<void> {
    if (outcome === undefined || !push.isOpen) return this.endPush(push);
    this.connect(push);
    this.endPush(push, outcome);
    await this.rig.advance();
    this.succeed(this.ownerOf(push.token));
  }
}

function pick<One>(list: readonly One[], which: number): One | undefined {
  return list[which % list.length];
}

function one<One>(list: readonly One[], which: number): One {
  return pick(list, which) ?? assert.fail('an empty list');
}
