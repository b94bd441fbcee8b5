import type { ReadinessCheck } from '../../shared/telemetry/health.ts';
import type { UnfitReason } from '../../shared/wire/unfit.ts';

/**
 * Elects one of several controllers as the leader, which alone serves pods. The records of the engines
 * say when two can lead for a moment (docs/adr/0010, docs/adr/0015).
 */
export interface Election {
  /** The current leader. Undefined if there is none, or none is known yet. */
  leader(): Leader | undefined;
  /** Another controller that leads, and has noted in the Lease that it is unfit. */
  unfitLeader(): UnfitLeader | undefined;
  setFitness(fitness: Fitness): void;
  /** This controller may become the leader from now on. */
  campaign(): void;
  /**
   * Steps down and never campaigns again. Resolves when others can take over, or after the engine's
   * timeout. Never rejects.
   */
  handOver(): Promise<void>;
  /** Whether this controller leads, or follows the leader. */
  readonly check: ReadinessCheck;
  /** Stops at once. If this controller leads, others take over when its time is up. */
  stop(): void;
}

export interface Leader {
  /** Names one process: its pod's name and a random part. */
  readonly identity: string;
  readonly isUs: boolean;
  /** When this controller learned of it (ms, monotonic). */
  readonly since: number;
}

export interface UnfitLeader {
  readonly identity: string;
  readonly reason: UnfitReason;
}

export interface Unfitness {
  readonly reason: UnfitReason;
  /** What the controller has observed. Sanitised. */
  readonly detail: string;
}

/** What this controller's fitness means for the election (docs/adr/0032). */
export interface Fitness {
  /** While it leads, it notes this in the Lease. */
  readonly unfit: UnfitReason | undefined;
  /** The identity of an unfit leader that it should replace. */
  readonly replaces: string | undefined;
}
