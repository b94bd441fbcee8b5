import { type Cancel, pause, stoppable } from '../../shared/base/clock.ts';
import type { Term } from '../../shared/base/term.ts';
import { exitCodeOf, sameStart, successfulStart } from '../../shared/kube/init-facts.ts';
import { hasEnded, type PodEvent, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import { qualifiedName } from '../../shared/wire/role.ts';
import { type DeliveryDeps, deliver, type SharedDeliveryDeps } from './deliver.ts';
import { Delivery } from './delivery.ts';
import { checkEligibility, type EligiblePod, type Ineligible } from './eligibility.ts';
import { followWait } from './follow-wait.ts';
import { KnownPod } from './known-pod.ts';
import { Backlog } from './queue/backlog.ts';
import { PodMintLimit } from './queue/limits.ts';
import { WorkQueue } from './queue/work-queue.ts';
import type { WaitingPod } from './reporters/delivery-report.ts';
import { ManifestWarnings } from './reporters/manifest-warnings.ts';
import { PodReports, type ReportDeps } from './reporters/pod-reports.ts';
import { SecretIds } from './secret-ids.ts';

/**
 * Follows the pods, and runs `deliver` for each start of an init container that needs a credential. A standby
 * controller does the same, so that it can take over at once, but its deliveries wait in the queue until it leads.
 */
export class DeliveryController {
  readonly #deps: SharedDeliveryDeps;
  readonly #pods = new Map<string, KnownPod<Delivery>>();
  readonly #running = new Set<Delivery>();
  readonly #warnings: ManifestWarnings;
  readonly #stopTimers: Cancel;
  /** While the watch lists all pods again, these are the known pods that the list has not included yet. */
  #notYetRelisted = new Set<string>();
  /** The leadership term. It is set while this controller leads, and during the grace period of `stop`. */
  #term: Pick<Term, 'isValid'> | undefined;
  #isStopping = false;

  constructor(dependencies: DeliveryDeps & ReportDeps) {
    const { stop, ...clock } = stoppable(dependencies.clock);
    const deps = { ...dependencies, clock, confirmLead: () => this.confirmLead() };
    const queue = new WorkQueue(deps);
    this.#warnings = new ManifestWarnings(deps);
    this.#stopTimers = stop;
    this.#deps = {
      ...deps,
      backlog: new Backlog((delivery) => this.#start(delivery)),
      queue,
      mintLimit: new PodMintLimit(),
      secretIds: new SecretIds({ ...deps, queue }),
      reports: new PodReports(deps),
      succeeded: (delivery) => this.#succeeded(delivery),
      recheck: ({ pod }) => this.#update(pod.facts),
    };
  }

  /** Handles one event from the pod watch. */
  take(event: PodEvent): void {
    switch (event.kind) {
      case 'pod':
        this.#notYetRelisted.delete(event.facts.uid);
        this.#warnings.update(event.facts);
        return this.#update(event.facts);
      case 'gone':
        return this.#podDeleted(event.uid);
      case 'sync-started':
        this.#notYetRelisted = new Set([
          ...this.#pods.keys(),
          ...this.#deps.secretIds.podUids,
          ...this.#warnings.uids,
        ]);
        return;
      case 'sync-finished':
        for (const uid of this.#notYetRelisted) this.#podDeleted(uid);
        return this.#notYetRelisted.clear();
      case 'failed-earlier':
      case 'pending-listed':
        return;
    }
  }

  /** Takes a verdict of `ObsoletePods`. The delivery goes on, because an earlier address may still work. */
  noteObsolete(uid: string, why: Ineligible | undefined): void {
    const pod = this.#pods.get(uid);
    if (pod !== undefined) this.#deps.reports.obsolete(pod, why);
  }

  /** Starts, continues or ends the pod's delivery according to the pod's current state. */
  #update(observed: PodFacts): void {
    const { reports, secretIds } = this.#deps;
    const isLeading = this.confirmLead();
    const delivery = this.#pods.get(observed.uid)?.delivery;
    const facts = delivery?.withSidecarDoubt(observed, isLeading) ?? observed;
    if (delivery !== undefined) {
      delivery.pod.update(facts);
      // Only exit code 0 proves that the pod has its credential. `exitCodeOf` also returns 0 for a sidecar that has
      // started.
      const exitCode = exitCodeOf(delivery.target.start, facts);
      if (exitCode === 0) this.#succeeded(delivery);
      else if (exitCode !== undefined) reports.notFinished(delivery, exitCode);
    }
    secretIds.update(facts, delivery?.usesKnownToken ?? false);
    const eligibility = checkEligibility(facts, this.#deps);
    // A delivery gives up only after the init container has answered with the reason for its failure. That answer has
    // already been reported.
    const isFailureReported = delivery?.step.kind === 'given-up';
    if (eligibility.kind === 'not-needed') {
      const known = this.#pods.get(facts.uid);
      known?.update(facts);
      // With restartPolicy Never, the pod ends with the first failure of its init container.
      if (known && facts.phase === 'Failed') reports.initFailed(known, isFailureReported);
      // A pod with vault-role has no delivery whose Event would end its warning. Only readiness proves that the wait is over.
      if (known?.warning?.report.kind === 'init-waiting' && !facts.deleting && !hasEnded(facts)) {
        if (successfulStart(facts) === undefined) return;
        reports.waitEnded(known);
      }
      return this.#cancelAndForget(facts.uid, 'not-needed');
    }
    const pod = this.#pods.get(facts.uid) ?? new KnownPod<Delivery>(facts, this.#deps.clock.now());
    this.#pods.set(facts.uid, pod);
    pod.update(facts);
    if (eligibility.kind === 'eligible') this.#ensureDelivery(pod, eligibility.pod);
    else this.#markIneligible(pod, eligibility);
    reports.initFailed(pod, isFailureReported);
    this.#ensureFollowed(pod);
  }

  #ensureFollowed(pod: KnownPod<Delivery>): void {
    const { facts, delivery } = pod;
    if (!facts.waitsForSecrets || facts.initState.kind !== 'running') return;
    if (delivery && !this.#running.has(delivery)) return;
    if (pod.startFollowing()) void followWait(pod, this.#pods, this.#deps);
  }

  #ensureDelivery(pod: KnownPod<Delivery>, target: EligiblePod): void {
    if (pod.delivery !== undefined && isSameTarget(pod.delivery.target, target))
      return pod.delivery.updateTarget(target);
    this.#finish(pod.delivery, 'cancelled');
    const delivery = new Delivery(pod, target, this.#deps.clock.now());
    pod.startDelivery(delivery);
    this.#deps.backlog.add(delivery);
  }

  #start(delivery: Delivery): void {
    this.#running.add(delivery);
    // `deliver` throws only if it has a bug. The unhandled rejection then ends the process, as intended.
    void deliver(delivery, this.#deps).then(() => this.#running.delete(delivery));
    this.#ensureFollowed(delivery.pod);
  }

  #finish(delivery: Delivery | undefined, outcome: 'succeeded' | 'cancelled'): void {
    if (delivery === undefined) return;
    delivery.finish(outcome);
    this.#deps.backlog.remove(delivery);
  }

  #markIneligible(pod: KnownPod<Delivery>, ineligible: Ineligible): void {
    const previous = pod.ineligible;
    this.#finish(pod.delivery, 'cancelled');
    if (previous?.reason === ineligible.reason && previous.detail === ineligible.detail) return;
    pod.markIneligible(ineligible);
    this.#deps.reports.ineligible(pod);
  }

  #succeeded(delivery: Delivery): void {
    this.#finish(delivery, 'succeeded');
    this.#pods.delete(delivery.pod.facts.uid);
    this.#deps.queue.mints.podStarted(delivery.target.role);
    this.#deps.reports.succeeded(delivery);
  }

  #podDeleted(uid: string): void {
    this.#cancelAndForget(uid, 'deleted');
    this.#warnings.forget(uid);
    this.#deps.mintLimit.forget(uid);
    this.#deps.secretIds.podDeleted(uid);
  }

  #cancelAndForget(uid: string, why: 'not-needed' | 'deleted'): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    this.#finish(pod.delivery, 'cancelled');
    pod.forget(why);
    this.#pods.delete(uid);
  }

  /** Acts as the leader until the term ends or another term starts. Has no effect after `stop`. */
  lead(term: Term): void {
    const { clock, queue, reports } = this.#deps;
    if (this.#isStopping) return;
    if (this.#term !== undefined) this.#stepDown();
    if (term.signal.aborted || !term.isValid(clock.now())) return;
    this.#term = term;
    term.signal.addEventListener('abort', () => {
      if (this.#term === term) this.#stepDown();
    });
    reports.takeOver(this.#pods);
    this.#warnings.takeOver();
    // A new leader retries the waiting pods at once, and reports again why they are waiting.
    for (const delivery of this.#running) {
      delivery.resetReports();
      if (delivery.step.kind === 'waiting' || this.#mintProblemOf(delivery)) delivery.interrupt();
    }
    queue.scheduleDispatch();
  }

  /**
   * Shuts down gracefully: no new work starts, and the promise resolves when the work in flight has ended and its
   * unused secret_ids are destroyed. Whatever remains after `withinMs` is aborted. Call it once, before giving up the
   * leadership; from then on, the end of the term has no effect.
   */
  async stop(withinMs: number): Promise<void> {
    const { clock, queue } = this.#deps;
    const endsAt = clock.now() + withinMs;
    this.confirmLead();
    this.#isStopping = true;
    this.#stepDown(({ step }) => step.kind === 'connecting');
    this.#term = { isValid: (now) => now <= endsAt };
    // The pause of 0 ms lets the interrupted deliveries first queue the cleanup of the wrapping tokens that they have
    // not sent.
    await Promise.race([pause(clock, 0).then(() => queue.waitUntilIdle()), pause(clock, withinMs)]);
    for (const delivery of this.#running) delivery.finish('cancelled');
    this.#stopTimers();
  }

  #isLeading(): boolean {
    return !this.#isStopping && this.#term?.isValid(this.#deps.clock.now()) === true;
  }

  /** Steps down first if the term has expired before its signal aborted, as when the process was suspended. */
  confirmLead(): boolean {
    if (this.#term?.isValid(this.#deps.clock.now()) === false) this.#stepDown();
    return this.#isLeading();
  }

  /**
   * Gives up the term, and interrupts each delivery that `mayFinish` does not accept. Another controller may be leading
   * by now, so no further secret_id is requested or pushed, and unsent wrapping tokens are destroyed.
   */
  #stepDown(mayFinish?: (delivery: Delivery) => boolean): void {
    this.#term = undefined;
    for (const delivery of this.#running) if (!mayFinish?.(delivery)) delivery.interrupt();
  }

  /**
   * Yields every pod that asks for a credential and has none. A standby yields nothing, because only the leader knows
   * why pods wait.
   */
  *waitingPods(): Generator<WaitingPod> {
    if (!this.#isLeading()) return;
    for (const { facts, seenAt, ineligible, obsolete, delivery, warning } of this.#pods.values()) {
      if (obsolete !== undefined) {
        yield { ...obsolete, facts, sinceMs: seenAt };
        continue;
      }
      const waitFailure = warning?.report.kind === 'init-waiting' && {
        waitFailure: warning.report.failure,
      };
      if (ineligible !== undefined) yield { ...ineligible, facts, sinceMs: seenAt, ...waitFailure };
      if (delivery === undefined) continue;
      const reason = this.#mintProblemOf(delivery)?.reason ?? delivery.waitReason;
      const needsMint = delivery.step.kind === 'queued' || delivery.step.kind === 'minting';
      const mintProblem = this.#deps.queue.mints.lastProblemFor(
        facts.namespace,
        delivery.target.role,
      );
      const problem = (needsMint && mintProblem) || delivery.problem;
      const sinceMs = delivery.target.start.restartCount > 0 ? seenAt : delivery.seenAt;
      yield { kind: 'waiting', reason, problem, facts, sinceMs, ...waitFailure };
    }
  }

  /** If the pod is queued for a secret_id, returns the problem with Vault or with its role that holds it up. */
  #mintProblemOf({ step, next, pod, target }: Delivery): Symptom | undefined {
    if (step.kind !== 'queued' || next.kind === 'push') return undefined;
    return this.#deps.queue.mints.problemFor(pod.facts.namespace, target.role);
  }

  /** Returns the sizes of the internal collections, so that tests can detect leaks. */
  counts(): Record<string, number> {
    const { queue, secretIds, mintLimit } = this.#deps;
    return {
      pods: this.#pods.size,
      deliveries: this.#running.size,
      ...queue.counts(),
      sentSecretIds: secretIds.podUids.length,
      mintedFor: mintLimit.size,
    };
  }
}

function isSameTarget(a: EligiblePod, b: EligiblePod): boolean {
  return (
    sameStart(a.start, b.start) &&
    qualifiedName(a.role) === qualifiedName(b.role) &&
    a.ip === b.ip &&
    a.port === b.port
  );
}
