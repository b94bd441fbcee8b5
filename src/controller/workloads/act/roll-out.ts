import type { Term } from '../../../shared/base/term.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { lookupSelf } from '../../../shared/vault/token.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { shareOf } from '../decide/budget-share.ts';
import type { Progress } from '../decide/workload-status.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { Fetcher } from '../observe/fetcher.ts';
import { namedPathsOf } from '../observe/vault-view.ts';
import type { PollerDeps, VersionPoller } from '../observe/version-poller.ts';
import { isGuarded, type Kube, patchVersionsAnnotation } from '../observe/workloads-api.ts';
import { explainRefusedPatch } from '../report/refusals.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { type Change, formatVersionsAnnotation, isRotation } from '../versions-annotation.ts';
import type { BudgetAccount } from './budget-account.ts';
import type { ConfirmPods } from './known-pods.ts';
import { otherAddressOf, type Policy } from './limits.ts';

interface StarterDeps extends Pick<PollerDeps, 'vault' | 'clock' | 'intervalMs'> {
  readonly kube: Kube;
  readonly policy: Policy;
  readonly confirmPods: ConfirmPods;
  readonly account: BudgetAccount;
  readonly term: Term;
  readonly poller: VersionPoller;
  readonly fetcher: Fetcher;
  /** Brings the workload's status up to date. */
  readonly evaluate: (workload: TrackedWorkload) => void;
  readonly onStarted: (workload: KnownWorkload, changes: readonly Change[]) => void;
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

  constructor(deps: StarterDeps) {
    this.#deps = deps;
  }

  /**
   * New pods read the latest versions, and need Vault to start. So the leader first makes sure that Vault answers, that
   * the versions which have earned these turns are still the latest, and that those which paths name still exist.
   */
  async startAll(due: readonly TrackedWorkload[], signal: AbortSignal): Promise<void> {
    if (due.length === 0) return;
    const pathsOf = ({ known: { status, pods } }: TrackedWorkload) => [
      ...status.changes.flatMap(({ metadataPath }) => metadataPath ?? []),
      ...namedPathsOf(pods),
    ];
    const paths = [...new Set(due.flatMap(pathsOf))];
    const rechecks = await Promise.all(
      paths.map((path) => this.#deps.poller.recheck(path, signal)),
    );
    const failure = rechecks.includes('read') ? undefined : await this.#lookUpToken(signal);
    const unread = paths.filter((_, index) => rechecks[index] === 'failed');
    const start = async (workload: TrackedWorkload) => {
      const path = pathsOf(workload).find((one) => unread.includes(one));
      const isOutage =
        failure?.retryable || (failure?.kind === 'denied' && workload.known.pods.some(needsPush));
      const error = isOutage ? failure.detail : path && `no current answer for ${path}`;
      if (error === undefined) await this.#start(workload, signal);
      else this.#awaitVault(workload, error);
    };
    await Promise.all(due.map(start));
  }

  async #lookUpToken(signal: AbortSignal): Promise<VaultError | undefined> {
    const answer = await lookupSelf(this.#deps.vault, undefined, { signal }).catch(vaultFailure);
    return isVaultError(answer) ? answer : undefined;
  }

  async #start(workload: TrackedWorkload, signal: AbortSignal): Promise<void> {
    const { kube, clock, intervalMs, term, fetcher, account, onStarted } = this.#deps;
    const { known } = workload;
    const { owner, status: paced } = known;

    // The workload may have changed since it was last fetched, so check that the rollout is still needed.
    if (!(await fetcher.fetch(workload, signal)) || known.facts === undefined) return;
    const unread = await this.#recheckLeases(known, signal);
    if (unread !== undefined) return this.#awaitVault(workload, `no current answer for ${unread}`);
    this.#deps.evaluate(workload);
    const { progress, changes, isReady } = known.status;
    if (progress.state !== 'due') return;
    // A newer change needs a turn of its own.
    if (!changes.every(({ id }) => paced.changes.some((one) => one.id === id))) return;
    const otherAddress = await this.#findOtherAddress(known);
    if (otherAddress) return this.#backOff(workload, otherAddress, intervalMs);

    try {
      // A workload is patched only if an admission policy restricts what the controllers can change in it.
      if (!(await isGuarded(kube, owner, signal))) {
        return this.#backOff(workload, { state: 'outdated', reason: 'unguarded' }, intervalMs);
      }
      if (await this.#wouldStopUnconfirmedPod(known, signal))
        return this.#backOff(workload, { state: 'waiting', reason: 'stale-watch' }, RETRY_MS);
      if (!(term.isValid(clock.now()) && this.#isBudgetStillFree(workload))) return;
      const versionsAnnotation = formatVersionsAnnotation(changes, isReady);
      const desired = { resourceVersion: known.facts.resourceVersion, versionsAnnotation };
      const patched = await account.holding(shareOf(known), () =>
        patchVersionsAnnotation(kube, owner, desired, signal),
      );
      workload.setPatched(patched, changes, clock.wallClock());
    } catch (error) {
      const failure = asKubeError(error);
      const { kind, reason } = failure;
      // The next tick fetches the workload again. That also shows whether a patch that got no response was applied.
      if (kind === 'conflict' || kind === 'unreachable' || reason === 'outage') return;
      const refusal = explainRefusedPatch(failure, owner);
      return this.#backOff(workload, { state: 'outdated', reason: 'refused', refusal }, intervalMs);
    }

    this.#backOffAfterPatch(workload);
    onStarted(known, changes);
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
      if ((await this.#deps.poller.recheck(path, signal)) === 'failed') return path;
    return undefined;
  }

  /** This also holds a rollout that would stop no pod first, because its stuck pod would cast suspicion on a good value. */
  async #findOtherAddress({ pods, facts, backoff }: KnownWorkload): Promise<Progress | false> {
    const pod = pods.at(-1);
    const address = pod && (await otherAddressOf(this.#deps.policy, pod, facts).catch(asKubeError));
    if (!isKubeError(address))
      return !!address && { state: 'outdated', reason: 'other-address', address };
    // A rotation must not depend on the storage or the webhooks of Events, so the last answer stands.
    const last = backoff?.progress;
    return last?.state === 'outdated' && last.reason === 'other-address' && last;
  }

  async #wouldStopUnconfirmedPod(
    { owner: { namespace }, facts, pods }: KnownWorkload,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (!facts?.maxUnavailable) return false;
    return !(await this.#deps.confirmPods({ namespace, selector: facts.selector, pods }, signal));
  }

  /** Another rollout, or a deletion, may have taken a budget since the rules last ran. */
  #isBudgetStillFree(workload: TrackedWorkload): boolean {
    const { known } = workload;
    if (!known.limits?.budgets?.length) return true;
    this.#deps.evaluate(workload);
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
    this.#deps.evaluate(workload);
  }
}

/** Whether the pod's replacement depends on the controllers' token. A pod with `vault-role` logs in by itself. */
function needsPush({ held, hasOnlyRealSecrets }: RolloutPod): boolean {
  return held !== undefined && held.ownVaultUrl === undefined && !hasOnlyRealSecrets;
}
