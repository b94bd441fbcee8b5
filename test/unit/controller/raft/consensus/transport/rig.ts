import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import type { TestContext } from 'node:test';
import { heartbeatOf } from '../../../../../../src/controller/raft/consensus/core/replicating.ts';
import type {
  AppendEntries,
  Request,
  Response,
} from '../../../../../../src/controller/raft/consensus/raft-messages.ts';
import type { TransportError } from '../../../../../../src/controller/raft/consensus/transport/connection.ts';
import {
  type RaftClient,
  raftClient,
} from '../../../../../../src/controller/raft/consensus/transport/raft-client.ts';
import {
  type RaftServerDeps,
  type RaftServerReport,
  startRaftServer,
} from '../../../../../../src/controller/raft/consensus/transport/raft-server.ts';
import { tcpStreams } from '../../../../../../src/controller/raft/consensus/transport/streams.ts';
import {
  type ReceivedRequest,
  WIRE_LIMITS,
} from '../../../../../../src/controller/raft/consensus/wire/readers.ts';
import { systemClock } from '../../../../../../src/shared/base/clock.ts';
import { within } from '../../../../../support/until.ts';

export const CLIENT = { id: 'client', address: '127.0.0.1:1' };
export const SERVER = { id: 'server', address: '127.0.0.1:2' };

/** A deadline that only a broken test reaches. */
const TIMEOUT_MS = 10_000;

/** A server on a free port of this machine. It agrees to each request, after `delay` if there is one. */
export async function aServer(
  t: TestContext,
  { delay, ...parts }: Partial<RaftServerDeps> & { delay?: (request: Request) => unknown } = {},
) {
  const reports: RaftServerReport[] = [];
  const received: ReceivedRequest[] = [];
  let port = 0;
  const server = await startRaftServer({
    streams: tcpStreams,
    self: SERVER,
    limits: WIRE_LIMITS,
    listen: async (listening) => {
      port = await listenAnywhere(listening);
    },
    handle: async (one) => {
      received.push(one);
      await delay?.(one.request);
      return agreeTo(one.request);
    },
    report: (report) => reports.push(report),
    ...parts,
  });
  const close = () => server[Symbol.dispose]();
  t.after(close);
  return { address: `127.0.0.1:${port}`, port, received, reports, close };
}

export async function listenAnywhere(server: Server): Promise<number> {
  server.listen({ port: 0, host: '127.0.0.1' });
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

export function aClient(
  t: TestContext,
  parts: Partial<Parameters<typeof raftClient>[0]> = {},
): RaftClient {
  const client = raftClient({
    streams: tcpStreams,
    self: CLIENT,
    clock: systemClock,
    limits: WIRE_LIMITS,
    maxInFlight: 2,
    timeoutMs: TIMEOUT_MS,
    ...parts,
  });
  t.after(() => client[Symbol.dispose]());
  return client;
}

export const heartbeat = heartbeatOf(3);

export function anAppend(index: number): AppendEntries {
  const entry = { kind: 'noop' as const, index, term: 3, data: new Uint8Array(0) };
  return { ...heartbeat, prevIndex: index - 1, prevTerm: 3, entries: [entry] };
}

export function aSnapshotRequest(bytes: number): Request {
  return {
    kind: 'install-snapshot',
    term: 3,
    lastIndex: 10,
    lastTerm: 2,
    configuration: { servers: [{ id: 'a', address: 'a:1', suffrage: 'voter' }] },
    configurationIndex: 1,
    data: new Uint8Array(bytes).fill(0xab),
  };
}

/** Agrees to every request. The answer to an append has its last index, so that answers differ. */
export function agreeTo(request: Request): Response {
  switch (request.kind) {
    case 'append-entries': {
      const { kind, term, prevIndex, entries } = request;
      const lastIndex = prevIndex + entries.length;
      return { kind, term, lastIndex, success: true, noRetryBackoff: false };
    }
    case 'install-snapshot':
      return { kind: request.kind, term: request.term, success: true };
    case 'timeout-now':
      return { kind: request.kind };
    case 'request-vote':
    case 'request-pre-vote':
      return { kind: request.kind, term: request.term, granted: true };
  }
}

export function aKey(byte: number) {
  return createSecretKey(Buffer.alloc(32, byte));
}

export async function sent(client: RaftClient, address: string, request: Request) {
  return (await within('the answer', client.send(address, request))).response;
}

export function failsAs(problem: TransportError['problem'], answer: Promise<unknown>) {
  return assert.rejects(answer, { name: 'TransportError', problem });
}
