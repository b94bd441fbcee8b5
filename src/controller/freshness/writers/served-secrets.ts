/**
 * Reports a writer's problems in the other namespaces that it serves, whose teams can't see the writer's pod. Nothing
 * is stored or reported about a Secret until the API server has confirmed that the writer may patch it.
 *
 * A Secret in the writer's own namespace is reported only if the summary on the pod omits its cause.
 */
import { bounded } from '../../../shared/base/bounded.ts';
import type { Timing } from '../../../shared/base/clock.ts';
import { roundRobin } from '../../../shared/base/round-robin.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { EventReporterDeps } from '../../../shared/kube/events/events-api.ts';
import type { PodScope } from '../../../shared/kube/follow-pods.ts';
import {
  MAX_DENIED_NAMESPACES,
  mayPatchSecret,
  REVIEW_RBAC_RULE,
  type Writer,
} from '../../../shared/kube/writer-access.ts';
import { hasLostNamespace } from '../../../shared/wire/entry-problem.ts';
import type { Expiry } from '../../../shared/wire/expiry.ts';
import { type ProblemsBySecret, shortenedIn } from '../../../shared/wire/failing-secrets.ts';
import { REPORTED_BY_PODS } from '../../../shared/wire/problems/reported-by-pods.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import { namespaceOf } from '../../../shared/wire/secret-changes.ts';
import { rankOf, type SecretProblem } from '../../../shared/wire/secret-problem.ts';
import type { PodWithSidecar } from '../../pods/running-pod.ts';
import { explainForTeam, type SecretReporter, secretReporter, subjectOf } from './report.ts';

export interface ServedSecretsDeps extends EventReporterDeps, Timing {
  readonly kube: Pick<KubeClient, 'json'>;
  readonly scope: Pick<PodScope, 'includes'>;
}

type Reporter = PodWithSidecar & Writer;

/** A failing Secret that is reported in its own namespace. */
export interface ServedSecret {
  /** `NAMESPACE/NAME` */
  readonly secret: string;
  readonly reporter: Reporter;
  readonly problems: readonly RunningProblem[];
  /** In milliseconds, monotonic. */
  readonly verifiedAt: number;
}

/** How many of a namespace's Secrets are reported for one reason. An outage affects all of them in the same way, so it gets one Event. */
const MAX_FOR_REASON = 10;
/** For all reasons and writers together. Only someone who may patch the namespace's Secrets can use this up. */
const MAX_IN_NAMESPACE = 50;
const VERIFY_AGAIN_MS = 10 * 60_000;
/** A Secret is forgotten this long after its last review, which happens if its writer is gone or silent. */
const FORGET_MS = 15 * 60_000;
/** A pod can have itself polled every second. This is a little less than the usual time between two polls. */
const PAUSE_AFTER_DENIAL_MS = 25_000;

export class ServedSecrets {
  readonly events: SecretReporter;
  readonly #deps: ServedSecretsDeps;
  readonly #signal: AbortSignal;
  /** By namespace, and then by `NAMESPACE/NAME`. They outlive the writer's pod, because its successor may fix them. */
  readonly #secrets = new Map<string, Map<string, ServedSecret>>();
  /** The running pods that have reported, by UID. */
  readonly #reporters = new Map<string, { mayReviewAt: number }>();
  #hasWarned = false;

  /** @param signal aborts at the end of the term */
  constructor(deps: ServedSecretsDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
    this.events = secretReporter(deps);
  }

  /** The Secrets that a running pod reports in other namespaces. In its own, metrics and the status count the pod. */
  current(): ServedSecret[] {
    return this.#all().filter(
      ({ reporter, secret }) =>
        this.#reporters.has(reporter.uid) && namespaceOf(secret) !== reporter.namespace,
    );
  }

  forgetPod(uid: string): void {
    this.#reporters.delete(uid);
  }

  forgetUnverified(): void {
    const now = this.#deps.clock.now();
    for (const { secret, verifiedAt } of this.#all())
      if (now >= verifiedAt + FORGET_MS) this.#remove(secret);
  }

  /** Takes a writer's answer. Whatever an error or a limit leaves undone, a later answer brings again. */
  async take(
    reporter: Reporter,
    { failing, secrets, problems: summary = [] }: Expiry,
  ): Promise<void> {
    if (failing === undefined) return;
    const { clock } = this.#deps;
    const state = this.#reporters.get(reporter.uid) ?? { mayReviewAt: -Infinity };
    this.#reporters.set(reporter.uid, state);
    const selected = this.#select(reporter, failing.problems, summary);
    const keep = (secret: string, verifiedAt: number) => {
      const problems = explainForTeam(
        reporter,
        secret,
        bounded(failing.problems.get(secret) ?? []),
        selected.get(secret) ?? 0,
      );
      this.#set({ secret, reporter, problems, verifiedAt });
    };

    const isShortened = shortenedIn(failing);
    const due = [...selected.keys()].filter((secret) => this.#get(secret) === undefined);
    for (const known of this.#all().filter((one) => this.#mayUpdate(reporter, one))) {
      const { secret, verifiedAt } = known;
      const problems = failing.problems.get(secret);
      const isSameWriter = isSameAccount(known.reporter, reporter);
      if (isForTeam(problems ?? [])) {
        if (isSameWriter && clock.now() < verifiedAt + VERIFY_AGAIN_MS) keep(secret, verifiedAt);
        else due.push(secret);
      } else if (isSameWriter) this.#settle(known, problems, isShortened, secrets);
    }

    if (clock.now() < state.mayReviewAt) return;
    state.mayReviewAt = Infinity;
    const isAllAllowed = await this.#review(reporter, due, (secret) => keep(secret, clock.now()));
    state.mayReviewAt = clock.now() + (isAllAllowed ? 0 : PAUSE_AFTER_DENIAL_MS);
  }

  /** Decides about a Secret for which its writer no longer lists anything to tell the team. */
  #settle(
    served: ServedSecret,
    problems: readonly SecretProblem[] | undefined,
    isShortened: (namespace: string) => boolean,
    written: Expiry['secrets'],
  ): void {
    const { secret } = served;
    if (problems?.some(hasLostNamespace)) return this.#remove(secret);
    if (problems !== undefined || isShortened(namespaceOf(secret))) return;
    if (written?.has(secret)) return this.#remove(secret, 'recovered');
    // Its entry was removed, or a restarted writer has not got to it yet. The alert ends, but a recovery may follow.
    this.#secrets.get(namespaceOf(secret))?.set(secret, { ...served, problems: [] });
  }

  /** Returns the Secrets to report, each with the number of others that are left out in its namespace for its reason. */
  #select(
    reporter: Reporter,
    problems: ProblemsBySecret,
    summary: readonly SecretProblem[],
  ): Map<string, number> {
    const isSummarized = ({ entry }: SecretProblem) =>
      entry?.cause === undefined || summary.some((one) => one.entry?.cause === entry.cause);
    const served = [...problems].flatMap(([secret, own]) => {
      const worst = isForTeam(own) ? own[0] : undefined;
      const namespace = namespaceOf(secret);
      const isShownOnPod = namespace === reporter.namespace && own.every(isSummarized);
      const isServed = !isShownOnPod && this.#deps.scope.includes(namespace);
      return isServed && worst
        ? { secret, namespace, reason: worst.reason, rank: rankOf(worst) }
        : [];
    });
    const selected = new Map<string, number>();
    for (const group of Map.groupBy(served, (one) => `${one.namespace} ${one.rank}`).values()) {
      const shown = group.filter(
        ({ reason }, index) => index < (REPORTED_BY_PODS[reason].isOutage ? 1 : MAX_FOR_REASON),
      );
      for (const { secret } of shown) selected.set(secret, group.length - shown.length);
    }
    return selected;
  }

  /** Returns false if a review was denied or has failed. */
  async #review(
    reporter: Reporter,
    secrets: readonly string[],
    onAllowed: (secret: string) => void,
  ): Promise<boolean> {
    const { kube, random } = this.#deps;
    // In a fixed order, the same denials would hide the same Secrets each time.
    const start = Math.floor(random() * secrets.length);
    const rotated = [...secrets.slice(start), ...secrets.slice(0, start)];
    const denied = new Set<string>();
    for (const secret of roundRobin(rotated, namespaceOf)) {
      if (this.#signal.aborted || denied.size >= MAX_DENIED_NAMESPACES) return false;
      if (denied.has(namespaceOf(secret)) || !this.#hasRoomFor(secret)) continue;
      const review = await mayPatchSecret(kube, reporter, secret).catch(asKubeError);
      if (isKubeError(review) && review.retryable) return false;
      if (isKubeError(review)) this.#warnOnce(review);
      if (review === true) onAllowed(secret);
      else denied.add(namespaceOf(secret));
    }
    return denied.size === 0;
  }

  #warnOnce(error: KubeError): void {
    if (this.#hasWarned || error.kind !== 'forbidden') return;
    this.#hasWarned = true;
    this.#deps.logger.warn(
      { error, remedy: `grant the controllers the RBAC rule ${REVIEW_RBAC_RULE}` },
      "cannot verify a writer, so the problems of its Secrets are reported only on the writer's pod",
    );
  }

  /** During an upgrade, the old and the new pod can disagree. The Events follow one of them, instead of alternating. */
  #mayUpdate({ uid }: Reporter, { reporter, problems }: ServedSecret): boolean {
    return reporter.uid === uid || !this.#reporters.has(reporter.uid) || problems.length === 0;
  }

  #hasRoomFor(secret: string): boolean {
    const neighbors = this.#secrets.get(namespaceOf(secret));
    return neighbors === undefined || neighbors.has(secret) || neighbors.size < MAX_IN_NAMESPACE;
  }

  #all(): ServedSecret[] {
    return [...this.#secrets.values()].flatMap((secrets) => [...secrets.values()]);
  }

  #get(secret: string): ServedSecret | undefined {
    return this.#secrets.get(namespaceOf(secret))?.get(secret);
  }

  #set(served: ServedSecret): void {
    const { secret, problems } = served;
    // Other writers may have filled the namespace during the review.
    if (!this.#hasRoomFor(secret)) return;
    const neighbors = this.#secrets.get(namespaceOf(secret)) ?? new Map<string, ServedSecret>();
    this.#secrets.set(namespaceOf(secret), neighbors.set(secret, served));
    // The writer puts a VaultSecret's Events on the object.
    const withEvents = problems.filter(({ entry }) => !entry?.isObject);
    this.events.update(subjectOf(secret), withEvents, this.#deps.clock.now());
  }

  #remove(secret: string, outcome?: 'recovered'): void {
    const subject = subjectOf(secret);
    const neighbors = this.#secrets.get(subject.namespace);
    neighbors?.delete(secret);
    if (neighbors?.size === 0) this.#secrets.delete(subject.namespace);
    if (outcome === 'recovered') this.events.update(subject, [], this.#deps.clock.now());
    else this.events.forget(subject.uid);
  }
}

/** The review for a deleted namespace would be denied, and count against the writer. */
function isForTeam(problems: readonly SecretProblem[]): boolean {
  return problems.length > 0 && !problems.some(hasLostNamespace);
}

function isSameAccount(a: Writer, b: Writer): boolean {
  return a.namespace === b.namespace && a.serviceAccount === b.serviceAccount;
}
