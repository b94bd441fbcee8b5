import { setMaxListeners } from 'node:events';
import { inBackground } from '../../shared/base/background.ts';
import { every } from '../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../shared/base/driver.ts';
import type { Term } from '../../shared/base/term.ts';
import type { Writer } from '../../shared/kube/writer-access.ts';
import type { ListSize, SecretChanges } from '../../shared/wire/secret-changes.ts';
import type { PushTarget } from '../delivery/eligibility.ts';
import type { PodWithSidecar } from '../pods/running-pod.ts';
import type { PodStore } from '../pods/store.ts';
import { runningOf, type StoredPod } from '../pods/stored-pod.ts';
import { type PodProblems, type PodWithProblems, RESYNC_MS } from './pod-problems.ts';
import type { PollHistory } from './poll-history.ts';
import type { PollSchedule } from './poll-schedule.ts';
import { isSidecarFailure, problemsWithSidecar, type SidecarAnswer } from './problems.ts';
import {
  type ServedSecret,
  ServedSecrets,
  type ServedSecretsDeps,
} from './writers/served-secrets.ts';
import {
  WriterChecker,
  type WriterCheckerDeps,
  type WriterFindings,
  type WriterPod,
} from './writers/writer-checker.ts';

export interface CheckerDeps extends WriterCheckerDeps, ServedSecretsDeps {
  readonly pods: PodStore;
  /** Asks a sidecar for its problems. Resolves to undefined if the sidecar does not answer. */
  readonly ask: (
    sidecar: PushTarget,
    signal: AbortSignal,
    list: ListSize | undefined,
  ) => Promise<SidecarAnswer | undefined>;
  /**
   * Calls `onWarning` with a pod's UID whenever its sidecar reports a warning in its response to a kubelet probe, until
   * the signal aborts.
   */
  readonly followWarnings: (
    onWarning: (uid: string) => void,
    signal: AbortSignal,
  ) => Promise<never>;
}

/** Where the answers go. */
interface Records {
  readonly history: PollHistory;
  readonly problems: PodProblems;
  readonly realSecrets: { take(writer: Writer, changes: SecretChanges): Promise<void> };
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

/** The limits for polls and Events are per second. */
const TICK_MS = 1_000;
/** A writer needs up to 5 s to follow `vault-refresh-at`. The second poll is for one that is slow. */
const POLLS_AFTER_REFRESH_MS = [5_000, 10_000];

/** Polls the sidecars during one term, and records their answers. All maps and sets use the pod's UID as their key. */
export class Checker implements Disposable {
  readonly #writers: WriterChecker;
  readonly #deps: CheckerDeps;
  readonly #records: Records;
  readonly #cleanup = new DisposableStack();
  /** Aborts the polls in flight, so that an unresponsive sidecar cannot delay the controller's exit. */
  readonly #stop = this.#cleanup.adopt(new AbortController(), (stop) => stop.abort());
  readonly #history: PollHistory;
  readonly #schedule: PollSchedule;
  readonly #served: ServedSecrets;
  readonly #ticker: WakeTimer;
  readonly #writerPods = new Map<string, PodWithSidecar>();
  /** Holds only the latest poll of each sidecar. The answer to an earlier poll is ignored. */
  readonly #pollsInFlight = new Map<string, Promise<unknown>>();

  constructor(deps: CheckerDeps, records: Records, term: Term) {
    const { clock, pods, followWarnings } = deps;
    const { history } = records;
    const sidecars = [...pods.clusterWriters(), ...pods.all()].flatMap(
      (pod) => sidecarOf(pod) ?? [],
    );
    this.#deps = deps;
    this.#records = records;
    this.#history = history;
    this.#schedule = history.schedule;
    history.startTerm(sidecars, deps);
    this.#cleanup.defer(() => history.endTerm(clock.now()));
    setMaxListeners(0, this.#stop.signal);
    this.#served = new ServedSecrets(deps, this.#stop.signal);
    const tickWhileLeading = () => {
      if (term.isValid(clock.now())) this.#tick();
      this.#planTick();
    };
    this.#ticker = this.#cleanup.adopt(wakeTimer(clock, tickWhileLeading), (timer) => timer.stop());
    for (const pod of sidecars) {
      this.#reschedule(pod, undefined);
      // Whether a writer is missing can depend on its sidecar's answer, which must not wait behind thousands of others.
      if (!pod.isReady || pod.writer) this.#schedule.pollSoon(pod);
    }
    const onWarning = (uid: string) => this.#pollSoon(uid);
    this.#cleanup.use(pods.listen(this));
    this.#cleanup.use(every(clock, RESYNC_MS, () => this.#forgetUnverified()));
    this.#cleanup.use(inBackground((signal) => followWarnings(onWarning, signal)));
    const writerPods = () => Array.from(this.#writerPods.values(), (pod) => this.#asWriterPod(pod));
    this.#writers = this.#cleanup.use(new WriterChecker(deps, writerPods, term));
  }

  changed(pod: StoredPod, previous: StoredPod | undefined): void {
    const sidecar = sidecarOf(pod);
    if (sidecar) this.#reschedule(sidecar, sidecarOf(previous));
    else if (sidecarOf(previous)) this.removed(pod);
  }

  removed({ uid }: StoredPod): void {
    this.#served.forgetPod(uid);
    this.#writerPods.delete(uid);
    this.#pollsInFlight.delete(uid);
  }

  findings(): Findings {
    const { clock, pods } = this.#deps;
    const { problems } = this.#records;
    const notYetPolled = this.#schedule.leftInFirstRound;
    let unchecked = this.#history.unchecked.size + problems.unchecked.size;
    for (const { running } of pods.all()) if (running === 'unknown') unchecked += 1;
    const ageMs = this.#schedule.oldestCheck(clock.now())?.ageMs ?? 0;
    const checkedAt = notYetPolled > 0 ? undefined : clock.wallClock() - ageMs;
    const servedSecrets = this.#served.current();
    return { podsWithProblems: problems.all(), servedSecrets, unchecked, notYetPolled, checkedAt };
  }

  /** Returns undefined until the leader has tried to list the writers of real Secrets. */
  writers(): WriterFindings | undefined {
    return this.#writers.findings();
  }

  /** Whether the findings cover this pod, so that it is healthy if they don't list it. */
  isChecked(uid: string): boolean {
    const pod = runningOf(this.#deps.pods.get(uid));
    if (pod?.kind !== 'sidecar') return !!pod && !this.#records.problems.unchecked.has(uid);
    const { unchecked, silent } = this.#history;
    // A sidecar behind a NetworkPolicy opens a connection only when it has something to report.
    if (silent.has(uid) && pod.target?.connectsFrom === undefined) return false;
    return !unchecked.has(uid) && !this.#schedule.isNotYetPolled(uid);
  }

  [Symbol.dispose](): void {
    // The polls that are cut off now say nothing about their sidecars.
    this.#pollsInFlight.clear();
    this.#cleanup.dispose();
  }

  #forgetUnverified(): void {
    this.#served.forgetUnverified();
    this.#planTick();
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
    this.#evaluate(pod);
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
    if (this.#schedule.size === 0 && !this.#served.events.hasDue) return;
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
    this.#served.events.reportDue(now);
  }

  async #poll(uid: string, target: PushTarget): Promise<void> {
    const { ask, clock } = this.#deps;
    const writer = this.#writerPods.get(uid);
    const list = writer && (writer.isClusterWriter ? 'long' : 'short');
    const request = ask(target, this.#stop.signal, list);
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
    const problems = this.#records.problems.of(uid);
    // Rollouts wait for a writer's answer, so it must not queue behind thousands of healthy sidecars.
    const needsAttention = writer !== undefined || !pod.isReady || problems.some(isSidecarFailure);
    this.#schedule.markPolled(pod, needsAttention, clock.now());
  }

  #takeWritersLists(pod: PodWithSidecar, answer: SidecarAnswer): void {
    const { namespace, serviceAccount } = pod;
    if (!serviceAccount) return;
    if (answer.secrets)
      void this.#records.realSecrets.take({ namespace, serviceAccount }, answer.secrets);
    void this.#served.take({ ...pod, serviceAccount }, answer);
  }

  /** Determines the pod's problems from its last answer, without contacting it. */
  #evaluate(pod: PodWithSidecar): void {
    const answer = this.#history.lastAnswers.get(pod.uid);
    this.#records.problems.set(pod, answer ? problemsWithSidecar(pod, answer) : []);
  }

  #asWriterPod(pod: PodWithSidecar): WriterPod {
    const { uid, target } = pod;
    const problems = this.#records.problems.of(uid);
    if (this.#schedule.isNotYetPolled(uid))
      return { pod, sidecar: 'not-yet-polled', isUnchecked: true, problems };
    const sidecar = target === undefined || this.#history.silent.has(uid) ? 'silent' : 'answers';
    return { pod, sidecar, isUnchecked: this.#history.unchecked.has(uid), problems };
  }

  #podWithSidecar(uid: string): PodWithSidecar | undefined {
    return sidecarOf(this.#deps.pods.get(uid));
  }
}

function sidecarOf(pod: StoredPod | undefined): PodWithSidecar | undefined {
  const running = runningOf(pod);
  return running?.kind === 'sidecar' ? running : undefined;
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
