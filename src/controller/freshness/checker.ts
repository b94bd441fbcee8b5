import { setMaxListeners } from 'node:events';
import { inBackground } from '../../shared/base/background.ts';
import { pause } from '../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../shared/base/driver.ts';
import type { Term } from '../../shared/base/term.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import type { RunningProblem } from '../../shared/wire/problems/running-pods.ts';
import type { SecretChanges } from '../../shared/wire/secret-changes.ts';
import type { PushTarget } from '../delivery/eligibility.ts';
import type {
  PodIdentity,
  PodWithoutSidecar,
  PodWithSidecar,
  RunningPod,
} from '../pods/running-pod.ts';
import { type EventReporter, eventReporter } from './event-reporter.ts';
import type { PollHistory } from './poll-history.ts';
import type { PollSchedule } from './poll-schedule.ts';
import {
  canExpire,
  isSidecarFailure,
  NOT_CHECKED,
  problemsWithoutSidecar,
  problemsWithSidecar,
  type Replacement,
  type SidecarAnswer,
  type TokenKeepAlive,
} from './problems.ts';
import {
  type ServedSecret,
  ServedSecrets,
  type ServedSecretsDeps,
} from './writers/served-secrets.ts';
import { WriterChecker, type WriterCheckerDeps, type WriterPod } from './writers/writer-checker.ts';

export interface CheckerDeps extends WriterCheckerDeps, ServedSecretsDeps {
  readonly tokens: TokenKeepAlive;
  readonly canUseVault: () => boolean;
  /** Undefined if rollouts are off. */
  readonly replacementOf?: ((uid: string) => Replacement | 'unknown' | undefined) | undefined;
  /** Asks a sidecar for its problems. Resolves to undefined if the sidecar does not answer. */
  readonly ask: (
    sidecar: PushTarget,
    signal: AbortSignal,
    listsSecrets: boolean,
  ) => Promise<SidecarAnswer | undefined>;
  /** Gets the real Secrets that a writer has listed. Undefined if rollouts are off. */
  readonly onSecrets?:
    | ((writer: Pick<PodFacts, 'namespace' | 'serviceAccount'>, secrets: SecretChanges) => void)
    | undefined;
  /**
   * Calls `onWarning` with a pod's UID whenever its sidecar reports a warning in its response to a kubelet probe, until
   * the signal aborts.
   */
  readonly followWarnings: (
    onWarning: (uid: string) => void,
    signal: AbortSignal,
  ) => Promise<never>;
}

interface PodWithProblems {
  readonly pod: PodIdentity;
  readonly problems: readonly RunningProblem[];
}

export interface Findings {
  readonly podsWithProblems: readonly PodWithProblems[];
  readonly servedSecrets?: readonly ServedSecret[];
  /**
   * The number of pods that could not be checked: the sidecar does not answer, the leader is not allowed to connect, or
   * the init container did not report what it delivered.
   */
  readonly unchecked: number;
  /** The number of sidecars that are left in this leader's first round. */
  readonly notYetPolled: number;
  /** No pod's last check is older than this (ms since the Unix epoch). Undefined until each sidecar has been polled once. */
  readonly checkedAt: number | undefined;
}

/** Pods without a sidecar are evaluated this often, because their secrets expire without any event. */
const RESYNC_MS = 15_000;
/** A new leader needs a few seconds to check a workload. After this long, a pod's warning no longer waits for that. */
const MAX_UNKNOWN_MS = 60_000;
/** The limits for polls and Events are per second. */
const TICK_MS = 1_000;
/** A writer needs up to 5 s to follow `vault-refresh-at`. The second poll is for one that is slow. */
const POLLS_AFTER_REFRESH_MS = [5_000, 10_000];

/**
 * Polls the sidecars, and keeps a list of the problems of all running pods, for as long as this controller is the
 * leader. All maps and sets use the pod's UID as their key. A pod is 'unknown' if it cannot be checked.
 */
export class Checker implements Disposable {
  readonly writers: WriterChecker;
  readonly #deps: CheckerDeps;
  readonly #pods: ReadonlyMap<string, RunningPod | 'unknown'>;
  readonly #cleanup = new DisposableStack();
  /** Aborts the polls in flight, so that an unresponsive sidecar cannot delay the controller's exit. */
  readonly #stop = this.#cleanup.adopt(new AbortController(), (stop) => stop.abort());
  readonly #history: PollHistory;
  readonly #schedule: PollSchedule;
  readonly #events: EventReporter;
  readonly #served: ServedSecrets;
  readonly #ticker: WakeTimer;
  readonly #podsWithProblems = new Map<string, PodWithProblems>();
  readonly #writerPods = new Map<string, PodWithSidecar>();
  /** Holds only the latest poll of each sidecar. The answer to an earlier poll is ignored. */
  readonly #pollsInFlight = new Map<string, Promise<unknown>>();
  /** Since when rollouts and healing have not said what becomes of a pod (ms, monotonic). */
  readonly #unknownSince = new Map<string, number>();
  /** What they said last, because their silence doesn't undo a revocation. */
  readonly #lastReplacements = new Map<string, Replacement>();

  constructor(
    deps: CheckerDeps,
    pods: ReadonlyMap<string, RunningPod | 'unknown'>,
    term: Term,
    history: PollHistory,
  ) {
    const { clock, followWarnings } = deps;
    this.#deps = deps;
    this.#pods = pods;
    this.#history = history;
    this.#schedule = history.schedule;
    history.startTerm(pods.values(), deps);
    this.#cleanup.defer(() => history.endTerm(clock.now()));
    setMaxListeners(0, this.#stop.signal);
    this.#events = eventReporter(deps);
    this.#served = new ServedSecrets(deps, this.#stop.signal);
    const tickWhileLeading = () => {
      if (term.isValid(clock.now())) this.#tick();
      this.#planTick();
    };
    this.#ticker = this.#cleanup.adopt(wakeTimer(clock, tickWhileLeading), (timer) => timer.stop());
    for (const pod of pods.values()) {
      if (pod === 'unknown') continue;
      this.update(pod, undefined);
      // Whether a writer is missing can depend on its sidecar's answer, which must not wait behind thousands of others.
      if (pod.kind === 'sidecar' && (!pod.isReady || pod.writer)) this.#schedule.pollSoon(pod);
    }
    const onWarning = (uid: string) => this.#pollSoon(uid);
    this.#cleanup.use(inBackground((signal) => this.#keepResyncing(signal)));
    this.#cleanup.use(inBackground((signal) => followWarnings(onWarning, signal)));
    const writerPods = () => Array.from(this.#writerPods.values(), (pod) => this.#asWriterPod(pod));
    this.writers = this.#cleanup.use(new WriterChecker(deps, writerPods, term));
  }

  /** @param previous the pod's last known state, or undefined for a new pod */
  update(pod: RunningPod, previous: RunningPod | undefined): void {
    if (pod.kind === 'sidecar')
      this.#reschedule(pod, previous?.kind === 'sidecar' ? previous : undefined);
    this.#evaluate(pod);
  }

  forget(pod: RunningPod): void {
    this.#events.forget(pod.uid);
    this.#served.forgetPod(pod.uid);
    this.#podsWithProblems.delete(pod.uid);
    this.#writerPods.delete(pod.uid);
    this.#pollsInFlight.delete(pod.uid);
    this.#lastReplacements.delete(pod.uid);
    this.#unknownSince.delete(pod.uid);
  }

  findings(): Findings {
    const { clock } = this.#deps;
    const notYetPolled = this.#schedule.leftInFirstRound;
    let unchecked = this.#history.unchecked.size;
    for (const pod of this.#pods.values()) if (pod === 'unknown') unchecked += 1;
    const ageMs = this.#schedule.oldestCheck(clock.now())?.ageMs ?? 0;
    const checkedAt = notYetPolled > 0 ? undefined : clock.wallClock() - ageMs;
    const podsWithProblems = [...this.#podsWithProblems.values()];
    const servedSecrets = this.#served.current();
    return { podsWithProblems, servedSecrets, unchecked, notYetPolled, checkedAt };
  }

  [Symbol.dispose](): void {
    // The polls that are cut off now say nothing about their sidecars.
    this.#pollsInFlight.clear();
    this.#cleanup.dispose();
  }

  #reschedule(pod: PodWithSidecar, old: PodWithSidecar | undefined): void {
    // The role comes from an annotation, which can change. The schedule files pods by role, so add the pod again.
    if (old !== undefined && old.role !== pod.role) this.#schedule.remove(old);
    if (old?.role !== pod.role) this.#schedule.add(pod, this.#deps.clock.now());
    if (old !== undefined && needsUrgentPoll(pod, old)) this.#schedule.pollSoon(pod);
    if (old !== undefined && old.refreshRequest !== pod.refreshRequest)
      this.#pollAfterRefresh(pod.uid);
    if (pod.writer === undefined) this.#writerPods.delete(pod.uid);
    else this.#writerPods.set(pod.uid, pod);
    this.#planTick();
  }

  #pollAfterRefresh(uid: string): void {
    const { clock } = this.#deps;
    for (const delayMs of POLLS_AFTER_REFRESH_MS)
      clock.callAt(clock.now() + delayMs, () => this.#pollSoon(uid));
  }

  #pollSoon(uid: string): void {
    const pod = this.#podWithSidecar(uid);
    if (pod !== undefined) this.#schedule.pollSoon(pod);
  }

  /** Without sidecars or Events there are no ticks, because waking up is most of what an idle process costs. */
  #planTick(): void {
    if (this.#schedule.size === 0 && !this.#events.hasDue && !this.#served.events.hasDue) return;
    this.#ticker.set(this.#deps.clock.now() + TICK_MS);
  }

  #tick(): void {
    const now = this.#deps.clock.now();
    const isInFlight = (uid: string) => this.#pollsInFlight.has(uid);
    for (const uid of this.#schedule.takeBatch(now, isInFlight)) {
      const pod = this.#podWithSidecar(uid);
      if (pod === undefined) continue;
      // A sidecar has no `target` address while it restarts. It counts as unhealthy until it can be polled.
      if (pod.target === undefined) this.#schedule.markPolled(pod, true, now);
      else void this.#poll(uid, pod.target);
    }
    this.#events.reportDue(now);
    this.#served.events.reportDue(now);
  }

  async #poll(uid: string, target: PushTarget): Promise<void> {
    const { ask, clock } = this.#deps;
    const listsSecrets = this.#writerPods.has(uid);
    const request = ask(target, this.#stop.signal, listsSecrets);
    this.#pollsInFlight.set(uid, request);
    const answer = await request;
    const pod = this.#podWithSidecar(uid);
    if (pod === undefined || this.#pollsInFlight.get(uid) !== request) return;
    this.#pollsInFlight.delete(uid);

    // Two kinds of pods may block the poll on purpose, and so don't count as unchecked: one with `vault-role`, which needs
    // no controller, and one that opens a reverse connection when it has something to report.
    const mayBeSilent = pod.logsInByItself || target.connectsFrom !== undefined;
    if (answer === undefined && !mayBeSilent) this.#history.unchecked.add(uid);
    else this.#history.unchecked.delete(uid);
    if (answer === undefined) this.#history.silent.add(uid);
    else this.#history.silent.delete(uid);
    // If the sidecar has restarted during the poll, its answer is ignored: a new process has not noticed any problem yet.
    if (answer !== undefined && pod.target !== undefined)
      this.#history.lastAnswers.set(uid, { ...answer, secrets: undefined, failing: undefined });
    if (answer !== undefined) this.#takeWritersLists(pod, answer);
    this.#evaluate(pod);
    const problems = this.#podsWithProblems.get(uid)?.problems ?? [];
    // Rollouts wait for a writer's answer, so it must not queue behind thousands of healthy sidecars.
    const needsAttention = listsSecrets || !pod.isReady || problems.some(isSidecarFailure);
    this.#schedule.markPolled(pod, needsAttention, clock.now());
  }

  #takeWritersLists(pod: PodWithSidecar, answer: SidecarAnswer): void {
    const { namespace, serviceAccount } = pod;
    if (!serviceAccount) return;
    if (answer.secrets) this.#deps.onSecrets?.({ namespace, serviceAccount }, answer.secrets);
    void this.#served.take({ ...pod, serviceAccount }, answer);
  }

  async #keepResyncing(signal: AbortSignal): Promise<never> {
    const { clock } = this.#deps;
    const resync = (pod: RunningPod | 'unknown') => {
      if (pod === 'unknown' || pod.kind === 'sidecar') return;
      // A problem that stays the same is evaluated too, so that its warning is repeated.
      if (canExpire(pod) || this.#podsWithProblems.has(pod.uid)) this.#evaluate(pod);
    };
    for (;;) {
      await pause(clock, RESYNC_MS, signal);
      this.#served.forgetUnverified();
      await forEachInSlices(clock, this.#pods.values(), resync, signal);
    }
  }

  /** Determines the pod's problems from what is already known, without contacting the pod. */
  #evaluate(pod: RunningPod): void {
    const { tokens, canUseVault, clock } = this.#deps;
    let problems: RunningProblem[] = [];
    if (pod.kind === 'sidecar') {
      const answer = this.#history.lastAnswers.get(pod.uid);
      if (answer !== undefined) problems = problemsWithSidecar(pod, answer);
    } else {
      const replacement = this.#replacementOf(pod);
      // A guess would replace the pod's last warning, which is more likely to be right.
      if (replacement === 'unknown') return;
      const result = problemsWithoutSidecar(pod, tokens, clock.wallClock(), replacement);
      if (result === 'unknown') {
        this.#history.unchecked.add(pod.uid);
      } else {
        this.#history.unchecked.delete(pod.uid);
        // Without Vault, no pod can be replaced, whatever else is in the way.
        problems = result.map((one) =>
          one.obstacle && !canUseVault() ? { ...one, owner: 'platform' } : one,
        );
      }
    }

    if (problems.length === 0 && !this.#podsWithProblems.has(pod.uid)) return;
    if (problems.length === 0) this.#podsWithProblems.delete(pod.uid);
    else this.#podsWithProblems.set(pod.uid, { pod, problems });
    const reported = problems.filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics);
    this.#events.update(pod, reported, clock.now());
    this.#planTick();
  }

  #replacementOf(pod: PodWithoutSidecar): Replacement | 'unknown' | undefined {
    const { replacementOf, clock } = this.#deps;
    const replacement = pod.held.report && canExpire(pod) ? replacementOf?.(pod.uid) : undefined;
    if (replacement !== 'unknown') {
      this.#unknownSince.delete(pod.uid);
      if (replacement) this.#lastReplacements.set(pod.uid, replacement);
      else this.#lastReplacements.delete(pod.uid);
      return replacement;
    }
    const since = this.#unknownSince.getOrInsertComputed(pod.uid, () => clock.now());
    if (clock.now() < since + MAX_UNKNOWN_MS) return replacement;
    const { revokedPaths, noticedAt } = this.#lastReplacements.get(pod.uid) ?? NOT_CHECKED;
    return { ...NOT_CHECKED, revokedPaths, noticedAt };
  }

  #asWriterPod(pod: PodWithSidecar): WriterPod {
    const { uid, target } = pod;
    const problems = this.#podsWithProblems.get(uid)?.problems ?? [];
    if (this.#schedule.isNotYetPolled(uid))
      return { pod, sidecar: 'not-yet-polled', isUnchecked: true, problems };
    const sidecar = target === undefined || this.#history.silent.has(uid) ? 'silent' : 'answers';
    return { pod, sidecar, isUnchecked: this.#history.unchecked.has(uid), problems };
  }

  #podWithSidecar(uid: string): PodWithSidecar | undefined {
    const pod = this.#pods.get(uid);
    return typeof pod === 'object' && pod.kind === 'sidecar' ? pod : undefined;
  }
}

/**
 * Returns true if the sidecar has just restarted or become unready. An unready sidecar cannot warn through its probe,
 * because the kubelet then records only that the probe failed.
 */
function needsUrgentPoll(pod: PodWithSidecar, previous: PodWithSidecar): boolean {
  if (pod.target === undefined) return false;
  const hasRestarted = previous.target === undefined || previous.restartCount !== pod.restartCount;
  return hasRestarted || (previous.isReady && !pod.isReady);
}
