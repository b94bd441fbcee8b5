import type { Clock, Random } from '../../../../shared/base/clock.ts';
import { sanitize } from '../../../../shared/base/sanitize.ts';
import type { GossipReport } from '../core/gossip-io.ts';
import type { Endpoint } from '../messages.ts';
import type { SerfChange, SerfMember } from '../serf/serf-io.ts';
import type { Keyring } from '../wire/keyring.ts';
import type { WireFault } from '../wire/wire-error.ts';
import type { Bind } from './listening.ts';
import type { NodeRules } from './local-member.ts';

export interface GossipNodeDeps {
  /** The unique name of this process, `ip:port`. */
  readonly node: string;
  /** Where others reach us, over UDP and TCP. */
  readonly endpoint: Endpoint;
  readonly bind: Bind;
  /** The tags of this member, encoded by encodeTags. At most 512 bytes. */
  readonly meta: Uint8Array;
  /** The name of the cluster, at most 255 bytes. Packets with another name are dropped. */
  readonly label: string;
  /** Called each time, so that keys can be rotated. Undefined: no encryption. */
  readonly keyring: () => Keyring | undefined;
  /** Overrides of NODE_RULES. */
  readonly rules?: Partial<NodeRules>;
  readonly clock: Clock;
  readonly random: Random;
  /** Secure random bytes. */
  readonly randomBytes: (count: number) => Uint8Array;
  readonly member: (change: SerfChange, member: SerfMember) => void;
  readonly report: (report: NodeReport) => void;
}

/**
 * Why input was dropped. Either its bytes are invalid, or its stream was:
 * - `late`: the message did not arrive in time;
 * - `cut`: the stream ended before the message did.
 */
export type DropReason = WireFault | 'late' | 'cut';

/** For logs and counters. */
export type NodeReport =
  | GossipReport
  /** `from` is unknown for messages that other members passed on. */
  | {
      readonly kind: 'dropped';
      readonly reason: DropReason;
      readonly from: Endpoint | undefined;
      readonly error: Error;
    }
  /** A request over TCP has failed. */
  | { readonly kind: 'unreached'; readonly to: Endpoint; readonly error: Error }
  /** A packet could not be sent. */
  | { readonly kind: 'unsent'; readonly to: Endpoint; readonly error: Error }
  /** An error of one of our own sockets. */
  | { readonly kind: 'failed'; readonly error: Error };

/** A stream that failed. */
export class StreamError extends Error {
  override readonly name = 'StreamError';
  /** The next round is another attempt. */
  readonly retryable = true;
  readonly problem: 'late' | 'cut' | 'answer';

  constructor(problem: 'late' | 'cut' | 'answer', detail: string) {
    super(sanitize(detail));
    this.problem = problem;
  }
}
