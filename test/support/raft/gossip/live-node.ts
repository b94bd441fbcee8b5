import { createSecretKey, type KeyObject, randomBytes } from 'node:crypto';
import type { TestContext } from 'node:test';
import { startGossipNode } from '../../../../src/controller/raft/gossip/node/gossip-node.ts';
import type {
  GossipNodeDeps,
  NodeReport,
} from '../../../../src/controller/raft/gossip/node/node-deps.ts';
import type {
  SerfChange,
  SerfMember,
} from '../../../../src/controller/raft/gossip/serf/serf-io.ts';
import { decodeTags, encodeTags } from '../../../../src/controller/raft/gossip/wire/serf-codec.ts';
import { systemClock, systemRandom } from '../../../../src/shared/base/clock.ts';
import { hostPort } from '../../../../src/shared/base/ip.ts';
import { freePort } from '../../real/process/free-port.ts';

export const LOOPBACK = '127.0.0.1';

/** A member on loopback, and its reports. */
export type LiveNode = Awaited<ReturnType<typeof aLiveNode>>;

/** Starts a member on a free port. It stops with the test. */
export async function aLiveNode(t: TestContext, overrides: Partial<GossipNodeDeps> = {}) {
  const { endpoint = { host: LOOPBACK, port: await freePort() } } = overrides;
  const { host: address, port } = endpoint;
  const name = hostPort(address, port);
  const reports: NodeReport[] = [];
  const changes: string[] = [];
  const node = await startGossipNode({
    node: name,
    endpoint,
    bind: { port, address, portKey: 'cluster.gossipPort' },
    meta: tagged({ role: 'controller' }),
    label: '',
    keyring: () => undefined,
    clock: systemClock,
    random: systemRandom,
    randomBytes,
    member: (change: SerfChange, member) => changes.push(`${change} ${member.node}`),
    report: (report) => report.kind !== 'stalled' && reports.push(report),
    ...overrides,
  });
  t.after(() => node[Symbol.dispose]());
  const member = (wanted: string) => node.members().find((one) => one.node === wanted);
  return {
    node,
    name,
    endpoint,
    /** All reports except `stalled`, which only means that the machine is busy. */
    reports,
    /** The reported changes as `change name`, in order. */
    changes,
    member,
    status: (wanted: string) => member(wanted)?.status,
    tags: (wanted: string) => tagsOf(member(wanted)),
    /** The reasons for dropped input, in order. */
    dropped: () => reports.flatMap((one) => (one.kind === 'dropped' ? [one.reason] : [])),
  };
}

export function tagged(tags: Readonly<Record<string, string>>): Uint8Array {
  return encodeTags(new Map(Object.entries(tags)));
}

export function aGossipKey(byte: number): KeyObject {
  return createSecretKey(Buffer.alloc(32, byte));
}

function tagsOf(member: SerfMember | undefined): Record<string, string> | undefined {
  return member && Object.fromEntries(decodeTags(member.meta));
}
