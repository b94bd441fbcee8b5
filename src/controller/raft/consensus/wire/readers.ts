import { type InputBuffer, inputBuffer } from '../../msgpack/input-buffer.ts';
import { MsgpackReader } from '../../msgpack/reader.ts';
import type { Request, Response } from '../raft-messages.ts';
import { RaftWireError, readIfComplete, type Sender } from './header.ts';
import { decodeRequest, type RequestHead } from './requests.ts';
import { decodeReply, type Reply } from './responses.ts';

/** Limits for received messages, so that no peer can fill the memory. */
export interface WireLimits {
  /** For one message. The largest append must fit. */
  readonly messageBytes: number;
  /** For the data of a snapshot. */
  readonly snapshotBytes: number;
}

/** Far above what controllers send. */
export const WIRE_LIMITS: WireLimits = {
  messageBytes: 4 * 1_024 * 1_024,
  snapshotBytes: 64 * 1_024 * 1_024,
};

export interface ReceivedRequest {
  readonly from: Sender;
  readonly request: Request;
}

/** Reads the requests on a connection. */
interface RequestReader {
  /**
   * Takes the next bytes, and returns the requests that are now complete.
   * @throws RaftWireError if the bytes are malformed or exceed a limit. Nothing more can be read then.
   */
  push(chunk: Uint8Array): ReceivedRequest[];
}

export function requestReader(limits: WireLimits): RequestReader {
  const input = inputBuffer();
  let head: RequestHead | undefined;
  const next = (): ReceivedRequest | undefined => {
    head ??= readHead(input, limits);
    const complete = head && withData(head, input);
    if (complete !== undefined) head = undefined;
    return complete;
  };
  return {
    push(chunk) {
      input.append(chunk);
      const received: ReceivedRequest[] = [];
      for (let request = next(); request; request = next()) received.push(request);
      return received;
    },
  };
}

function readHead(input: InputBuffer, limits: WireLimits): RequestHead | undefined {
  const bytes = input.bytes();
  const [type] = bytes;
  if (type === undefined) return undefined;
  const reader = new MsgpackReader(bytes, 1);
  const head = readIfComplete(() => decodeRequest(type, reader));
  if (head === undefined) {
    if (bytes.length > limits.messageBytes) throw tooLarge('request', limits.messageBytes);
    return undefined;
  }
  if (head.dataBytes > limits.snapshotBytes) throw tooLarge('snapshot', limits.snapshotBytes);
  input.consume(reader.position);
  return head;
}

function withData(head: RequestHead, input: InputBuffer): ReceivedRequest | undefined {
  const { from, request, dataBytes } = head;
  if (request.kind !== 'install-snapshot') return { from, request };
  if (input.bytes().length < dataBytes) return undefined;
  const data = input.bytes().slice(0, dataBytes);
  input.consume(dataBytes);
  return { from, request: { ...request, data } };
}

function tooLarge(what: string, most: number): RaftWireError {
  return new RaftWireError(`a ${what} of more than ${most} bytes`);
}

/** Reads the replies on a connection. They come in the order of the requests. */
export interface ReplyReader {
  /** A request of that kind was sent. */
  expect(kind: Response['kind']): void;
  /**
   * Takes the next bytes, and returns the replies that are now complete.
   * @throws RaftWireError if the bytes are malformed, exceed a limit, or answer no request. Nothing can be read then.
   */
  push(chunk: Uint8Array): Reply[];
}

export function replyReader(limits: WireLimits): ReplyReader {
  const input = inputBuffer();
  const expected: Response['kind'][] = [];
  const next = (): Reply | undefined => {
    const bytes = input.bytes();
    if (bytes.length === 0) return undefined;
    const [kind] = expected;
    if (kind === undefined) throw new RaftWireError('a reply without a request');
    const reader = new MsgpackReader(bytes);
    const reply = readIfComplete(() => decodeReply(kind, reader));
    if (reply === undefined) {
      if (bytes.length <= limits.messageBytes) return undefined;
      throw new RaftWireError(`a reply of more than ${limits.messageBytes} bytes`);
    }
    expected.shift();
    input.consume(reader.position);
    return reply;
  };
  return {
    expect: (kind) => void expected.push(kind),
    push(chunk) {
      input.append(chunk);
      const replies: Reply[] = [];
      for (let reply = next(); reply; reply = next()) replies.push(reply);
      return replies;
    },
  };
}
