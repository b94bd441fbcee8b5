import type {
  SerfCodec,
  SerfMessage,
  SerfState,
} from '../../../../src/controller/raft/gossip/serf/serf-io.ts';
import { bytes, textOf } from './message-text.ts';

/**
 * Serf's messages as text for scripts: `join b 3`, `leave b 4`, and a state as `time=3 of=a:1,b:2 left=c`.
 */
export const textCodec: SerfCodec = {
  encode: (message) => bytes(serfText(message)),
  decode: (payload) => serfMessageOf(textOf(payload)),
  encodeState: (state) => bytes(serfStateText(state)),
  decodeState: (state) => serfStateOf(textOf(state)),
};

function serfText(message: SerfMessage): string {
  return `${message.kind} ${message.node} ${message.time}`;
}

function serfMessageOf(text: string): SerfMessage | undefined {
  const [kind, node = '', time = ''] = text.split(' ');
  return kind === 'join' || kind === 'leave' ? { kind, node, time: Number(time) } : undefined;
}

function serfStateText(state: SerfState): string {
  const { time, statusTimes, left } = state;
  const times = [...statusTimes].map(([node, at]) => `${node}:${at}`).join(',');
  return [
    `time=${time}`,
    `of=${times}`,
    ...(left.length === 0 ? [] : [`left=${left.join(',')}`]),
  ].join(' ');
}

function serfStateOf(text: string): SerfState | undefined {
  const parts = new Map(text.split(' ').map((part) => toPair(part, '=')));
  if (!parts.has('time')) return undefined;
  const listOf = (name: string) => parts.get(name)?.split(',').filter(Boolean) ?? [];
  return {
    time: Number(parts.get('time')),
    statusTimes: new Map(
      listOf('of')
        .map((each) => toPair(each, ':'))
        .map(([a, b]) => [a, Number(b)]),
    ),
    left: listOf('left'),
  };
}

/** Splits at the last colon, because names such as `10.0.0.1:7946` have one, too. */
function toPair(text: string, between: string): [string, string] {
  const at = between === ':' ? text.lastIndexOf(between) : text.indexOf(between);
  return [text.slice(0, at), text.slice(at + 1)];
}
