import { type Cancel, pause, stoppable } from '../base/clock.ts';
import type { Term } from '../base/term.ts';
import { exitCodeOf, sameStart } from '../kube/init-facts.ts';
import type { PodEvent, PodFacts } from '../kube/pod-facts.ts';
import { type DeliveryParts, deliver, type SharedDeliveryParts } from './deliver.ts';
import { Delivery, type KnownPod, type TermGuard } from './delivery.ts';
import type { DelayReason, WaitingPod } from './delivery-report.ts';
import {
  checkEligibility,
  type EligibilityOptions,
  type EligiblePod,
  type Ineligible,
} from './eligibility.ts';
import { PodMintLimit } from './limits.ts';
import { ManifestWarnings } from './manifest-warnings.ts';
import { PodReports, type ReportParts } from './pod-reports.ts';
import { qualifiedName } from './role.ts';
import { SecretIds } from './secret-ids.ts';
import { WorkQueue } from './work-queue.ts';

/**
 * Follows the pods, and runs `deliver` for each start of an init container that needs a credential. A standby
 * does the same, but its queue gives no turns.
 */
export class DeliveryController {
  readonly #options: EligibilityOptions;
  readonly #parts: SharedDeliveryParts;
  readonly #pods = new Map<string, KnownPod>();
  readonly #running = new Set<Delivery>();
  readonly #warnings: ManifestWarnings;
  readonly #stopTimers: Cancel;
  /** During a sync: the pods that it has not shown yet. */
  #unlisted = new Set<string>();
  /** While leading, or while stopping. */
  #term: Pick<Term, 'isValid'> | undefined;
  #isStopping = false;

  constructor(given: DeliveryParts & ReportParts & EligibilityOptions) {
    const { stop, ...clock } = stoppable(given.clock);
    const parts = { ...given, clock };
    const term: TermGuard = {
      isLeading: () => this.#isLeading(),
      stepDownIfExpired: () => this.stepDownIfExpired(),
    };
    const queue = new WorkQueue(parts, term);
    this.#options = given;
    this.#warnings = new ManifestWarnings(parts.report, clock, term);
    this.#stopTimers = stop;
    this.#parts = {
      ...parts,
      ...term,
      queue,
      mintLimit: new PodMintLimit(),
      secretIds: new SecretIds({ ...parts, queue }),
      reports: new PodReports(parts, term),
      succeeded: (delivery) => this.#succeeded(delivery),
      recheck: ({ pod }) => this.#update(pod.facts),
    };
  }

  /** Takes what the watch reports. */
  take(event: PodEvent): void {
    switch (event.kind) {
      case 'pod':
        this.#unlisted.delete(event.facts.uid);
        this.#warnings.update(event.facts);
        return this.#update(event.facts);
      case 'gone':
        return this.#gone(event.uid);
      case 'sync-started':
        this.#unlisted = new Set([
          ...this.#pods.keys(),
          ...this.#parts.secretIds.borrowers,
          ...this.#warnings.uids,
        ]);
        return;
      case 'sync-finished':
        for (const uid of this.#unlisted) this.#gone(uid);
        return this.#unlisted.clear();
      case 'pending-listed':
        return;
    }
  }

  /** Starts, continues or ends the pod's delivery, by what the pod looks like now. */
  #update(seen: PodFacts): void {
    const { reports, secretIds } = this.#parts;
    this.stepDownIfExpired();
    const delivery = this.#pods.get(seen.uid)?.delivery;
    const facts = delivery?.withAnswer(seen, this.#isLeading()) ?? seen;
    if (delivery !== undefined) {
      delivery.pod.facts = facts;
      // Exit code 0 is what proves a delivery. A sidecar that has started counts as such an exit.
      const exitCode = exitCodeOf(delivery.target.start, facts);
      if (exitCode === 0) this.#succeeded(delivery);
      else if (exitCode !== undefined) reports.notFinished(delivery, exitCode);
    }
    secretIds.update(facts, delivery?.usesKnownToken ?? false);
    const eligibility = checkEligibility(facts, this.#options);
    const isReported = delivery?.step.kind === 'given-up';
    if (eligibility.kind === 'not-needed') {
      const known = this.#pods.get(facts.uid);
      // With restartPolicy Never, the pod ends with the first failure of its init container.
      if (known && facts.phase === 'Failed') reports.initFailed({ ...known, facts }, isReported);
      return this.#drop(facts.uid);
    }
    const pod = this.#pods.get(facts.uid) ?? { facts, seenAt: this.#parts.clock.now() };
    this.#pods.set(facts.uid, pod);
    pod.facts = facts;
    if (eligibility.kind === 'eligible') this.#serve(pod, eligibility.pod);
    else this.#refuse(pod, eligibility);
    reports.initFailed(pod, isReported);
  }

  #serve(pod: KnownPod, target: EligiblePod): void {
    if (pod.delivery !== undefined && isSameTarget(pod.delivery.target, target)) {
      pod.delivery.target = target;
      pod.delivery.mustProbe ||= target.mayHaveCredential;
      return;
    }
    pod.delivery?.finish('cancelled');
    const delivery = new Delivery(pod, target, this.#parts.clock.now());
    pod.delivery = delivery;
    pod.ineligible = undefined;
    this.#running.add(delivery);
    // If `deliver` throws, that is a bug, and the unhandled rejection ends the process.
    void deliver(delivery, this.#parts).then(() => this.#running.delete(delivery));
  }

  #refuse(pod: KnownPod, ineligible: Ineligible): void {
    const before = pod.ineligible;
    pod.delivery?.finish('cancelled');
    pod.delivery = undefined;
    if (before?.reason === ineligible.reason && before.detail === ineligible.detail) return;
    pod.ineligible = ineligible;
    this.#parts.reports.ineligible(pod);
  }

  #succeeded(delivery: Delivery): void {
    delivery.finish('succeeded');
    this.#pods.delete(delivery.pod.facts.uid);
    this.#parts.reports.succeeded(delivery);
  }

  #gone(uid: string): void {
    this.#drop(uid);
    this.#warnings.forget(uid);
    this.#parts.mintLimit.forget(uid);
    this.#parts.secretIds.gone(uid);
  }

  #drop(uid: string): void {
    this.#pods.get(uid)?.delivery?.finish('cancelled');
    this.#pods.delete(uid);
  }

  /** Leads until the term is over or another one starts. Has no effect after `stop`. */
  lead(term: Term): void {
    const { clock, queue, reports } = this.#parts;
    if (this.#isStopping) return;
    if (this.#term !== undefined) this.#stepDown();
    if (term.signal.aborted || !term.isValid(clock.now())) return;
    this.#term = term;
    term.signal.addEventListener('abort', () => {
      if (this.#term === term) this.#stepDown();
    });
    reports.takeOver(this.#pods);
    this.#warnings.takeOver();
    // Pods that wait are tried at once, and their reasons are reported again.
    for (const delivery of this.#running) {
      delivery.reported.clear();
      if (delivery.step.kind === 'waiting' || this.#blockerOf(delivery)) delivery.interrupt();
    }
    queue.changed();
  }

  /**
   * Starts nothing more. Resolves when everything in flight has ended and its secret_ids are destroyed,
   * or aborts the rest after `withinMs`. Call it once, before giving up the leadership: afterwards, the end
   * of the term has no effect.
   */
  async stop(withinMs: number): Promise<void> {
    const { clock, queue } = this.#parts;
    const endsAt = clock.now() + withinMs;
    this.stepDownIfExpired();
    this.#isStopping = true;
    this.#stepDown(({ step }) => step.kind === 'connecting');
    this.#term = { isValid: (now) => now <= endsAt };
    // The interrupted deliveries need a moment to hand in their unsent tokens.
    await Promise.race([pause(clock, 0).then(() => queue.waitUntilIdle()), pause(clock, withinMs)]);
    for (const delivery of this.#running) delivery.finish('cancelled');
    this.#stopTimers();
  }

  #isLeading(): boolean {
    return !this.#isStopping && this.#term?.isValid(this.#parts.clock.now()) === true;
  }

  /** Interrupts all deliveries if the term has ended unnoticed, as it can while the process is paused (S44). */
  stepDownIfExpired(): void {
    if (this.#term?.isValid(this.#parts.clock.now()) === false) this.#stepDown();
  }

  /** Another controller may be leading: no mint or push starts, and tokens that were not sent are destroyed. */
  #stepDown(mayFinish?: (delivery: Delivery) => boolean): void {
    this.#term = undefined;
    for (const delivery of this.#running) if (!mayFinish?.(delivery)) delivery.interrupt();
  }

  /** Every pod that asks for a credential and has none. Empty unless leading: only the leader knows. */
  *waitingPods(): Generator<WaitingPod> {
    if (!this.#isLeading()) return;
    for (const { facts, seenAt, ineligible, delivery } of this.#pods.values()) {
      if (ineligible !== undefined) yield { ...ineligible, facts, sinceMs: seenAt };
      if (delivery === undefined) continue;
      const reason = this.#blockerOf(delivery)?.kind ?? delivery.waitsFor;
      const needsMint = delivery.step.kind === 'queued' || delivery.step.kind === 'minting';
      const ofVault = this.#parts.queue.mints.lastProblemFor(facts.namespace, delivery.target.role);
      const problem = (needsMint && ofVault) || delivery.problem;
      yield { kind: 'waiting', reason, problem, facts, sinceMs: delivery.seenAt };
    }
  }

  /** Why Vault does not mint for a pod that is queued for a mint. */
  #blockerOf({ step, unsent, pod, target }: Delivery): DelayReason | undefined {
    if (step.kind !== 'queued' || unsent !== undefined) return undefined;
    return this.#parts.queue.mints.problemFor(pod.facts.namespace, target.role);
  }

  /** How many entries of each kind there are, to detect leaks. */
  counts(): Record<string, number> {
    const { queue, secretIds, mintLimit } = this.#parts;
    const own = { pods: this.#pods.size, deliveries: this.#running.size };
    return {
      ...own,
      ...queue.counts(),
      loans: secretIds.borrowers.length,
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
