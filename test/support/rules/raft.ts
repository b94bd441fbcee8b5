import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { createRaft, type Raft } from '../../../src/controller/raft/consensus/core/raft-core.ts';
import {
  DEFAULT_SETTINGS,
  type RaftInput,
  type RaftOutput,
} from '../../../src/controller/raft/consensus/core/raft-io.ts';
import type {
  Configuration,
  Entry,
  Request,
  Response,
  ServerInfo,
  Snapshot,
} from '../../../src/controller/raft/consensus/raft-messages.ts';
import { type Inputs, numbers, option, type Subject, type Words } from './rules.ts';

const NOTHING = new Uint8Array();

/** The server `a`, with the given disk: `term=2 vote=b log=2:1;3:2:noop snapshot=1:1 of=a,b,c@1`. */
export function raftCore(given: Words, random: () => number): Subject<RaftInput> {
  const { term = 0, trailingEntries = 0 } = numbers(given);
  const preVote = option(given, 'preVote') !== 'false';
  const snapshot = option(given, 'snapshot');
  const disk = {
    hardState: { term, votedFor: option(given, 'vote') },
    snapshot: snapshot ? toSnapshot(snapshot, option(given, 'of') ?? '') : undefined,
    entries: toEntries(option(given, 'log')),
  };
  const raft = createRaft({ ...DEFAULT_SETTINGS, id: 'a', trailingEntries, preVote }, disk, 0, 0);
  const step = (input: RaftInput, now: number) => {
    const before = statusOf(raft);
    const actions = actionsOf(raft.step(input, now, random()));
    if (!isDeepStrictEqual(statusOf(raft), before)) actions.push(statusOf(raft));
    return JSON.parse(JSON.stringify(actions, shortened));
  };
  return { ...raft, inputs: INPUTS, step };
}

const INPUTS: Inputs<RaftInput> = {
  wake: () => ({ kind: 'wake' }),
  from: ([from = '', ...words]) => ({ kind: 'request', from, call: 1, request: toRequest(words) }),
  answer([id, ...words]) {
    const response = toResponse(words);
    return { kind: 'answered', id: Number(id), from: option(words, 'from'), response };
  },
  fail: ([id]) => ({ kind: 'failed', id: Number(id) }),
  gone: ([leader = '']) => ({ kind: 'leader-gone', leader }),
  propose: () => ({ kind: 'propose', entry: 'command', data: NOTHING }),
  transfer: ([to]) => ({ kind: 'transfer', ...(to && { to }) }),
  compact: ([index]) => ({ kind: 'compact', index: Number(index), data: NOTHING }),
  add: ([id = '', address = `${id}:1`]) => ({
    kind: 'change',
    change: { kind: 'add', id, address },
  }),
  promote: ([id = '']) => ({ kind: 'change', change: { kind: 'promote', id } }),
  demote: ([id = '']) => ({ kind: 'change', change: { kind: 'demote', id } }),
  remove: ([id = '']) => ({ kind: 'change', change: { kind: 'remove', id } }),
};

function actionsOf(output: RaftOutput): object[] {
  const { persist, responses, requests, installed, committed, result } = output;
  return [
    persist && { kind: 'persist', ...persist },
    ...responses.map(({ response }) => ({ ...response, kind: 'answer' })),
    ...requests.map(({ id, to, request }) => ({
      ...request,
      kind: `${id} to ${to}: ${request.kind}`,
    })),
    installed && { installed },
    committed.length > 0 ? { committed } : undefined,
    result,
  ].filter((action) => action !== undefined);
}

function statusOf(raft: Raft): object {
  const { role, term, leader, commit, lastIndex, configuration, transferTo, peers } = raft.status();
  const matches = peers.map(({ id, match }) => `${id}:${match}`);
  return { kind: role, term, leader, commit, lastIndex, configuration, transferTo, matches };
}

/** Entries and configurations look the same as in inputs. */
function shortened(key: string, value?: Configuration | Entry[]): unknown {
  if (key === 'data' || value === undefined) return undefined;
  if (!['configuration', 'append', 'entries', 'committed'].includes(key)) return value;
  return Array.isArray(value) ? value.map(entryText) : configurationText(value);
}

/** `a,b,c+d`: the voters, a plus, and the nonvoters. The address is the name with port 1. */
export function toConfiguration(text: string): Configuration {
  const [voters = '', nonvoters = ''] = text.split('+');
  const servers = (names: string, suffrage: ServerInfo['suffrage']) =>
    names
      .split(',')
      .filter((name) => name !== '')
      .map((id) => ({ id, address: `${id}:1`, suffrage }));
  return { servers: [...servers(voters, 'voter'), ...servers(nonvoters, 'nonvoter')] };
}

function configurationText({ servers }: Configuration): string {
  const of = (suffrage: ServerInfo['suffrage']) =>
    servers
      .filter((server) => server.suffrage === suffrage)
      .map(({ id, address }) => (address === `${id}:1` ? id : `${id}@${address}`))
      .join();
  const nonvoters = of('nonvoter');
  return nonvoters === '' ? of('voter') : `${of('voter')}+${nonvoters}`;
}

/** Index, term and content: `2:1` is a command, `2:1:noop` a no-op, `2:1:a,b+c` a configuration. */
function toEntry(text: string): Entry {
  const [index = '', term = '', what = 'command'] = text.split(':');
  const place = { index: Number(index), term: Number(term) };
  if (what === 'command' || what === 'noop' || what === 'barrier') {
    return { ...place, kind: what, data: NOTHING };
  }
  return { ...place, kind: 'configuration', configuration: toConfiguration(what) };
}

function entryText(entry: Entry): string {
  const { index, term } = entry;
  const what = entry.kind === 'configuration' ? configurationText(entry.configuration) : entry.kind;
  return what === 'command' ? `${index}:${term}` : `${index}:${term}:${what}`;
}

/** `5:2 a,b,c@4`: the last index and term, the configuration, and its index. */
function toSnapshot(place: string, configuration: string): Snapshot {
  const [lastIndex, lastTerm] = toPlace(place);
  const [servers = '', from = '1'] = configuration.split('@');
  return {
    lastIndex,
    lastTerm,
    configuration: toConfiguration(servers),
    configurationIndex: Number(from),
    data: NOTHING,
  };
}

function toPlace(text: string): [index: number, term: number] {
  const [index, term] = text.split(':').map(Number);
  assert.ok(index !== undefined && term !== undefined, `no place: ${text}`);
  return [index, term];
}

function toRequest([kind, ...words]: Words): Request {
  const { term = 0, commit = 0 } = numbers(words);
  const [lastIndex, lastTerm] = toPlace(option(words, 'last') ?? '0:0');
  const [prevIndex, prevTerm] = toPlace(option(words, 'prev') ?? '0:0');
  switch (kind) {
    case 'vote': {
      const leadershipTransfer = words.includes('transfer');
      return { kind: 'request-vote', term, lastIndex, lastTerm, leadershipTransfer };
    }
    case 'pre-vote':
      return { kind: 'request-pre-vote', term, lastIndex, lastTerm };
    case 'heartbeat':
    case 'append': {
      const entries = toEntries(option(words, 'entries'));
      return { kind: 'append-entries', term, prevIndex, prevTerm, entries, commit };
    }
    case 'install':
      return {
        kind: 'install-snapshot',
        term,
        ...toSnapshot(option(words, 'last') ?? '', option(words, 'of') ?? ''),
      };
    case 'timeout-now':
      return { kind: 'timeout-now' };
    default:
      return assert.fail(`there is no request ${kind}`);
  }
}

function toEntries(text: string | undefined): Entry[] {
  return text === undefined ? [] : text.split(';').map(toEntry);
}

/** `vote term=2 granted`, `append term=2 last=4 refused wait`, as the answer to such a request. */
function toResponse([kind, ...words]: Words): Response {
  const term = Number(option(words, 'term') ?? 0);
  const success = words.includes('ok') || words.includes('granted');
  switch (kind) {
    case 'vote':
      return { kind: 'request-vote', term, granted: success };
    case 'pre-vote':
      return { kind: 'request-pre-vote', term, granted: success };
    case 'heartbeat':
    case 'append': {
      const lastIndex = Number(option(words, 'last') ?? 0);
      const noRetryBackoff = !words.includes('wait');
      return { kind: 'append-entries', term, lastIndex, success, noRetryBackoff };
    }
    case 'install':
      return { kind: 'install-snapshot', term, success };
    case 'timeout-now':
      return { kind: 'timeout-now' };
    default:
      return assert.fail(`there is no answer ${kind}`);
  }
}
