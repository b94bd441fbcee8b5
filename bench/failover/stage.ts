import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LEASE_ANNOTATION } from '../../src/shared/kube/leader-lease.ts';
import { type ServicePod, serviceEndpoints } from '../../test/support/kubelet/service-endpoints.ts';
import type { Machine } from '../../test/support/network/machine.ts';
import { createNetwork, SERVERS } from '../../test/support/network/network.ts';
import { until } from '../../test/support/until.ts';
import { POD_NAMESPACE } from '../rig/names.ts';
import type { BenchPod } from '../rig/pods.ts';
import { type Receiver, startReceiver } from '../rig/receiver.ts';
import { type Rig, startRig } from '../rig/rig.ts';
import { ourSubject } from '../subjects/ours.ts';
import { createMember, type Member } from './member.ts';

export type Election = 'lease' | 'raft';

export interface Run {
  readonly election: Election;
  /** An empty folder for the output and the files of the controllers. */
  readonly folder: string;
}

/** Real servers on a network with three machines, for all runs. */
export interface Stage extends AsyncDisposable {
  readonly rig: Rig;
  readonly receiver: Receiver;
  readonly machines: readonly Machine[];
  readonly nextPod: () => BenchPod;
}

/** The start of the machines' addresses. */
const MACHINES = '10.213.';
/** How long the controllers take to see a change of the Lease. */
const SEEN_WITHIN_MS = 200;

/** @throws Error in one line if this process has no network of its own */
export async function setStage(initPort: number): Promise<Stage> {
  const network = await createNetwork();
  await using undo = new AsyncDisposableStack();
  const receiver = undo.use(await startReceiver(initPort, MACHINES));
  const rig = undo.use(await startRig({ initPort, addresses: SERVERS }));
  const machines = [await network.machine(), await network.machine(), await network.machine()];
  let pods = 0;
  const nextPod = () => {
    pods += 1;
    return { name: `pod-${pods}`, ip: network.anotherPodAddress() };
  };
  const kept = undo.move();
  return { rig, receiver, machines, nextPod, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** Removes the Leases and pods of the run before, and prepares a controller on each machine. */
export async function newMembers({ rig, machines }: Stage, run: Run): Promise<Member[]> {
  const { folder, election } = run;
  await rig.api.request('DELETE', leases(rig));
  await rig.api.request('DELETE', `/api/v1/namespaces/${POD_NAMESPACE}/pods?gracePeriodSeconds=0`);
  const keyFile = join(folder, 'cluster.key');
  writeFileSync(keyFile, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
  const listed = new Set<ServicePod>();
  const writeEndpoints = serviceEndpoints(rig.api, rig.home);
  return machines.map((machine) => {
    const setListed = (isListed: boolean) => {
      if (isListed) listed.add(machine);
      else listed.delete(machine);
      return writeEndpoints([...listed]);
    };
    const raftDir = join(folder, `${machine.name}-raft`);
    const raft = election === 'raft' ? { keyFile, raftDir } : undefined;
    return createMember({ rig, subject: ourSubject(), machine, setListed, raft, folder });
  });
}

export function leaderOf(rig: Rig, members: readonly Member[]): Promise<Member> {
  const lease = `${leases(rig)}/${rig.home.service}`;
  return until('one of the controllers holds the Lease', async () => {
    const { spec } = await rig.api.request<{ spec: { holderIdentity?: string } }>('GET', lease);
    return members.find(({ name }) => name === spec.holderIdentity?.split('_')[0]);
  });
}

/** Makes the Lease look as it does half a minute after a takeover. Earlier, peers cannot speed up the next one. */
export async function forgetTakeover(rig: Rig): Promise<void> {
  const lease = `${leases(rig)}/${rig.home.service}`;
  const metadata = { annotations: { [LEASE_ANNOTATION.takenByProbe]: null } };
  await rig.api.request('PATCH', lease, { metadata }, 'application/merge-patch+json');
  await sleep(SEEN_WITHIN_MS);
}

function leases({ home }: Rig): string {
  return `/apis/coordination.k8s.io/v1/namespaces/${home.namespace}/leases`;
}
