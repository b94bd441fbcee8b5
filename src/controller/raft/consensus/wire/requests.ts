import type { MsgpackReader } from '../../msgpack/reader.ts';
import {
  arrayOf,
  bool,
  bytes,
  type Field,
  int64,
  struct,
  text,
  uint64,
} from '../../msgpack/struct.ts';
import { MsgpackWriter } from '../../msgpack/writer.ts';
import type { AppendEntries, Entry, InstallSnapshot, Request } from '../raft-messages.ts';
import { decodeConfiguration, encodeConfiguration, entry } from './entries.ts';
import { header, headerOf, RaftWireError, type Sender, senderOf } from './header.ts';

/** hashicorp's MaxAppendEntries is at most 1,024. */
const MAX_ENTRIES = 4_096;

const someEntries = arrayOf(entry, MAX_ENTRIES);
/** Go's nil slice where there is none, as in hashicorp's heartbeats. */
const entries: Field<readonly Entry[]> = {
  ...someEntries,
  write: (writer, values) =>
    values.length === 0 ? writer.nil() : someEntries.write(writer, values),
};

// The requests of hashicorp/raft's commands.go. go-msgpack writes fields in the order of their names.

const { Addr, ID, ProtocolVersion } = header;

const appendEntriesRequest = struct({
  Addr,
  Entries: entries,
  ID,
  Leader: text,
  LeaderCommitIndex: uint64,
  PrevLogEntry: uint64,
  PrevLogTerm: uint64,
  ProtocolVersion,
  Term: uint64,
});

const requestVoteRequest = struct({
  Addr,
  Candidate: text,
  ID,
  LastLogIndex: uint64,
  LastLogTerm: uint64,
  LeadershipTransfer: bool,
  ProtocolVersion,
  Term: uint64,
});

const requestPreVoteRequest = struct({
  Addr,
  ID,
  LastLogIndex: uint64,
  LastLogTerm: uint64,
  ProtocolVersion,
  Term: uint64,
});

const installSnapshotRequest = struct({
  Addr,
  Configuration: bytes,
  ConfigurationIndex: uint64,
  ID,
  LastLogIndex: uint64,
  LastLogTerm: uint64,
  Leader: text,
  Peers: bytes,
  ProtocolVersion,
  Size: int64,
  SnapshotVersion: int64,
  Term: uint64,
});

const timeoutNowRequest = struct({ Addr, ID, ProtocolVersion });

/** The byte before a request: hashicorp's net_transport.go. */
const REQUEST_TYPES: Readonly<Record<Request['kind'], number>> = {
  'append-entries': 0,
  'request-vote': 1,
  'install-snapshot': 2,
  'timeout-now': 3,
  'request-pre-vote': 4,
};

const NO_BYTES = new Uint8Array(0);
/** 1: the configuration is in the message; 0 had a list of addresses. */
const SNAPSHOT_VERSION = 1;

/** Encodes a request, followed by the data of a snapshot. */
export function encodeRequest(from: Sender, request: Request): Uint8Array {
  const writer = new MsgpackWriter().byte(REQUEST_TYPES[request.kind]);
  writeRequest(writer, from, request);
  if (request.kind === 'install-snapshot') writer.verbatim(request.data);
  return writer.bytes();
}

function writeRequest(writer: MsgpackWriter, from: Sender, request: Request): void {
  const sender = headerOf(from);
  switch (request.kind) {
    case 'append-entries':
      return appendEntriesRequest.write(writer, {
        ...sender,
        Term: request.term,
        Leader: from.address,
        PrevLogEntry: request.prevIndex,
        PrevLogTerm: request.prevTerm,
        Entries: request.entries,
        LeaderCommitIndex: request.commit,
      });
    case 'request-vote':
      return requestVoteRequest.write(writer, {
        ...sender,
        Term: request.term,
        Candidate: from.address,
        LastLogIndex: request.lastIndex,
        LastLogTerm: request.lastTerm,
        LeadershipTransfer: request.leadershipTransfer,
      });
    case 'request-pre-vote':
      return requestPreVoteRequest.write(writer, {
        ...sender,
        Term: request.term,
        LastLogIndex: request.lastIndex,
        LastLogTerm: request.lastTerm,
      });
    case 'install-snapshot':
      return writeInstallSnapshot(writer, from, request);
    case 'timeout-now':
      return timeoutNowRequest.write(writer, sender);
  }
}

function writeInstallSnapshot(writer: MsgpackWriter, from: Sender, request: InstallSnapshot): void {
  installSnapshotRequest.write(writer, {
    ...headerOf(from),
    SnapshotVersion: SNAPSHOT_VERSION,
    Term: request.term,
    Leader: from.address,
    LastLogIndex: request.lastIndex,
    LastLogTerm: request.lastTerm,
    Peers: NO_BYTES,
    Configuration: encodeConfiguration(request.configuration),
    ConfigurationIndex: request.configurationIndex,
    Size: request.data.length,
  });
}

/** A request without the data of a snapshot, which follows it and has `dataBytes`. */
export interface RequestHead {
  readonly from: Sender;
  readonly request: Request;
  readonly dataBytes: number;
}

/**
 * Reads the struct of a request of `type`.
 * @throws MsgpackError, RaftWireError
 */
export function decodeRequest(type: number, reader: MsgpackReader): RequestHead {
  switch (type) {
    case REQUEST_TYPES['append-entries']:
      return readAppendEntries(reader);
    case REQUEST_TYPES['request-vote']:
      return readRequestVote(reader);
    case REQUEST_TYPES['request-pre-vote']:
      return readRequestPreVote(reader);
    case REQUEST_TYPES['install-snapshot']:
      return readInstallSnapshot(reader);
    case REQUEST_TYPES['timeout-now']:
      return withoutData(senderOf(timeoutNowRequest.read(reader)), { kind: 'timeout-now' });
    default:
      throw new RaftWireError(`a request of type ${type}`);
  }
}

function readAppendEntries(reader: MsgpackReader): RequestHead {
  const wire = appendEntriesRequest.read(reader);
  const request: AppendEntries = {
    kind: 'append-entries',
    term: wire.Term,
    prevIndex: wire.PrevLogEntry,
    prevTerm: wire.PrevLogTerm,
    entries: wire.Entries,
    commit: wire.LeaderCommitIndex,
  };
  checkContiguous(request);
  return withoutData(senderOf(wire, wire.Leader), request);
}

function checkContiguous({ prevIndex, entries }: AppendEntries): void {
  for (const [position, { index }] of entries.entries()) {
    const due = prevIndex + 1 + position;
    if (index !== due) throw new RaftWireError(`entry ${index} where ${due} was expected`);
  }
}

function readRequestVote(reader: MsgpackReader): RequestHead {
  const wire = requestVoteRequest.read(reader);
  return withoutData(senderOf(wire, wire.Candidate), {
    kind: 'request-vote',
    term: wire.Term,
    lastIndex: wire.LastLogIndex,
    lastTerm: wire.LastLogTerm,
    leadershipTransfer: wire.LeadershipTransfer,
  });
}

function readRequestPreVote(reader: MsgpackReader): RequestHead {
  const wire = requestPreVoteRequest.read(reader);
  return withoutData(senderOf(wire), {
    kind: 'request-pre-vote',
    term: wire.Term,
    lastIndex: wire.LastLogIndex,
    lastTerm: wire.LastLogTerm,
  });
}

function readInstallSnapshot(reader: MsgpackReader): RequestHead {
  const wire = installSnapshotRequest.read(reader);
  if (wire.SnapshotVersion !== SNAPSHOT_VERSION) {
    throw new RaftWireError(`a snapshot of version ${wire.SnapshotVersion}`);
  }
  if (wire.Size < 0) throw new RaftWireError(`a snapshot of ${wire.Size} bytes`);
  const request: Request = {
    kind: 'install-snapshot',
    term: wire.Term,
    lastIndex: wire.LastLogIndex,
    lastTerm: wire.LastLogTerm,
    configuration: decodeConfiguration(wire.Configuration),
    configurationIndex: wire.ConfigurationIndex,
    data: NO_BYTES,
  };
  return { from: senderOf(wire, wire.Leader), request, dataBytes: wire.Size };
}

function withoutData(from: Sender, request: Request): RequestHead {
  return { from, request, dataBytes: 0 };
}
