import assert from 'node:assert/strict';
import type { WrappingToken } from '../../../src/controller/delivery/credential-source.ts';
import type { PushOutcome } from '../../../src/controller/delivery/pusher.ts';
import { compileGlob } from '../../../src/shared/base/pattern.ts';
import type { PodBuilder } from './pods.ts';
import { type Call, Rig, SECRET_MARK } from './rig.ts';

/** `evil` can only have `db`. The other namespaces, whose names are one letter, can have `web` and `db`. */
const AUTHORIZATION = [
  { approles: ['web', 'db'].map(compileGlob), namespaces: [compileGlob('?')], hostNetwork: true },
  { approles: [compileGlob('db')], namespaces: [compileGlob('evil')], hostNetwork: true },
];

/** The same permissions, written as a function that does not depend on the code under test. */
export function isAllowed(namespace: string, role: string): boolean {
  return role === 'db' || (role === 'web' && namespace !== 'evil');
}

/** What has become of a token, as seen from outside. */
interface Fate {
  readonly mint: Call<'mint'>;
  /** The restart count of the init container that it was sent to. */
  sentTo?: number;
  answer?: 'taken' | 'refused';
  /** Whether that start has succeeded, or else a later one, which may have received the token. */
  succeeded?: 'same' | 'later';
  isDestroyed?: boolean;
}

/** Keeps track of all pods and tokens, and checks each call of the controller against the rules that always hold. */
export class HistoryRules {
  /** Violations are collected instead of thrown, because the controller would treat an exception as a Vault failure. */
  readonly broken: string[] = [];
  readonly pods = new Map<string, PodBuilder>();
  /** Pods whose init container could not write its files: they wait for a new start of it. */
  readonly gaveUp = new Set<string>();
  readonly #fates = new Map<WrappingToken, Fate>();
  readonly rig: Rig = new Rig({
    authorization: AUTHORIZATION,
    onCall: {
      mint: (call) => this.#checkMint(call),
      push: (call) => this.#checkPush(call),
      destroy: ({ token }) => this.#checkDestroy(this.#fateOf(token)),
    },
    onReport: (report) => {
      const isLeaders = report.kind === 'ineligible' || report.kind === 'waiting';
      this.#rule('S42 a standby reports no problem', !isLeaders || !this.rig.term.isOver);
      this.#rule('S18 no report holds a secret', !JSON.stringify(report).includes(SECRET_MARK));
    },
  });

  #checkMint({ pod, role, at }: Call<'mint'>): void {
    const facts = this.pods.get(pod.uid)?.facts();
    const before = this.#fatesOf(pod.uid);
    const within = (ms: number) => before.filter(({ mint }) => mint.at > at - ms).length;
    this.#rule('S42 only the leader mints', !this.rig.term.isOver);
    this.#rule(
      'S6 S9 the pod exists and asks for the role',
      role.name === facts?.approle?.toLowerCase(),
    );
    this.#rule('S9 a rule allows the role', isAllowed(pod.namespace, role.name));
    this.#rule('S11 the limits of mints', within(60_000) < 6 && within(3_600_000) < 30);
  }

  #checkPush({ ip, token }: Call<'push'>): void {
    const facts = this.ownerOf(token)?.facts();
    const live = this.rig.open('push').filter((push) => !this.#fateOf(push.token).succeeded);
    this.#rule('S42 only the leader pushes', !this.rig.term.isOver);
    this.#rule('S6 the pod exists and has the address', facts?.ips[0] === ip);
    this.#rule('S12 its init container runs', facts?.initState.kind === 'running');
    this.#rule('S9 it still asks for the role', token.role.name === facts?.approle?.toLowerCase());
    this.#rule('S11 a token is sent once', !this.rig.sent.has(token));
    this.#rule('S11 no destroyed secret_id is pushed', !this.#fateOf(token).isDestroyed);
    this.#rule('S12 one push at a time', live.filter((push) => push.ip === ip).length === 1);
  }

  #checkDestroy(fate: Fate): void {
    const mayBeInUse = fate.succeeded === 'same' && fate.answer !== 'refused';
    this.#rule('S11 what may be in use is not destroyed', !mayBeInUse);
    fate.isDestroyed = true;
  }

  #rule(name: string, holds: boolean): void {
    if (!holds) this.broken.push(name);
  }

  /** Tokens that are neither destroyed nor possibly in use. */
  leftOver(): WrappingToken[] {
    return [...this.#fates]
      .filter(([, { isDestroyed, answer }]) => !isDestroyed && answer !== 'taken')
      .filter(([, { answer, succeeded }]) => answer === 'refused' || succeeded === undefined)
      .map(([token]) => token);
  }

  see(pod: PodBuilder | undefined): void {
    if (pod === undefined) return;
    this.pods.set(pod.uid, pod);
    this.rig.controller.take({ kind: 'pod', facts: pod.facts() });
  }

  succeed(pod: PodBuilder | undefined): void {
    const initState = pod?.facts().initState;
    if (pod === undefined || initState?.kind !== 'running') return;
    for (const fate of this.#fatesOf(pod.uid).filter(({ sentTo }) => sentTo !== undefined)) {
      fate.succeeded ??= fate.sentTo === initState.start.restartCount ? 'same' : 'later';
    }
    this.see(pod.ended(0));
  }

  mint(mint: Call<'mint'> | undefined): void {
    if (mint === undefined) return;
    const token = this.rig.tokenFor(mint);
    this.#fates.set(token, { mint });
    mint.end(token);
  }

  connect(push: Call<'push'> | undefined): void {
    if (push === undefined || this.rig.sent.has(push.token)) return;
    push.connect();
    if (!this.rig.sent.has(push.token)) return;
    this.#rule('S40 S44 only the leader sends', !this.rig.term.isOver);
    const initState = this.ownerOf(push.token)?.facts().initState;
    assert.equal(initState?.kind, 'running', 'S6 a token is sent only to a container that runs');
    this.#fateOf(push.token).sentTo = initState.start.restartCount;
  }

  /** The push breaks if it gets no answer, or if it has not connected yet. */
  endPush(push: Call<'push'> | undefined, outcome?: PushOutcome): void {
    if (push === undefined) return;
    const { token } = push;
    if (outcome?.kind !== 'replied' || !this.rig.sent.has(token))
      return push.end(this.rig.broken(token));
    const fate = this.#fateOf(token);
    const result = outcome.reply.kind === 'answered' ? outcome.reply.result : outcome.reply.kind;
    fate.answer = result === 'taken' || result === 'exchanged' ? 'taken' : 'refused';
    if (result === 'write-failed') this.gaveUp.add(fate.mint.pod.uid);
    push.end(outcome);
  }

  ownerOf(token: WrappingToken): PodBuilder | undefined {
    return this.pods.get(this.#fateOf(token).mint.pod.uid);
  }

  #fateOf(token: WrappingToken): Fate {
    return this.#fates.get(token) ?? assert.fail('a token that was never minted');
  }

  #fatesOf(uid: string): Fate[] {
    return [...this.#fates.values()].filter(({ mint }) => mint.pod.uid === uid);
  }
}
