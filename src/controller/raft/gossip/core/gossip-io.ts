import type { Ack, Endpoint, Message, Ping, PushPull, RemoteNode } from '../messages.ts';

/** The caller's number for an incoming connection. */
export type ConnectionId = number;

/** What has happened since the last step. */
export type GossipInput =
  /** The time of `nextWake` has come. */
  | { readonly kind: 'wake' }
  /** The messages of a packet, or a single message from a stream. */
  | { readonly kind: 'packet'; readonly from: Endpoint; readonly messages: readonly Message[] }
  /** Exchange everything with the member at `to` (push/pull). */
  | { readonly kind: 'join'; readonly to: Endpoint }
  /** Another member has sent its state over a stream, and waits for ours. */
  | { readonly kind: 'pushed'; readonly connection: ConnectionId; readonly state: PushPull }
  /** The answer to our `push-pull`. */
  | { readonly kind: 'pulled'; readonly isJoin: boolean; readonly state: PushPull }
  | { readonly kind: 'stream-pinged'; readonly connection: ConnectionId; readonly ping: Ping }
  /** The member has answered our `stream-ping`. */
  | { readonly kind: 'stream-acked'; readonly sequence: number }
  | Broadcast
  /** This member has new metadata. */
  | { readonly kind: 'describe'; readonly meta: Uint8Array }
  /** Announce that this member leaves. `told` with the token LEFT follows. */
  | { readonly kind: 'leave' };

/** Broadcast a message of serf. */
export interface Broadcast {
  readonly kind: 'broadcast';
  readonly payload: Uint8Array;
  /** `told` follows with this token when the message has been sent often enough. */
  readonly token?: string;
}

/** The token of the broadcast that this member has left. */
export const LEFT = 'left';

export type GossipAction =
  | Send
  | { readonly kind: 'stream-ping'; readonly to: Endpoint; readonly ping: Ping }
  | { readonly kind: 'stream-ack'; readonly connection: ConnectionId; readonly ack: Ack }
  /** Open a stream, send our state, and read theirs. `pulled` is the answer. */
  | { readonly kind: 'push-pull'; readonly to: Endpoint; readonly state: PushPull }
  /** Our state, as the answer to `pushed`. */
  | { readonly kind: 'pull'; readonly connection: ConnectionId; readonly state: PushPull }
  /** A message of serf. */
  | { readonly kind: 'user'; readonly payload: Uint8Array }
  | Merged
  | { readonly kind: 'told'; readonly token: string }
  | { readonly kind: 'member'; readonly change: MemberChange; readonly member: RemoteNode }
  | { readonly kind: 'report'; readonly report: GossipReport };

/** A push/pull is done. This is serf's part of it. */
export interface Merged {
  readonly kind: 'merged';
  readonly userState: Uint8Array;
  /** This member has started it, to join. */
  readonly isOurJoin: boolean;
}

/** A UDP packet. Several messages are sent as a compound message. */
export interface Send {
  readonly kind: 'send';
  readonly to: Endpoint;
  readonly messages: readonly Message[];
  /** Whether the receiver understands checksums (protocol version 5). */
  readonly hasChecksum: boolean;
}

/** left: the member has announced it · failed: the member does not answer */
export type MemberChange = 'joined' | 'updated' | 'left' | 'failed';

/** For logs and counters. */
export type GossipReport =
  | { readonly kind: 'suspected'; readonly node: string; readonly by: string }
  | { readonly kind: 'refuted'; readonly incarnation: number }
  /** Two members have the same name. The new one is refused. */
  | { readonly kind: 'conflict'; readonly node: string; readonly endpoint: Endpoint }
  /** A new member is refused: not all members understand its protocol version, or there are too many members. */
  | { readonly kind: 'refused'; readonly node: string; readonly reason: 'versions' | 'crowd' }
  /** The member answers over TCP, but not over UDP. */
  | { readonly kind: 'reached-by-stream'; readonly node: string }
  /** This process was paused, so it could not receive answers. */
  | { readonly kind: 'stalled'; readonly ms: number };
