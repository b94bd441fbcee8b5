import { setMaxListeners } from 'node:events';
import { inBackground } from '../base/background.ts';
import { type Clock, every } from '../base/clock.ts';
import type { Term } from '../base/term.ts';
import type { PushTarget } from '../delivery/pusher.ts';
import { Announcer, type AnnouncerParts } from './event-reporter.ts';
import { Rounds } from './poll-schedule.ts';
import {
  needsAction,
  type PodProblem,
  problemsWithoutSidecar,
  problemsWithSidecar,
  type SidecarAnswer,
  type TokenKeepAlive,
} from './problems.ts';
import type { PodWithSidecar, RunningPod, ServedPod } from './running-pod.ts';

export interface CheckParts extends AnnouncerParts {
  readonly clock: Clock;
  readonly tokens: TokenKeepAlive;
  /** Undefined if the sidecar does not answer. */
  readonly ask: (sidecar: PushTarget, signal: AbortSignal) => Promise<SidecarAnswer | undefined>;
  /** Passes on the UIDs of pods whose sidecars have something new to say, until the signal aborts. */
  readonly followWarnings: (
    onWarning: (uid: string) => void,
    signal: AbortSignal,
  ) => Promise<never>;
}

export interface TroubledPod {
  readonly pod: ServedPod;
  readonly problems: readonly PodProblem[];
}

export interface Findings {
  readonly podsWithProblems: readonly TroubledPod[];
  /** Pods whose sidecar does not answer or may not be asked, or whose init container has not said what it delivered. */
  readonly unchecked: number;
  /** Sidecars that this leader has yet to ask for the first time. */
  readonly notYetPolled: number;
  /** All pods have been checked since then (ms since the Unix epoch). Undefined during the first round. */
  readonly checkedAt: number | undefined;
}

/** Secrets also expire while nothing else changes. */
const REVIEW_MS = 15_000;

/** The leader's work in one term. All maps and sets are by the pod's UID. */
export class Checks implements Disposable {
  readonly #parts: CheckParts;
  readonly #pods: ReadonlyMap<string, RunningPod | 'unknown'>;
  readonly #running = new DisposableStack();
  /** A question to a silent sidecar must not delay the controller's exit. */
  readonly #stop = this.#running.adopt(new AbortController(), (stop) => stop.abort());
  readonly #rounds = new Rounds();
  readonly #announcer: Announcer;
  /** The last answer stays while a sidecar restarts or is silent: that does not make its secrets current. */
  readonly #answers = new Map<string, SidecarAnswer>();
  readonly #troubled = new Map<string, TroubledPod>();
  readonly #unchecked = new Set<string>();
  /** The latest question to each sidecar that has not been answered yet. */
  readonly #questions = new Map<string, Promise<unknown>>();
  #isFirstRound = true;

  constructor(parts: CheckParts, pods: ReadonlyMap<string, RunningPod | 'unknown'>, term: Term) {
    const { clock, followWarnings } = parts;
    this.#parts = parts;
    this.#pods = pods;
    setMaxListeners(0, this.#stop.signal);
    this.#announcer = new Announcer(parts);
    for (const pod of pods.values()) {
      if (pod === 'unknown') continue;
      this.changed(pod, undefined);
      if (pod.kind === 'sidecar' && !pod.isReady) this.#rounds.signal(pod);
    }
    const eachSecond = () => {
      if (term.isValid(clock.now())) this.#askAndAnnounce();
    };
    this.#running.use(every(clock, 1_000, eachSecond));
    this.#running.use(every(clock, REVIEW_MS, () => this.#reviewAll()));
    this.#running.use(inBackground((signal) => followWarnings((uid) => this.#warned(uid), signal)));
  }

  changed(pod: RunningPod, before: RunningPod | undefined): void {
    if (pod.kind === 'sidecar') {
      const last = before?.kind === 'sidecar' ? before : undefined;
      // A pod's annotation can change, and the queue finds a pod by its role.
      if (last !== undefined && last.role !== pod.role) this.#rounds.remove(last);
      if (last?.role !== pod.role) this.#rounds.add(pod);
      if (last !== undefined && hasNews(pod, last)) this.#rounds.signal(pod);
    }
    this.#review(pod);
  }

  forget(pod: RunningPod): void {
    this.#rounds.remove(pod);
    this.#announcer.forget(pod.uid);
    for (const known of [this.#answers, this.#troubled, this.#unchecked, this.#questions]) {
      known.delete(pod.uid);
    }
  }

  findings(): Findings {
    const { clock } = this.#parts;
    const { notYetPolled, askedSince } = this.#rounds;
    let unchecked = this.#unchecked.size;
    for (const pod of this.#pods.values()) if (pod === 'unknown') unchecked += 1;
    const ageMs = Math.max(0, clock.now() - askedSince);
    const checkedAt =
      this.#isFirstRound && notYetPolled > 0 ? undefined : clock.wallClock() - ageMs;
    return { podsWithProblems: [...this.#troubled.values()], unchecked, notYetPolled, checkedAt };
  }

  [Symbol.dispose](): void {
    this.#running.dispose();
  }

  #warned(uid: string): void {
    const pod = this.#sidecar(uid);
    if (pod !== undefined) this.#rounds.signal(pod);
  }

  #askAndAnnounce(): void {
    const now = this.#parts.clock.now();
    this.#isFirstRound &&= this.#rounds.notYetPolled > 0;
    for (const uid of this.#rounds.next(now, (one) => this.#questions.has(one))) {
      const pod = this.#sidecar(uid);
      if (pod?.target !== undefined) void this.#ask(uid, pod.target);
      else if (pod !== undefined) this.#rounds.asked(pod, true, now);
    }
    this.#announcer.announce(now);
  }

  async #ask(uid: string, target: PushTarget): Promise<void> {
    const { ask, clock } = this.#parts;
    const question = ask(target, this.#stop.signal);
    this.#questions.set(uid, question);
    const answer = await question;
    const pod = this.#sidecar(uid);
    if (pod === undefined || this.#questions.get(uid) !== question) return;
    this.#questions.delete(uid);
    if (answer === undefined && !pod.usesVaultRole) this.#unchecked.add(uid);
    else this.#unchecked.delete(uid);
    // A sidecar that has restarted in the meantime knows of no problems yet.
    if (answer !== undefined && pod.target !== undefined) this.#answers.set(uid, answer);
    this.#review(pod);
    const isTroubled = !pod.isReady || this.#troubled.get(uid)?.problems.some(needsAction) === true;
    this.#rounds.asked(pod, isTroubled, clock.now());
  }

  #reviewAll(): void {
    for (const pod of this.#pods.values()) {
      if (pod !== 'unknown' && pod.kind === 'no-sidecar') this.#review(pod);
    }
  }

  #review(pod: RunningPod): void {
    const problems = this.#troublesOf(pod);
    if (problems.length > 0) this.#troubled.set(pod.uid, { pod, problems });
    else if (!this.#troubled.delete(pod.uid)) return;
    this.#announcer.update(pod, problems, this.#parts.clock.now());
  }

  #troublesOf(pod: RunningPod): PodProblem[] {
    const { tokens, clock } = this.#parts;
    if (pod.kind === 'sidecar') {
      const answer = this.#answers.get(pod.uid);
      return answer === undefined ? [] : problemsWithSidecar(pod, answer);
    }
    const found = problemsWithoutSidecar(pod, tokens, clock.wallClock());
    if (found === 'unknown') this.#unchecked.add(pod.uid);
    else this.#unchecked.delete(pod.uid);
    return found === 'unknown' ? [] : found;
  }

  #sidecar(uid: string): PodWithSidecar | undefined {
    const pod = this.#pods.get(uid);
    return typeof pod === 'object' && pod.kind === 'sidecar' ? pod : undefined;
  }
}

/** An unready sidecar cannot warn through its probe, because the kubelet shows only that the probe fails. */
function hasNews(pod: PodWithSidecar, before: PodWithSidecar): boolean {
  if (pod.target === undefined) return false;
  const hasRestarted = before.target === undefined || before.restartCount !== pod.restartCount;
  return hasRestarted || (before.isReady && !pod.isReady);
}
