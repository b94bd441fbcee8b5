/**
 * The messages of hashicorp/memberlist, protocol version 5. A member counts its own incarnation: no other member
 * increases it.
 */
export type Message =
  Ping | IndirectPing | Ack | Nack | Suspect | Alive | Dead | User | ProtocolError;

/** A ping for `node`. Other members do not answer it. */
export interface Ping {
  readonly kind: 'ping';
  readonly sequence: number;
  readonly node: string;
  readonly source?: Endpoint & { readonly node: string };
}

/** Asks the receiver to ping `node` at `target` and to pass on the ack, or a nack after 500 ms without one. */
export interface IndirectPing {
  readonly kind: 'indirect-ping';
  readonly sequence: number;
  readonly target: Endpoint;
  readonly node: string;
  readonly wantsNack: boolean;
  readonly source?: Endpoint & { readonly node: string };
}

export interface Ack {
  readonly kind: 'ack';
  readonly sequence: number;
  readonly payload: Uint8Array;
}

export interface Nack {
  readonly kind: 'nack';
  readonly sequence: number;
}

export interface Suspect {
  readonly kind: 'suspect';
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}

/** If `from` is the node itself, it has left on purpose. */
export interface Dead {
  readonly kind: 'dead';
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}

export interface Alive {
  readonly kind: 'alive';
  readonly incarnation: number;
  readonly node: string;
  readonly endpoint: Endpoint;
  /** At most 512 bytes. */
  readonly meta: Uint8Array;
  readonly versions: Versions;
}

/** A message of the layer above (serf). */
export interface User {
  readonly kind: 'user';
  readonly payload: Uint8Array;
}

export interface ProtocolError {
  readonly kind: 'error';
  readonly words: string;
}

export interface Endpoint {
  /** An IP address in its usual text form. */
  readonly host: string;
  readonly port: number;
}

/** The lowest, highest and current version of memberlist's protocol, and of the layer above. */
export type Versions = readonly [
  protocolMin: number,
  protocolMax: number,
  protocol: number,
  delegateMin: number,
  delegateMax: number,
  delegate: number,
];

export type NodeState = 'alive' | 'suspect' | 'dead' | 'left';

/** Everything that a member knows. Two members exchange it over TCP. */
export interface PushPull {
  readonly isJoin: boolean;
  readonly nodes: readonly RemoteNode[];
  /** Serf's part. */
  readonly userState: Uint8Array;
}

export interface RemoteNode {
  readonly node: string;
  readonly endpoint: Endpoint;
  readonly meta: Uint8Array;
  readonly incarnation: number;
  readonly state: NodeState;
  readonly versions: Versions;
}
