import type { ReadinessCheck } from '../../shared/telemetry/health.ts';

/**
 * Elects one of several controllers as the leader, which alone serves pods. The records of the engines
 * say when two can lead for a moment (docs/adr/0010, docs/adr/0015).
 */
export interface Election {
  /** The current leader. Undefined if there is none, or none is known yet. */
  leader(): Leader | undefined;
  /** This controller can serve pods now, so it may become the leader. */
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
