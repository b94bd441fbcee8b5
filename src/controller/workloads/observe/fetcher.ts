import type { Clock } from '../../../shared/base/clock.ts';
import type { Term } from '../../../shared/base/term.ts';
import { MAX_IDLE_CONNECTIONS } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, type FinalKubeError } from '../../../shared/kube/api/kube-error.ts';
import type { InitImages } from '../../pods/init-images.ts';
import type { Logins } from '../../pods/logins.ts';
import { budgetsOf, exceededQuotasOf, lacksPolicy, type Policy } from '../act/limits.ts';
import type { RolloutLimits } from '../decide/situation.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { explainRefusedPatch } from '../report/refusals.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import type { WorkloadFacts } from './workload-facts.ts';
import { claimAnnotations, getWorkload, isGuarded, type Kube } from './workloads-api.ts';

export interface FetcherDeps {
  readonly policy: Policy;
  readonly initImages: Pick<InitImages, 'findFailedPod'>;
  readonly logins: Pick<Logins, 'isRefused'>;
  readonly kube: Kube;
  readonly clock: Clock;
}

/** The client keeps this many connections open. Each further request at once would cost a TLS handshake. */
const FETCHES_AT_ONCE = MAX_IDLE_CONNECTIONS;
const MAX_BATCH_MS = 1_000;

/** Brings the leader's copies of workloads up to date. It doesn't watch them. */
export class Fetcher {
  readonly #deps: FetcherDeps;
  readonly #term: Term;

  constructor(deps: FetcherDeps, term: Term) {
    this.#deps = deps;
    this.#term = term;
  }

  /** What a slow API server leaves undone is due again in the next tick. */
  async fetchAll(due: readonly TrackedWorkload[], signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    const endsAt = clock.now() + MAX_BATCH_MS;
    const queue = due.values();
    const work = async () => {
      for (const workload of queue) if (clock.now() < endsAt) await this.fetch(workload, signal);
    };
    await Promise.all(due.slice(0, FETCHES_AT_ONCE).map(work));
  }

  /** Returns whether the request succeeded. */
  async fetch(workload: TrackedWorkload, signal: AbortSignal): Promise<boolean> {
    const { kube, clock } = this.#deps;
    const { owner } = workload.known;
    workload.beginFetch(clock.now());
    try {
      const facts = await getWorkload(kube, owner, signal);
      const limits = await this.#readLimits(workload.known, facts, signal);
      workload.setFacts(facts, limits, clock.wallClock());
      await this.#claimAnnotations(workload, signal);
      return true;
    } catch (error) {
      const failure = asKubeError(error);
      // A temporary error is retried without a log line, because the pod watch already reports API server outages.
      if (failure.retryable) workload.refetch();
      else if (failure.kind === 'notFound') workload.setMissing(clock.wallClock());
      else workload.setRefused(explainRefusedPatch(failure, owner));
      return false;
    }
  }

  /** The limits are kept up to date from the turn of a rollout that stops pods first, until it starts. */
  async #readLimits(
    { owner, pods, status, limits }: KnownWorkload,
    facts: WorkloadFacts,
    signal: AbortSignal,
  ): Promise<RolloutLimits | undefined> {
    const { kube, policy, initImages, logins } = this.#deps;
    const pod = pods.at(-1);
    const isPending = status.progress.state === 'due' || (limits && status.changes.length > 0);
    if (!pod || !isPending || facts.maxUnavailable === 0) return undefined;
    const denials: FinalKubeError[] = [];
    const noteDenial = (error: unknown): [] => {
      const failure = asKubeError(error);
      if (failure.retryable) throw failure;
      denials.push(failure);
      return [];
    };
    const found = {
      // The probe is an Event, and a rotation must not depend on the storage or the webhooks of Events.
      lacksPolicy: (await lacksPolicy(policy, pod, facts).catch(asKubeError)) === true,
      exceededQuotas: await exceededQuotasOf(kube, pod, signal).catch(noteDenial),
      budgets: await budgetsOf(kube, pod, signal).catch(noteDenial),
      podWithBadInitImage: initImages.findFailedPod(pod, facts),
      isLoginRefused: logins.isRefused(pod),
    };
    if (denials[0] === undefined) return found;
    // A denial holds only this rollout. A failed fetch would block the workload, and so unpin its pods' versions.
    const rules = denials.flatMap(({ missingRule }) => missingRule ?? []);
    if (rules.length > 0) return { denial: { state: 'outdated', reason: 'no-permission', rules } };
    const refusal = explainRefusedPatch(denials[0], owner);
    return { denial: { state: 'outdated', reason: 'refused', refusal } };
  }

  /** Makes the result of `kubectl rollout undo` or `restart` outlast Flux's next sync. */
  async #claimAnnotations(workload: TrackedWorkload, signal: AbortSignal): Promise<void> {
    const { kube, clock } = this.#deps;
    const { owner, facts, blocker, limits } = workload.known;
    if (facts?.syncedBy !== 'Flux' || !facts.annotationsToClaim || blocker) return;
    try {
      if (!(await isGuarded(kube, owner, signal)) || !this.#term.isValid(clock.now())) return;
      const claimed = await claimAnnotations(kube, owner, facts, signal);
      workload.setFacts(claimed, limits, clock.wallClock());
    } catch (error) {
      // A refusal would also meet the next rollout, which reports it.
      const { kind, retryable } = asKubeError(error);
      if (retryable || kind === 'conflict') workload.refetch();
    }
  }
}
