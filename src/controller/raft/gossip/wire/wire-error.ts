import { MsgpackError } from '../../msgpack/reader.ts';

/**
 * Why received bytes are invalid:
 * - `label`: they belong to another cluster, or lack the label;
 * - `unreadable`: none of our keys decrypts them, or they are not encrypted;
 * - `replayed`: the same bytes came before;
 * - `checksum`: they were damaged in transit;
 * - `too-large`: they exceed a limit;
 * - `unknown-type`: the message type is unknown, or not allowed here;
 * - `malformed`: anything else.
 */
export type WireFault =
  'label' | 'unreadable' | 'replayed' | 'checksum' | 'too-large' | 'unknown-type' | 'malformed';

/** Received bytes are invalid. They are dropped, and counted by `fault`. */
export class GossipWireError extends Error {
  override readonly name = 'GossipWireError';
  readonly fault: WireFault;

  constructor(fault: WireFault, detail: string, options?: ErrorOptions) {
    super(detail, options);
    this.fault = fault;
  }
}

export function malformed(detail: string): GossipWireError {
  return new GossipWireError('malformed', detail);
}

/**
 * The result of `read`.
 * @throws GossipWireError instead of MsgpackError
 */
export function reading<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof MsgpackError)) throw error;
    throw new GossipWireError('malformed', `${what}: ${error.message}`, { cause: error });
  }
}

/**
 * The result of `read`. Undefined: the message is not complete yet.
 * @throws GossipWireError instead of MsgpackError
 */
export function readGossipIfComplete<T>(what: string, read: () => T): T | undefined {
  return reading(what, () => {
    try {
      return read();
    } catch (error) {
      if (error instanceof MsgpackError && error.kind === 'truncated') return undefined;
      throw error;
    }
  });
}
