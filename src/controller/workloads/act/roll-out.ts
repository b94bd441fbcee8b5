import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { type VaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { lookupSelf } from '../../../shared/vault/token.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { shareOf } from '../decide/budget-share.ts';
import type { Progress, WorkloadStatus } from '../decide/workload-status.ts';
import type { TermDeps } from '../deps.ts';
import type { Evaluator } from '../evaluator.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { Fetcher } from '../observe/fetcher.ts';
import type { Observer } from '../observe/observer.ts';
import { namedPathsOf } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import { isGuarded, patchVersionsAnnotation } from '../observe/workloads-api.ts';
import type { EventReporter } from '../report/event-reporter.ts';
import { explainRefusedPatch } from '../report/refusals.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { formatVersionsAnnotation, isRotation } from '../versions-annotation.ts';
import type { MayStop } from './may-stop.ts';

interface StarterDeps extends TermDeps {
  readonly observer: Observer;
  readonly fetcher: Fetcher;
  readonly evaluator: Evaluator;
  readonly mayStop: MayStop;
  readonly events: EventReporter;
}

/**
 * How long to wait before setting the annotation `vault-versions` again after something has removed it. Without this
 * delay, a deployment tool that removes it at each sync would keep the workload rolling.
 */
const RETRY_AFTER_UNDO_MS = 600_000;
/** The delay after Vault has been unavailable, or the watch of pods has been behind. */
const RETRY_MS = 5_000;

/** Starts the rollouts whose turn has come, after a last look at Vault, the workload, its pods and the admission policies. */
export class Starter {
  readonly #deps: StarterDeps;
  /** The rollouts that start together share their requests to Vault. */
  readonly #rechecks = new Map<string, ReturnType<Observer['poller']['recheck']>>();
  #tokenLookup: Promise<VaultError | undefined> | undefined;

  constructor(deps: StarterDeps) {
    this.#deps = deps;
  }

  async start(workload: TrackedWorkload, signal: AbortSignal): Promise<void> {
    workload.isStarting = true;
    const error = await this.#checkVault(workload.known, signal);
    if (error === undefined) await this.#start(workload, signal);
    else this.#awaitVault(workload, error);
    workload.isStarting = false;
  }

  /**
   * New pods read the latest versions, and need Vault to start. So the leader first makes sure that Vault answers, that
   * the versions which have earned this turn are still the latest, and that those which paths name still exist.
   */
  async #checkVault(
    { status, pods }: KnownWorkload,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const changed = status.changes.flatMap(({ metadataPath }) => metadataPath ?? []);
    const paths = [...changed, ...namedPathsOf(pods)];
    const rechecks = await Promise.all(paths.map((path) => this.#recheck(path, signal)));
    const failure = rechecks.includes('read') ? undefined : await this.#lookUpToken(signal);
    if (failure?.retryable || (failure?.kind === 'denied' && pods.some(needsPush)))
      return failure.detail;
    const unread = paths[rechecks.indexOf('failed')];
    return unread && `no current answer for ${unread}`;
  }

  #recheck(path: string, signal: AbortSignal): Promise<'skipped' | 'read' | 'failed'> {
    const { poller } = this.#deps.observer;
    return this.#rechecks.getOrInsertComputed(path, () =>
      poller.recheck(path, signal).finally(() => this.#rechecks.delete(path)),
    );
  }

  async #lookUpToken(signal: AbortSignal): Promise<VaultError | undefined> {
    this.#tokenLookup ??= lookupSelf(this.#deps.vault, undefined, { signal }).then(
      () => undefined,
      vaultFailure,
    );
    const failure = await this.#tokenLookup;
    this.#tokenLookup = undefined;
    return failure;
  }

  async #start(workload: TrackedWorkload, signal: AbortSignal): Promise<void> {
    const { kube, settings, fetcher, evaluator } = this.#deps;
    const { intervalMs } = settings.rollouts;
    const { known } = workload;
    const { owner, status: paced } = known;

    // The workload may have changed since it was last fetched, so check that the rollout is still needed.
    if (!(await fetcher.fetch(workload, signal)) || known.facts === undefined) return;
    const unread = await this.#recheckLeases(known, signal);
    if (unread !== undefined) return this.#awaitVault(workload, `no current answer for ${unread}`);
    evaluator.update(workload);
    const { status } = known;
    const { progress, changes } = status;
    if (progress.state !== 'due') return;
    // A newer change needs a turn of its own.
    if (!changes.every(({ id }) => paced.changes.some((one) => one.id === id))) return;
    const otherAddress = await this.#findOtherAddress(known, signal);
    if (otherAddress) return this.#backOff(workload, otherAddress, intervalMs);

    try {
      // A workload is patched only if an admission policy restricts what the controllers can change in it.
      if (!(await isGuarded(kube, owner, signal))) {
        return this.#backOff(workload, { state: 'outdated', reason: 'unguarded' }, intervalMs);
      }
      if (await this.#wouldStopUnconfirmedPod(known, signal))
        return this.#backOff(workload, { state: 'waiting', reason: 'stale-watch' }, RETRY_MS);
      if (this.#isBudgetStillFree(workload))
        await this.#patch(workload, status, known.facts, signal);
    } catch (error) {
      const failure = asKubeError(error);
      const { kind, reason } = failure;
      // The API server has just returned the workload, so a second timeout is no outage, and would only repeat.
      const isFirstTimeout = kind === 'unreachable' && !workload.hasTimedOut;
      workload.hasTimedOut = kind === 'unreachable';
      // The next fetch also shows whether a patch that got no response was applied.
      if (workload.hasTimedOut) workload.refetch();
      if (kind === 'conflict' || isFirstTimeout || reason === 'outage') return;
      const refusal = explainRefusedPatch(failure, owner);
      return this.#backOff(workload, { state: 'outdated', reason: 'refused', refusal }, intervalMs);
    }
  }

  /** @throws KubeError; the signal's reason */
  async #patch(
    workload: TrackedWorkload,
    { changes, isReady }: WorkloadStatus,
    { resourceVersion }: WorkloadFacts,
    signal: AbortSignal,
  ): Promise<void> {
    const { kube, clock, metrics, mayStop, evaluator, events } = this.#deps;
    const { known } = workload;
    const desired = {
      resourceVersion,
      versionsAnnotation: formatVersionsAnnotation(changes, isReady),
    };
    const patch = async () => {
      const patched = await patchVersionsAnnotation(kube, known.owner, desired, signal);
      workload.setPatched(patched, changes, clock.wallClock());
    };
    if (!(await mayStop.stop(shareOf(known), patch))) return;
    workload.hasTimedOut = false;
    this.#backOffAfterPatch(workload);
    evaluator.noteStart(known, changes);
    events.rolloutStarted(known, changes);
    metrics.rollouts.started.inc({ cause: changes[0]?.kind ?? 'version' });
  }

  /**
   * A restore of Vault changes versions and loses leases at once. So before a new value stops a pod, the pod's leases must
   * have been listed after that value was seen. Returns a path for which that has failed.
   */
  async #recheckLeases(
    { facts, status, pods }: KnownWorkload,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (facts?.maxUnavailable === 0 || status.changes.every(isRotation)) return undefined;
    const leases = pods.flatMap(({ grantedLeases }) => grantedLeases);
    for (const path of new Set(leases.map(({ listPath }) => listPath)))
      if ((await this.#deps.observer.poller.recheck(path, signal)) === 'failed') return path;
    return undefined;
  }

  /** This also holds a rollout that would stop no pod first, because its stuck pod would cast suspicion on a good value. */
  async #findOtherAddress(
    { pods, facts, backoff }: KnownWorkload,
    signal: AbortSignal,
  ): Promise<Progress | false> {
    const pod = pods.at(-1);
    const address =
      pod &&
      (await this.#deps.mayStop
        .read('otherAddress', { pod, pods, facts }, signal)
        .catch(asKubeError));
    if (!isKubeError(address))
      return !!address && { state: 'outdated', reason: 'other-address', address };
    // A rotation must not depend on the storage or the webhooks of Events, so the last answer stands.
    const last = backoff?.progress;
    return last?.state === 'outdated' && last.reason === 'other-address' && last;
  }

  async #wouldStopUnconfirmedPod(
    { facts, pods }: KnownWorkload,
    signal: AbortSignal,
  ): Promise<boolean> {
    const pod = pods.at(-1);
    if (!facts?.maxUnavailable || pod === undefined) return false;
    return !(await this.#deps.mayStop.read('arePodsConfirmed', { pod, pods, facts }, signal));
  }

  /** Another rollout, or a deletion, may have taken a budget since the rules last ran. */
  #isBudgetStillFree(workload: TrackedWorkload): boolean {
    const { known } = workload;
    if (!known.limits?.budgets?.length) return true;
    this.#deps.evaluator.update(workload);
    return known.status.progress.state === 'due';
  }

  #awaitVault(workload: TrackedWorkload, error: string): void {
    this.#backOff(workload, { state: 'waiting', reason: 'vault-away', error }, RETRY_MS);
  }

  /**
   * This backoff takes effect only if another rollout becomes due. If that rollout is for the same changes, something
   * must have removed the annotation. An operator that owns the workload would do so every time.
   */
  #backOffAfterPatch(workload: TrackedWorkload): void {
    const { facts, status } = workload.known;
    const throttledMs = workload.countRollout(this.#deps.clock.now());
    if (throttledMs > 0) {
      this.#backOff(workload, { state: 'outdated', reason: 'too-often' }, throttledMs);
    } else if (facts?.controlledBy !== undefined) {
      this.#backOff(
        workload,
        { state: 'outdated', reason: 'owned', owner: facts.controlledBy },
        Infinity,
      );
    } else {
      const hasRealSecret = status.changes.some(({ kind }) => kind === 'secret');
      const reason = hasRealSecret ? 'secret-undone' : 'undone';
      this.#backOff(workload, { state: 'outdated', reason }, RETRY_AFTER_UNDO_MS);
    }
  }

  #backOff(workload: TrackedWorkload, progress: Progress, delayMs: number): void {
    workload.backOff(progress, this.#deps.clock.wallClock() + delayMs);
    this.#deps.evaluator.update(workload);
  }
}

/** Whether the pod's replacement depends on the controllers' token. A pod with `vault-role` logs in by itself. */
function needsPush({ held, hasOnlyRealSecrets }: RolloutPod): boolean {
  return held !== undefined && held.ownVaultUrl === undefined && !hasOnlyRealSecrets;
}
