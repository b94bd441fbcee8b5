import assert from 'node:assert/strict';
import { createGossipCore } from '../../../src/controller/raft/gossip/core/gossip-core.ts';
import type {
  GossipAction,
  GossipInput,
} from '../../../src/controller/raft/gossip/core/gossip-io.ts';
import {
  type GossipSettings,
  LAN_RULES,
} from '../../../src/controller/raft/gossip/core/settings.ts';
import { createSerf } from '../../../src/controller/raft/gossip/serf/serf.ts';
import {
  SERF_RULES,
  type SerfAction,
  type SerfInput,
} from '../../../src/controller/raft/gossip/serf/serf-io.ts';
import {
  bytes,
  endpointOf,
  messageOf,
  messageText,
  placeOf,
  stateOf,
  stateText,
  VERSIONS,
} from '../raft/gossip/message-text.ts';
import { textCodec } from '../raft/gossip/text-codec.ts';
import { type Inputs, numbers, type Subject, type Words } from './rules.ts';

export function gossipCore(given: Words, random: () => number): Subject<GossipInput> {
  const core = createGossipCore(settingsOf(given), 0, random);
  const broadcast = ([token = '', ...words]: Words) =>
    ({ kind: 'broadcast', token, payload: bytes(words.join(' ')) }) as const;
  const inputs = { ...INPUTS, broadcast };
  return { ...core, inputs, step: (input, now) => core.step(input, now).map(shortened) };
}

export function serfCore(given: Words, random: () => number): Subject<SerfInput> {
  const rules = { ...SERF_RULES, ...numbers(given) };
  const serf = createSerf({ ...rules, gossip: settingsOf(given), codec: textCodec }, 0, random);
  return { ...serf, inputs: INPUTS, step: (input, now) => serf.step(input, now).map(shortened) };
}

/** The member's name is `a`, and a message is as large as its text. */
function settingsOf(given: Words): GossipSettings {
  return {
    ...LAN_RULES,
    packetBytes: 1_400,
    ...numbers(given),
    node: 'a',
    endpoint: endpointOf('a'),
    meta: bytes(''),
    versions: VERSIONS,
    sizeOf: (message) => messageText(message).length,
  };
}

const INPUTS: Inputs<SerfInput> = {
  wake: () => ({ kind: 'wake' }),
  leave: () => ({ kind: 'leave' }),
  join: ([to = '']) => ({ kind: 'join', to: endpointOf(to) }),
  describe: ([meta = '']) => ({ kind: 'describe', meta: bytes(meta) }),
  packet([from = '', ...words]) {
    const messages = words.join(' ').split('; ').map(messageOf);
    return { kind: 'packet', from: endpointOf(from), messages };
  },
  pushed: ([id, ...words]) => ({ kind: 'pushed', connection: Number(id), state: stateOf(words) }),
  pulled: (words) => ({ kind: 'pulled', isJoin: words[0] === 'join', state: stateOf(words) }),
  'stream-acked': ([sequence]) => ({ kind: 'stream-acked', sequence: Number(sequence) }),
  'stream-pinged'([id, ...words]) {
    const ping = messageOf(words.join(' '));
    assert.ok(ping.kind === 'ping');
    return { kind: 'stream-pinged', connection: Number(id), ping };
  },
};

/** Messages and members look the same as in inputs. */
function shortened(action: GossipAction | SerfAction): object {
  return {
    ...action,
    ...('to' in action && { to: placeOf(action.to) }),
    ...('messages' in action && { messages: action.messages.map(messageText) }),
    ...('ping' in action && { ping: [messageText(action.ping)] }),
    ...('state' in action && { state: [stateText(action.state)] }),
    ...('member' in action && { member: action.member.node }),
  };
}
