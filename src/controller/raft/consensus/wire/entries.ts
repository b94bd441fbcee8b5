import { MsgpackReader } from '../../msgpack/reader.ts';
import {
  arrayOf,
  bytes,
  type Field,
  int64,
  struct,
  text,
  uint8,
  uint64,
} from '../../msgpack/struct.ts';
import { MsgpackWriter } from '../../msgpack/writer.ts';
import type { Configuration, Entry, ServerInfo } from '../raft-messages.ts';
import { RaftWireError, readIfComplete } from './header.ts';

/** Far more than any cluster has. */
const MAX_SERVERS = 1_000;
const SUFFRAGE = ['voter', 'nonvoter'] as const;

const server = struct({ Address: text, ID: text, Suffrage: int64 });
const configuration = struct({ Servers: arrayOf(server, MAX_SERVERS) });

/** Encodes the list of servers for an entry or a snapshot (hashicorp's EncodeConfiguration). */
export function encodeConfiguration({ servers }: Configuration): Uint8Array {
  const writer = new MsgpackWriter();
  const wire = servers.map(({ id, address, suffrage }) => ({
    Address: address,
    ID: id,
    Suffrage: SUFFRAGE.indexOf(suffrage),
  }));
  configuration.write(writer, { Servers: wire });
  return writer.bytes();
}

/**
 * Decodes a list of servers. Bytes after it are ignored.
 * @throws RaftWireError also for lists that hashicorp's checkConfiguration refuses: a server without an id or address,
 * or two servers with the same one. A list without voters is accepted, because an empty log has one.
 */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const read = readIfComplete(() => configuration.read(new MsgpackReader(bytes)));
  if (read === undefined) throw new RaftWireError('an incomplete configuration');
  const servers = read.Servers.map(
    ({ Address, ID, Suffrage }): ServerInfo => ({
      id: ID,
      address: Address,
      suffrage: suffrageOf(Suffrage),
    }),
  );
  checkDistinct(servers.map(({ id }) => id));
  checkDistinct(servers.map(({ address }) => address));
  return { servers };
}

function suffrageOf(value: number): ServerInfo['suffrage'] {
  const suffrage = SUFFRAGE[value];
  if (suffrage === undefined) throw new RaftWireError(`a server of suffrage ${value}`);
  return suffrage;
}

function checkDistinct(names: readonly string[]): void {
  if (names.includes('')) throw new RaftWireError('a server without an id or an address');
  if (new Set(names).size < names.length) {
    throw new RaftWireError('a configuration with the same id or address twice');
  }
}

/** The zero time in Go's time.MarshalBinary: no time is given. */
const NO_TIME = Buffer.from('01000000000000000000000000ffff', 'hex');

/** When the leader appended the entry. It is only for people, so it is skipped, in any format. */
const appendedAt: Field<undefined> = {
  zero: undefined,
  write: (writer) => writer.raw(NO_TIME),
  read: (reader) => {
    reader.skip();
    return undefined;
  },
};

const log = struct({
  AppendedAt: appendedAt,
  Data: bytes,
  Extensions: bytes,
  Index: uint64,
  Term: uint64,
  Type: uint8,
});
type Log = typeof log.zero;

/** hashicorp's LogType. 2 and 3 belong to old protocol versions. */
const TYPES = { command: 0, noop: 1, barrier: 4, configuration: 5 } as const;
const KINDS = new Map<number, Entry['kind']>([
  [TYPES.command, 'command'],
  [TYPES.noop, 'noop'],
  [TYPES.barrier, 'barrier'],
  [TYPES.configuration, 'configuration'],
]);

const NO_BYTES = new Uint8Array(0);

/** One entry as hashicorp's Log. */
export const entry: Field<Entry> = {
  zero: { kind: 'command', index: 0, term: 0, data: NO_BYTES },
  write: (writer, value) => log.write(writer, logOf(value)),
  read: (reader) => entryOf(log.read(reader)),
};

function logOf(value: Entry): Log {
  const { kind, index, term } = value;
  const data = kind === 'configuration' ? encodeConfiguration(value.configuration) : value.data;
  return {
    AppendedAt: undefined,
    Data: data,
    Extensions: NO_BYTES,
    Index: index,
    Term: term,
    Type: TYPES[kind],
  };
}

/** Refuses an entry that we could not pass on unchanged. Otherwise two logs could differ unnoticed. */
function entryOf({ Data, Extensions, Index, Term, Type }: Log): Entry {
  const kind = KINDS.get(Type);
  if (kind === undefined) throw new RaftWireError(`an entry of type ${Type}`);
  if (Extensions.length > 0) throw new RaftWireError('an entry with extensions');
  const place = { index: Index, term: Term };
  if (kind !== 'configuration') return { ...place, kind, data: Data };
  return { ...place, kind, configuration: decodeConfiguration(Data) };
}
