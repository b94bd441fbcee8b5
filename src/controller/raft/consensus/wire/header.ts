import { MsgpackError } from '../../msgpack/reader.ts';
import { int64, text } from '../../msgpack/struct.ts';

/**
 * Received bytes are invalid or exceed a limit. The connection must be closed, because the start of the next message is
 * unknown.
 */
export class RaftWireError extends Error {
  override readonly name = 'RaftWireError';
}

/**
 * The result of `read`. Undefined: the message is not complete yet.
 * @throws RaftWireError if the bytes are invalid
 */
export function readIfComplete<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof MsgpackError)) throw error;
    if (error.kind === 'truncated') return undefined;
    throw new RaftWireError(error.message, { cause: error });
  }
}

/** The only supported version. It identifies servers by ids, so addresses can change. */
const PROTOCOL_VERSION = 3;

/** Who sends a message. */
export interface Sender {
  /** Empty if unknown: hashicorp/raft before 1.3 does not send it. */
  readonly id: string;
  /** Host and port. */
  readonly address: string;
}

/** The fields at the start of each message. */
export const header = { Addr: text, ID: text, ProtocolVersion: int64 };

interface Header {
  readonly Addr: string;
  readonly ID: string;
  readonly ProtocolVersion: number;
}

export function headerOf({ id, address }: Sender): Header {
  return { Addr: address, ID: id, ProtocolVersion: PROTOCOL_VERSION };
}

/**
 * @param fallback the address from elsewhere in the message, for old servers that send no header
 * @throws RaftWireError for another version of the protocol
 */
export function senderOf({ Addr, ID, ProtocolVersion }: Header, fallback = ''): Sender {
  if (ProtocolVersion !== PROTOCOL_VERSION) {
    throw new RaftWireError(`version ${ProtocolVersion} of the protocol, not ${PROTOCOL_VERSION}`);
  }
  return { id: ID, address: Addr === '' ? fallback : Addr };
}

/**
 * The sender of an answer. hashicorp/raft sends no header in the answers to InstallSnapshot and TimeoutNow, so their
 * sender is unknown.
 * @throws RaftWireError for another version of the protocol
 */
export function answererOf(wire: Header): Sender {
  const isEmpty = wire.ProtocolVersion === 0 && wire.ID === '' && wire.Addr === '';
  return isEmpty ? { id: '', address: '' } : senderOf(wire);
}
