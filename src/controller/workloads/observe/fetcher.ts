import { waitAtMost } from '../../../shared/base/background.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { MAX_IDLE_CONNECTIONS } from '../../../shared/kube/api/kube-pool.ts';
import type { MayStop } from '../act/may-stop.ts';
import type { RolloutLimits } from '../decide/situation.ts';
import type { TermDeps } from '../deps.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { explainRefusedPatch } from '../report/refusals.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import type { TrackedWorkloads } from '../tracked-workloads.ts';
import type { WorkloadFacts } from './workload-facts.ts';
import { claimAnnotations, getWorkload, isGuarded } from './workloads-api.ts';

interface FetcherDeps extends TermDeps {
  readonly workloads: TrackedWorkloads;
  readonly mayStop: MayStop;
}

/** The client keeps this many connections open. Each further request at once would cost a TLS handshake. */
const FETCHES_AT_ONCE = MAX_IDLE_CONNECTIONS;
const MAX_BATCH_MS = 1_000;

/** Brings the leader's copies of workloads up to date. It doesn't watch them. */
export class Fetcher {
  readonly #deps: FetcherDeps;

  constructor(deps: FetcherDeps) {
    this.#deps = deps;
  }

  /** A slow request goes on by itself, and what is left undone is due again in the next tick. */
  async fetchDue(signal: AbortSignal): Promise<void> {
    const { clock, workloads, settings } = this.#deps;
    const due = workloads.nextToFetch(clock.now(), settings.rollouts.intervalMs);
    const endsAt = clock.now() + MAX_BATCH_MS;
    const queue = due.values();
    const work = async () => {
      for (const workload of queue) if (clock.now() < endsAt) await this.fetch(workload, signal);
    };
    const workers = due.slice(0, FETCHES_AT_ONCE).map(work);
    await waitAtMost(clock, MAX_BATCH_MS, Promise.all(workers), signal);
  }

  /** Returns whether the request succeeded. */
  async fetch(workload: TrackedWorkload, signal: AbortSignal): Promise<boolean> {
    const { kube, clock } = this.#deps;
    const { owner } = workload.known;
    const sentAt = clock.now();
    workload.beginFetch(sentAt);
    try {
      const facts = await getWorkload(kube, owner, signal);
      const limits = await this.#readLimits(workload.known, facts, signal);
      workload.setFacts(facts, limits, clock.wallClock());
      await this.#claimAnnotations(workload, signal);
      workload.endFetch();
      return true;
    } catch (error) {
      const failure = asKubeError(error);
      // A temporary error is retried without a log line, because the pod watch already reports API server outages.
      workload.endFetch(failure.retryable ? sentAt : undefined);
      if (failure.retryable) return false;
      if (failure.kind === 'notFound') workload.setMissing(clock.wallClock());
      else workload.setRefused(explainRefusedPatch(failure, owner));
      return false;
    }
  }

  /** The limits are kept up to date from the turn of a rollout that stops pods first, until it starts. */
  async #readLimits(
    { pods, status, limits }: KnownWorkload,
    facts: WorkloadFacts,
    signal: AbortSignal,
  ): Promise<RolloutLimits | undefined> {
    const pod = pods.at(-1);
    const isPending = status.progress.state === 'due' || (limits && status.changes.length > 0);
    if (!pod || !isPending || facts.maxUnavailable === 0) return undefined;
    return await this.#deps.mayStop.readForRollout({ pod, pods, facts }, signal);
  }

  /** Makes the result of `kubectl rollout undo` or `restart` outlast Flux's next sync. */
  async #claimAnnotations(workload: TrackedWorkload, signal: AbortSignal): Promise<void> {
    const { kube, clock } = this.#deps;
    const { owner, facts, blocker, limits } = workload.known;
    if (facts?.syncedBy !== 'Flux' || !facts.annotationsToClaim || blocker) return;
    try {
      if (!(await isGuarded(kube, owner, signal)) || !this.#deps.term.isValid(clock.now())) return;
      const claimed = await claimAnnotations(kube, owner, facts, signal);
      workload.setFacts(claimed, limits, clock.wallClock());
    } catch (error) {
      // A refusal would also meet the next rollout, which reports it.
      const { kind, retryable } = asKubeError(error);
      if (retryable || kind === 'conflict') workload.refetch();
    }
  }
}
