import { type Backoff, backoffDelay } from '../../../shared/base/backoff.ts';
import type { Timing } from '../../../shared/base/clock.ts';
import { FairQueue, type Ticket } from '../../../shared/base/fair-queue.ts';
import { TokenBucket } from '../../../shared/base/token-bucket.ts';
import { qualifiedName, type Role } from '../../../shared/wire/role.ts';
import type { CredentialSource, VaultFailure } from '../credential-source.ts';
import type { DeliveryReport, RoleProblem, VaultProblem } from '../reporters/delivery-report.ts';

export interface MintTicket extends Ticket {
  /** The queues group tickets by `role`, which is the `qualifiedName` of this role. */
  readonly appRole: Role;
  /** Called whenever a problem with Vault or with the role holds up this pod. */
  readonly onMintProblem: (problem: RoleProblem | VaultProblem) => void;
}

export interface QueueDeps extends Timing {
  readonly vault: CredentialSource;
  readonly report: (report: DeliveryReport) => void;
}

/**
 * An open circuit breaker. No mints start until the backoff has elapsed. Then a single mint, the trial, shows whether
 * the problem is gone.
 */
interface Pause<Problem> {
  readonly failures: number;
  readonly problem: Problem;
  /** The most recent problem of a paused role. Unlike `problem`, it is kept during a trial. */
  readonly lastProblem?: Problem;
  hasElapsed?: boolean;
  trial?: MintTicket;
}

const REFUSALS: Partial<Record<VaultFailure['kind'], RoleProblem['reason']>> = {
  denied: 'role-denied',
  missing: 'role-missing',
};

/** The key of the pause that applies to all namespaces. */
const ALL_NAMESPACES = undefined;
const VAULT_BACKOFF: Backoff = { baseMs: 500, capMs: 5_000 };
/** A refused request is cheap for Vault and doesn't prolong a quota's block, so the block's end is looked for often. */
const QUOTA_BACKOFF: Backoff = { baseMs: 500, capMs: 1_000 };
const ROLE_BACKOFF: Backoff = { baseMs: 1_000, capMs: 30_000 };
/** A namespace's pause is forgotten this long after it has elapsed, which resets its backoff. */
const FORGET_PAUSE_AFTER_MS = 60_000;
/**
 * Mints for roles that Vault has not accepted yet are rate-limited, because pods can name any number of made-up roles.
 */
const UNACCEPTED_PER_SECOND = 50;
const UNACCEPTED_BURST = 200;
/** A pod can pretend to have got its credential, for any role. */
const MAX_ROLES_SEEN_WORKING = 10_000;

/**
 * The queue of pods that wait for a mint, which is a request to Vault for a secret_id. It has circuit breakers at three
 * levels: for a role that Vault refuses, for a namespace whose requests fail, and for all of Vault. A role counts as
 * accepted once Vault has minted for it.
 */
export class MintQueue<Pod extends MintTicket> {
  readonly #deps: QueueDeps;
  readonly #onChange: () => void;
  /** A role's pods move from `#unaccepted` to `#accepted` when Vault has minted for the role. */
  readonly #unaccepted = new FairQueue<Pod>();
  readonly #accepted = new FairQueue<Pod>();
  /** Has an entry for each role that Vault has ever minted for. The value says whether Vault still does. */
  readonly #isAcceptedByRole = new Map<string, boolean>();
  /** The roles of the pods that have got a credential, also from another leader. */
  readonly #seenWorking = new Set<string>();
  readonly #rolePauses = new Map<string, Pause<RoleProblem | undefined>>();
  /** The roles that got a 403 whose cause is still being looked up. */
  readonly #pendingDenials = new Map<string, RoleProblem>();
  readonly #vaultPauses = new Map<string | typeof ALL_NAMESPACES, Pause<VaultProblem>>();
  /** The namespaces whose mints have failed since Vault last worked. */
  readonly #failingNamespaces = new Set<string>();
  readonly #unacceptedRate = new TokenBucket(UNACCEPTED_PER_SECOND, UNACCEPTED_BURST);
  #isRateExceeded = false;
  #isLookingUpSelf = false;

  /** @param onChange is called whenever `take` may be able to return a pod again */
  constructor(deps: QueueDeps, onChange: () => void) {
    this.#deps = deps;
    this.#onChange = onChange;
  }

  add(pod: Pod): void {
    (this.#isAcceptedByRole.get(pod.role) ? this.#accepted : this.#unaccepted).add(pod);
    const problem = this.problemFor(pod.namespace, pod.appRole);
    if (problem !== undefined) pod.onMintProblem(problem);
  }

  remove(pod: Pod): void {
    this.#accepted.remove(pod);
    this.#unaccepted.remove(pod);
    this.#forgetIfUnused(pod.role);
  }

  /**
   * Returns the next pod. The caller must then call `started` or `remove` for it. Roles that Vault has not accepted yet
   * go first, because one quick mint shows whether Vault has the role.
   */
  take(hasSlots: (namespace: string) => boolean): Pod | undefined {
    if (this.isPaused(ALL_NAMESPACES)) return undefined;
    const mayServe = (namespace: string) => !this.isPaused(namespace) && hasSlots(namespace);
    const first = this.#isRateExceeded ? undefined : this.#unaccepted.take(mayServe);
    return first ?? this.#accepted.take(mayServe);
  }

  /**
   * Records that a mint has started, as the trial of any pause that applies to it. The caller must later call
   * `succeeded` or `failed`.
   */
  started(trial: MintTicket): void {
    const { namespace, role } = trial;
    const pause = this.#vaultPauseFor(namespace);
    if (pause !== undefined) pause.trial = trial;
    if (this.#isAcceptedByRole.get(role)) return;
    // Until Vault accepts the role, only one of its mints is in flight at a time.
    this.#pauseRole(role).trial = trial;
    const now = this.#deps.clock.now();
    this.#unacceptedRate.take(now);
    const waitMs = this.#unacceptedRate.allowsAt(now) - now;
    if (waitMs <= 0) return;
    this.#isRateExceeded = true;
    this.#schedule(waitMs, () => {
      this.#isRateExceeded = false;
    });
  }

  succeeded({ namespace, role, appRole }: MintTicket): void {
    this.#resumeVault(namespace);
    this.#resumeVault(ALL_NAMESPACES);
    if (this.#isAcceptedByRole.get(role)) return;
    this.#isAcceptedByRole.set(role, true);
    this.#rolePauses.delete(role);
    this.#pendingDenials.delete(role);
    for (const pod of this.#unaccepted.drain(role)) this.#accepted.add(pod);
    this.#unaccepted.unpark(role);
    this.#deps.report({ kind: 'role-accepted', role: appRole });
  }

  /** A standby calls this too, so that as the next leader it doesn't take a rejected role for an app's typo. */
  podStarted(role: Role): void {
    if (this.#seenWorking.size < MAX_ROLES_SEEN_WORKING) this.#seenWorking.add(qualifiedName(role));
  }

  failed(mint: MintTicket, failure: VaultFailure): void {
    const { kind, detail, vaultCause: cause } = failure;
    const refusal = this.refusalIn(failure, mint.appRole);
    if (refusal === undefined) {
      return this.#vaultFailed(mint, { reason: 'vault-unavailable', cause, detail });
    }
    this.#resumeVault(mint.namespace);
    if (kind === 'denied') return void this.#diagnoseDenial(refusal);
    this.#resumeVault(ALL_NAMESPACES);
    this.#roleRefused(refusal);
  }

  /** Returns what a failed mint says about its role, or undefined if Vault itself has failed. */
  refusalIn(failure: VaultFailure, role: Role): RoleProblem | undefined {
    if (failure.retryable) return undefined;
    const reason = failure.roleProblem ?? REFUSALS[failure.kind] ?? 'role-rejected';
    const hasWorked = this.wasAccepted(role) || this.#seenWorking.has(qualifiedName(role));
    const hasMount = failure.reason === 'role-missing';
    return {
      reason,
      role,
      detail: failure.detail,
      ...(hasMount && { hasMount }),
      ...(hasWorked && { wasAccepted: true }),
    };
  }

  /** Whether the namespace has a pause of its own. Without a namespace, whether all requests to Vault are paused. */
  isPaused(namespace?: string): boolean {
    return blockingProblem(this.#vaultPauses.get(namespace)) !== undefined;
  }

  /** Returns the problem that currently blocks mints for this namespace and role, if there is one. */
  problemFor(namespace: string, role: Role): RoleProblem | VaultProblem | undefined {
    const pause = this.#vaultPauseFor(namespace);
    return blockingProblem(this.#rolePauses.get(qualifiedName(role))) ?? blockingProblem(pause);
  }

  /** Works like `problemFor`, but keeps returning the problem until a trial has succeeded. */
  lastProblemFor(namespace: string, role: Role): RoleProblem | VaultProblem | undefined {
    const pause = this.#vaultPauseFor(namespace);
    return this.#rolePauses.get(qualifiedName(role))?.lastProblem ?? pause?.problem;
  }

  #vaultPauseFor(namespace: string): Pause<VaultProblem> | undefined {
    return this.#vaultPauses.get(ALL_NAMESPACES) ?? this.#vaultPauses.get(namespace);
  }

  /** Whether Vault has ever minted for the role. */
  wasAccepted(role: Role): boolean {
    return this.#isAcceptedByRole.has(qualifiedName(role));
  }

  get pausedRoles(): number {
    return this.#rolePauses.size;
  }

  /**
   * A 403 means either that the controller may not use the role, or that its own token is invalid. One lookup of the
   * token decides that for all denied roles.
   */
  async #diagnoseDenial(denial: RoleProblem): Promise<void> {
    const denied = qualifiedName(denial.role);
    if (blockingProblem(this.#rolePauses.get(denied)) !== undefined) return;
    this.#pauseRole(denied);
    this.#pendingDenials.set(denied, denial);
    if (this.#isLookingUpSelf) return;
    this.#isLookingUpSelf = true;
    const problem = await this.#deps.vault.lookUpSelf();
    this.#isLookingUpSelf = false;
    if (problem === undefined) this.#resumeVault(ALL_NAMESPACES);
    else this.#pauseVault(ALL_NAMESPACES, problem);
    for (const [role, roleProblem] of this.#pendingDenials) {
      if (problem === undefined) this.#roleRefused(roleProblem);
      else this.#retryRole(role);
    }
    this.#pendingDenials.clear();
    this.#onChange();
  }

  #roleRefused(problem: RoleProblem): void {
    const role = qualifiedName(problem.role);
    if (blockingProblem(this.#rolePauses.get(role)) !== undefined) return;
    this.#pendingDenials.delete(role);
    const pause = this.#pauseRole(role, problem);
    const retryInMs = backoffDelay(ROLE_BACKOFF, pause.failures, this.#deps.random());
    this.#deps.report({ kind: 'role-problem', problem, retryInMs });
    for (const pod of this.#unaccepted.waitingFor(role)) pod.onMintProblem(problem);
    this.#schedule(retryInMs, () => {
      if (this.#rolePauses.get(role) === pause) this.#retryRole(role);
    });
  }

  /** Pauses the role's pods. Without a `problem`, they only wait for the result of a request that is in flight. */
  #pauseRole(role: string, problem?: RoleProblem): Pause<RoleProblem | undefined> {
    if (this.#isAcceptedByRole.has(role)) this.#isAcceptedByRole.set(role, false);
    this.#unaccepted.park(role);
    for (const pod of this.#accepted.drain(role)) this.#unaccepted.add(pod);
    const { failures = 0, lastProblem } = this.#rolePauses.get(role) ?? {};
    const pause = {
      failures: problem ? failures + 1 : failures,
      problem,
      lastProblem: problem ?? lastProblem,
    };
    this.#rolePauses.set(role, pause);
    return pause;
  }

  #retryRole(role: string): void {
    const pause = this.#rolePauses.get(role);
    if (pause !== undefined) pause.hasElapsed = true;
    this.#unaccepted.unpark(role);
    this.#forgetIfUnused(role);
  }

  #forgetIfUnused(role: string): void {
    const isUnused = this.#rolePauses.get(role)?.hasElapsed && !this.#unaccepted.has(role);
    if (isUnused) this.#rolePauses.delete(role);
  }

  /**
   * Vault can fail because of the request itself, for example if the pod's address is outside the role's CIDR blocks.
   * So the failures of one namespace pause only that namespace. If two namespaces fail in a row, all are paused.
   */
  #vaultFailed(mint: MintTicket, problem: VaultProblem): void {
    if (this.#rolePauses.get(mint.role)?.trial === mint) this.#retryRole(mint.role);
    this.#failingNamespaces.add(mint.namespace);
    const scope =
      this.#vaultPauses.has(ALL_NAMESPACES) || this.#failingNamespaces.size > 1
        ? ALL_NAMESPACES
        : mint.namespace;
    const pause = this.#vaultPauses.get(scope);
    // Mints that were in flight when a pause began do not extend it.
    if (pause === undefined || pause.trial === mint) this.#pauseVault(scope, problem);
  }

  #pauseVault(namespace: string | typeof ALL_NAMESPACES, problem: VaultProblem): void {
    const failures = (this.#vaultPauses.get(namespace)?.failures ?? 0) + 1;
    const pause: Pause<VaultProblem> = { failures, problem };
    if (namespace === ALL_NAMESPACES) this.#vaultPauses.clear();
    this.#vaultPauses.set(namespace, pause);
    const backoff = problem.cause === 'rate-quota' ? QUOTA_BACKOFF : VAULT_BACKOFF;
    const retryInMs = backoffDelay(backoff, failures, this.#deps.random());
    if (failures === 1) this.#deps.report({ kind: 'vault-paused', namespace, problem, retryInMs });
    for (const pod of [...this.#unaccepted, ...this.#accepted]) {
      if (namespace === ALL_NAMESPACES || pod.namespace === namespace) pod.onMintProblem(problem);
    }
    this.#schedule(retryInMs, () => {
      pause.hasElapsed = true;
    });
    if (namespace === ALL_NAMESPACES) return;
    this.#schedule(retryInMs + FORGET_PAUSE_AFTER_MS, () => {
      if (this.#vaultPauses.get(namespace) === pause && !pause.trial) {
        this.#vaultPauses.delete(namespace);
      }
    });
  }

  #resumeVault(namespace: string | typeof ALL_NAMESPACES): void {
    if (namespace === ALL_NAMESPACES) this.#failingNamespaces.clear();
    if (this.#vaultPauses.delete(namespace)) {
      this.#deps.report({ kind: 'vault-resumed', namespace });
    }
  }

  #schedule(ms: number, change: () => void): void {
    const { clock } = this.#deps;
    clock.callAt(clock.now() + ms, () => {
      change();
      this.#onChange();
    });
  }
}

/** Returns the pause's problem, or undefined if the pause has elapsed and a trial may start. */
function blockingProblem<Problem>(pause: Pause<Problem> | undefined): Problem | undefined {
  return pause?.hasElapsed && pause.trial === undefined ? undefined : pause?.problem;
}
