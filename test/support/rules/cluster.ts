import assert from 'node:assert/strict';
import { createClusterCore } from '../../../src/controller/raft/cluster/cluster-core.ts';
import {
  type ClusterInput,
  type ClusterMember,
  DEFAULT_CLUSTER_TIMES,
} from '../../../src/controller/raft/cluster/cluster-io.ts';
import type { ClusterLease } from '../../../src/controller/raft/cluster/cluster-lease.ts';
import type { RaftStatus } from '../../../src/controller/raft/consensus/core/raft-io.ts';
import type {
  ClusterName,
  ServerInfo,
} from '../../../src/controller/raft/consensus/raft-messages.ts';
import { apiServerInputs } from './lease.ts';
import { type Inputs, option, type Subject, type Words } from './rules.ts';

/** A cluster core whose pod, server and identity are `us`. */
export function clusterCore(_given: Words, random: () => number): Subject<ClusterInput> {
  let count = 0;
  const us = { identity: 'us', node: `${ipOf('us')}:0`, podIp: ipOf('us') };
  const settings = { ...DEFAULT_CLUSTER_TIMES, ...us, raftAddress: addressOf('us') };
  const core = createClusterCore({ ...settings, newClusterId: () => `New${++count}` }, undefined);
  /** The status of the server. The core gets it again at each wake, as from its owner. */
  let status: Words | undefined;
  const inputs: Inputs<ClusterInput> = {
    ...apiServerInputs(toLease),
    wake: (_, now) => (status ? { kind: 'raft', status: toStatus(status, now) } : { kind: 'wake' }),
    leave: () => ({ kind: 'leave' }),
    pods: (pods) => ({ kind: 'pods', ips: pods[0] === 'unknown' ? undefined : pods.map(ipOf) }),
    members: (words) => ({ kind: 'members', members: words.map(toMember) }),
    opened([name = '', content]) {
      const cluster = toCluster(name) ?? assert.fail('no cluster');
      return { kind: 'opened', cluster, serverId: 'us', isEmpty: content === 'empty' };
    },
    raft(words, now) {
      status = words[0] === 'down' ? undefined : words;
      return { kind: 'raft', status: status && toStatus(status, now) };
    },
  };
  const step = (input: ClusterInput, now: number) => {
    const actions = core.step(input, now, random());
    if (actions.some(({ kind }) => kind === 'stop')) status = undefined;
    return actions;
  };
  return { ...core, inputs, step };
}

/** Each name is a pod, a server and a gossip member. `us` is the first. */
const NAMES = ['us', 'b', 'c', 'd', 'e', 'f', 'g'];

function ipOf(pod: string): string {
  const number = Number.isNaN(Number(pod)) ? NAMES.indexOf(pod) + 1 : Number(pod);
  assert.ok(number > 0, `there is no pod ${pod}`);
  return `10.0.0.${number}`;
}

function addressOf(pod: string): string {
  return `${ipOf(pod)}:1`;
}

/** `A.2` is the second epoch of cluster A; `-`: none. */
function toCluster(text: string): ClusterName | undefined {
  const [id = '', epoch] = text.split('.');
  return epoch === undefined ? undefined : { id, epoch: Number(epoch) };
}

/** `5 A.1 by=b`, `5 A.1 by=b suspect=c`, `5 A.1 ended`, `5 damaged`. */
function toLease([version = '', ...words]: Words): ClusterLease {
  return {
    uid: option(words, 'uid') ?? 'u',
    version,
    cluster: toCluster(words[0] ?? ''),
    holder: option(words, 'by'),
    suspectedBy: option(words, 'suspect'),
  };
}

/** `b` is alive without a cluster, `b/A.1/data` has one, `b/A.1/leaving` leaves, `?9` has no tags, `b@9` has pod 9. */
function toMember(word: string): ClusterMember {
  const [who = '', cluster = '-', ...flags] = word.split('/');
  const [name = '', pod = name] = who.split('@');
  if (name.startsWith('?')) {
    const podIp = ipOf(name.slice(1));
    return { node: `${podIp}:0`, podIp, status: 'alive', server: undefined };
  }
  const statuses = ['left', 'failed', 'leaving'] as const;
  return {
    node: `${ipOf(pod)}:0`,
    podIp: ipOf(pod),
    status: statuses.find((status) => flags.includes(status)) ?? 'alive',
    server: {
      serverId: name,
      raftAddress: addressOf(pod),
      cluster: toCluster(cluster),
      hasData: flags.includes('data'),
      isLeaving: flags.includes('says-leaving'),
    },
  };
}

/** `leader voters=us,b nonvoters=c pending behind=c silent=b@700`, `follower of=b voters=b,us`, `follower`. */
function toStatus([role = '', ...words]: Words, now: number): RaftStatus {
  const isLeader = role === 'leader';
  const list = (name: string) => option(words, name)?.split(',') ?? [];
  const servers = [
    ...list('voters').map((word) => toServer(word, 'voter')),
    ...list('nonvoters').map((word) => toServer(word, 'nonvoter')),
  ];
  const commit = 100;
  const silent = new Map(list('silent').map((word) => word.split('@') as [string, string]));
  const peer = ({ id }: ServerInfo) => ({
    id,
    match: list('behind').includes(id) ? 10 : commit,
    contactAt: Number(silent.get(id) ?? now),
  });
  return {
    term: 1,
    role: isLeader ? 'leader' : 'follower',
    leader: isLeader ? 'us' : option(words, 'of'),
    heardAt: undefined,
    commit,
    lastIndex: commit,
    snapshotIndex: 0,
    configuration: { servers },
    configurationIndex: Number(option(words, 'index') ?? 1),
    canChange: isLeader && !words.includes('pending'),
    transferTo: option(words, 'transfer'),
    leadsUntil: isLeader ? now + 500 : undefined,
    peers: isLeader ? servers.filter(({ id }) => id !== 'us').map(peer) : [],
  };
}

function toServer(word: string, suffrage: ServerInfo['suffrage']): ServerInfo {
  const [id = '', pod = id] = word.split('@');
  return { id, address: addressOf(pod), suffrage };
}
