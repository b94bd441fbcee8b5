import { type Backoff, backoffDelay } from '../base/backoff.ts';
import type { Timing } from '../base/clock.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import type { CredentialSource, VaultFailure } from './credential-source.ts';
import type { DeliveryReport, RoleProblem, VaultProblem } from './delivery-report.ts';
import { FairQueue, type Ticket } from './fair-queue.ts';
import { qualifiedName, type Role } from './role.ts';

export interface MintTicket extends Ticket {
  /** The queues group tickets by `role`, which is the `qualifiedName` of this role. */
  readonly appRole: Role;
  /** Called with each reason for which Vault does not mint for this pod. */
  readonly onBlocked: (problem: RoleProblem | VaultProblem) => void;
}

export interface QueueParts extends Timing {
  readonly vault: CredentialSource;
  readonly report: (report: DeliveryReport) => void;
}

/** No mints for a while. Then a single mint, the trial, shows whether the problem is gone. */
interface Pause<Problem> {
  readonly failures: number;
  readonly problem: Problem;
  /** A role's latest problem, which stays during a trial. */
  readonly last?: Problem;
  isOver?: boolean;
  trial?: MintTicket;
}

/** In place of a namespace: a pause for all of them. */
const ALL = undefined;
const VAULT_BACKOFF: Backoff = { baseMs: 500, capMs: 5_000 };
const ROLE_BACKOFF: Backoff = { baseMs: 1_000, capMs: 30_000 };
/** A namespace's pause that ended this long ago is forgotten, and with it the length of its backoff. */
const MEMORY_MS = 60_000;
/** Limits mints for roles that Vault has not accepted yet: any pod can name any number of them. */
const UNACCEPTED_PER_SECOND = 50;
const UNACCEPTED_AT_ONCE = 200;

/**
 * Pods that wait for a mint, behind circuit breakers: a role that Vault refuses waits alone (S14), and
 * while Vault fails, it gets one mint at a time (S15).
 */
export class MintQueue<Pod extends MintTicket> {
  readonly #parts: QueueParts;
  readonly #onChange: () => void;
  /** The pods of a role move from the first queue to the second when Vault has minted for the role. */
  readonly #unaccepted = new FairQueue<Pod>();
  readonly #accepted = new FairQueue<Pod>();
  /** The roles that Vault has ever minted for, and whether it still does. */
  readonly #isAccepted = new Map<string, boolean>();
  readonly #rolePauses = new Map<string, Pause<RoleProblem | undefined>>();
  /** Roles with a 403 whose cause is being looked up, with Vault's words. */
  readonly #denied = new Map<string, RoleProblem>();
  readonly #pauses = new Map<string | typeof ALL, Pause<VaultProblem>>();
  readonly #failedSinceAnswer = new Set<string>();
  readonly #rate = new TokenBucket(UNACCEPTED_PER_SECOND, UNACCEPTED_AT_ONCE);
  #isRateExceeded = false;
  #isLookingUpSelf = false;

  /** @param onChange called when `take` may have a pod again */
  constructor(parts: QueueParts, onChange: () => void) {
    this.#parts = parts;
    this.#onChange = onChange;
  }

  add(pod: Pod): void {
    (this.#isAccepted.get(pod.role) ? this.#accepted : this.#unaccepted).add(pod);
    const problem = this.problemFor(pod.namespace, pod.appRole);
    if (problem !== undefined) pod.onBlocked(problem);
  }

  remove(pod: Pod): void {
    this.#accepted.remove(pod);
    this.#unaccepted.remove(pod);
    this.#forgetIfUnused(pod.role);
  }

  /**
   * The next pod, for which `started` or `remove` must be called. Roles that Vault has not accepted yet
   * go first: one quick mint shows whether Vault has the role.
   */
  take(hasSlots: (namespace: string) => boolean): Pod | undefined {
    if (this.isPaused(ALL)) return undefined;
    const mayServe = (namespace: string) => !this.isPaused(namespace) && hasSlots(namespace);
    const first = this.#isRateExceeded ? undefined : this.#unaccepted.take(mayServe);
    return first ?? this.#accepted.take(mayServe);
  }

  /** The mint is the trial of whatever pause there is. `succeeded` or `failed` must follow. */
  started(trial: MintTicket): void {
    const { namespace, role } = trial;
    const pause = this.#pauses.get(ALL) ?? this.#pauses.get(namespace);
    if (pause !== undefined) pause.trial = trial;
    if (this.#isAccepted.get(role)) return;
    this.#pauseRole(role).trial = trial;
    const now = this.#parts.clock.now();
    this.#rate.take(now);
    const waitMs = this.#rate.allowsAt(now) - now;
    if (waitMs <= 0) return;
    this.#isRateExceeded = true;
    this.#after(waitMs, () => {
      this.#isRateExceeded = false;
    });
  }

  succeeded({ namespace, role, appRole }: MintTicket): void {
    this.#resume(namespace);
    this.#resume(ALL);
    if (this.#isAccepted.get(role)) return;
    this.#isAccepted.set(role, true);
    this.#rolePauses.delete(role);
    this.#denied.delete(role);
    for (const pod of this.#unaccepted.drain(role)) this.#accepted.add(pod);
    this.#unaccepted.unpark(role);
    this.#parts.report({ kind: 'role-accepted', role: appRole });
  }

  failed(mint: MintTicket, { kind, detail, retryable, roleProblem }: VaultFailure): void {
    const { namespace, appRole: role } = mint;
    if (retryable)
      return this.#vaultFailed(mint, { kind: 'vault-unavailable', problem: kind, detail });
    this.#resume(namespace);
    if (kind === 'denied') return void this.#explainDenial({ kind: 'role-denied', role, detail });
    this.#resume(ALL);
    const otherwise = kind === 'missing' ? 'role-missing' : 'role-rejected';
    this.#refuse({ kind: roleProblem ?? otherwise, role, detail });
  }

  /** Without a namespace: whether Vault should get no requests at all. */
  isPaused(namespace?: string): boolean {
    return problemOf(this.#pauses.get(namespace)) !== undefined;
  }

  /** Why no secret_id can be minted for such a pod now; undefined if one can. */
  problemFor(namespace: string, role: Role): RoleProblem | VaultProblem | undefined {
    const pause = this.#pauses.get(ALL) ?? this.#pauses.get(namespace);
    return problemOf(this.#rolePauses.get(qualifiedName(role))) ?? problemOf(pause);
  }

  /** The same, but it stays until a trial has succeeded. */
  lastProblemFor(namespace: string, role: Role): RoleProblem | VaultProblem | undefined {
    const pause = this.#pauses.get(ALL) ?? this.#pauses.get(namespace);
    return this.#rolePauses.get(qualifiedName(role))?.last ?? pause?.problem;
  }

  /** Whether Vault has ever minted for the role. */
  wasAccepted(role: Role): boolean {
    return this.#isAccepted.has(qualifiedName(role));
  }

  get pausedRoles(): number {
    return this.#rolePauses.size;
  }

  /** A 403 means that the role is denied, or that the controller's token is invalid. One look-up tells which. */
  async #explainDenial(denial: RoleProblem): Promise<void> {
    const denied = qualifiedName(denial.role);
    if (problemOf(this.#rolePauses.get(denied)) !== undefined) return;
    this.#pauseRole(denied);
    this.#denied.set(denied, denial);
    if (this.#isLookingUpSelf) return;
    this.#isLookingUpSelf = true;
    const problem = await this.#parts.vault.lookUpSelf();
    this.#isLookingUpSelf = false;
    if (problem === undefined) this.#resume(ALL);
    else this.#pause(ALL, problem);
    for (const [role, roleProblem] of this.#denied) {
      if (problem === undefined) this.#refuse(roleProblem);
      else this.#retryRole(role);
    }
    this.#denied.clear();
    this.#onChange();
  }

  #refuse(problem: RoleProblem): void {
    const role = qualifiedName(problem.role);
    if (problemOf(this.#rolePauses.get(role)) !== undefined) return;
    this.#denied.delete(role);
    const pause = this.#pauseRole(role, problem);
    const retryInMs = backoffDelay(ROLE_BACKOFF, pause.failures, this.#parts.random());
    this.#parts.report({ kind: 'role-problem', problem, retryInMs });
    for (const pod of this.#unaccepted.waitingFor(role)) pod.onBlocked(problem);
    this.#after(retryInMs, () => {
      if (this.#rolePauses.get(role) === pause) this.#retryRole(role);
    });
  }

  /** Without a problem, the role's pods wait for an answer that Vault is about to give. */
  #pauseRole(role: string, problem?: RoleProblem): Pause<RoleProblem | undefined> {
    if (this.#isAccepted.has(role)) this.#isAccepted.set(role, false);
    this.#unaccepted.park(role);
    for (const pod of this.#accepted.drain(role)) this.#unaccepted.add(pod);
    const { failures = 0, last } = this.#rolePauses.get(role) ?? {};
    const pause = { failures: problem ? failures + 1 : failures, problem, last: problem ?? last };
    this.#rolePauses.set(role, pause);
    return pause;
  }

  #retryRole(role: string): void {
    const pause = this.#rolePauses.get(role);
    if (pause !== undefined) pause.isOver = true;
    this.#unaccepted.unpark(role);
    this.#forgetIfUnused(role);
  }

  #forgetIfUnused(role: string): void {
    const isUnused = this.#rolePauses.get(role)?.isOver && !this.#unaccepted.has(role);
    if (isUnused) this.#rolePauses.delete(role);
  }

  /**
   * Some requests fail by themselves, for example because the pod's address is outside of the role's CIDR
   * blocks. So failures of one namespace pause only that one. Failures of two in a row pause all (S17).
   */
  #vaultFailed(mint: MintTicket, problem: VaultProblem): void {
    if (this.#rolePauses.get(mint.role)?.trial === mint) this.#retryRole(mint.role);
    this.#failedSinceAnswer.add(mint.namespace);
    const scope = this.#pauses.has(ALL) || this.#failedSinceAnswer.size > 1 ? ALL : mint.namespace;
    const pause = this.#pauses.get(scope);
    // Mints that were in flight when a pause began do not extend it.
    if (pause === undefined || pause.trial === mint) this.#pause(scope, problem);
  }

  #pause(namespace: string | typeof ALL, problem: VaultProblem): void {
    const failures = (this.#pauses.get(namespace)?.failures ?? 0) + 1;
    const pause: Pause<VaultProblem> = { failures, problem };
    if (namespace === ALL) this.#pauses.clear();
    this.#pauses.set(namespace, pause);
    const retryInMs = backoffDelay(VAULT_BACKOFF, failures, this.#parts.random());
    if (failures === 1) this.#parts.report({ kind: 'vault-paused', namespace, problem, retryInMs });
    for (const pod of [...this.#unaccepted, ...this.#accepted]) {
      if (namespace === ALL || pod.namespace === namespace) pod.onBlocked(problem);
    }
    this.#after(retryInMs, () => {
      pause.isOver = true;
    });
    if (namespace === ALL) return;
    this.#after(retryInMs + MEMORY_MS, () => {
      if (this.#pauses.get(namespace) === pause && !pause.trial) this.#pauses.delete(namespace);
    });
  }

  #resume(namespace: string | typeof ALL): void {
    if (namespace === ALL) this.#failedSinceAnswer.clear();
    if (this.#pauses.delete(namespace)) this.#parts.report({ kind: 'vault-resumed', namespace });
  }

  #after(ms: number, change: () => void): void {
    const { clock } = this.#parts;
    clock.callAt(clock.now() + ms, () => {
      change();
      this.#onChange();
    });
  }
}

/** Undefined if the pause lets a mint through. */
function problemOf<Problem>(pause: Pause<Problem> | undefined): Problem | undefined {
  return pause?.isOver && pause.trial === undefined ? undefined : pause?.problem;
}
