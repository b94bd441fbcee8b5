import { randomBytes } from 'node:crypto';
import type { MembersView } from '../../../src/controller/raft/members/members-view.ts';
import { type ServicePod, serviceEndpoints } from '../kubelet/service-endpoints.ts';
import { Program } from '../program.ts';
import { freePort } from '../real/process/free-port.ts';
import { scrape } from '../telemetry/scrape.ts';
import { until } from '../until.ts';
import { type ConfigChange, freePorts } from './config.ts';
import type { Controller } from './controller.ts';
import type { Installation, ProgramChoice } from './installation.ts';
import { builtProgram } from './programs.ts';

/** The part of the controllers' configuration about the election. */
export type ElectionConfig = NonNullable<ConfigChange['election']>;

/** One of several controllers, as a pod of the Service. */
export interface FleetMember extends ServicePod {
  /** Its configuration file. */
  readonly config: string;
  readonly raftDir: string;
  readonly controller: Controller;
  /** Waits until it leads, or could become the leader. */
  ready(): Promise<void>;
  /** Its metrics, as Prometheus reads them. */
  metrics(): Promise<string>;
}

/** Raft, with the same ports for all. The test sets the rest of `cluster`. */
export async function electionByRaft(cluster: object): Promise<ElectionConfig> {
  const ports = { gossipPort: await freePort(), raftPort: await freePort() };
  return { election: 'raft', cluster: { ...ports, ...cluster } };
}

/** A key of a cluster, as from `openssl rand -base64 32`. */
export function clusterKey(): string {
  return randomBytes(32).toString('base64');
}

/** Raft with a new key. */
export function keyedRaft(home: Installation): Promise<ElectionConfig> {
  return electionByRaft({ keyFile: home.write('cluster.key', `${clusterKey()}\n`) });
}

export interface MemberWish extends ProgramChoice {
  readonly election: ElectionConfig;
  /** By default one of its own. */
  readonly raftDir?: string;
}

/** Several controllers of one installation. Disposing stops them. */
export interface Fleet extends AsyncDisposable {
  readonly members: readonly FleetMember[];
  /** Starts another one, and adds it to the Service. */
  start(wish: MemberWish): Promise<FleetMember>;
}

/** Starts several at the same moment. Resolves when they are ready. */
export async function startFleet(
  home: Installation,
  count: number,
  wish: MemberWish,
): Promise<Fleet> {
  await using undo = new AsyncDisposableStack();
  const fleet = undo.use(createFleet(home));
  await Promise.all(Array.from({ length: count }, () => fleet.start(wish)));
  await Promise.all(fleet.members.map((member) => member.ready()));
  undo.move();
  return fleet;
}

export function createFleet(home: Installation): Fleet {
  const members: FleetMember[] = [];
  let count = 0;
  const publish = serviceEndpoints(home.servers.plane, home.servers.home);
  return {
    members,
    async start(wish) {
      const pod = { name: `kubernetes-vault-${count}`, address: home.anotherIp() };
      count += 1;
      const member = await startMember(home, pod, wish);
      members.push(member);
      await publish(members);
      return member;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map(({ controller }) => controller.stop()));
      await publish([]);
    },
  };
}

async function startMember(
  home: Installation,
  pod: ServicePod,
  { election, raftDir = home.file(`raft-${pod.address}`), ...program }: MemberWish,
): Promise<FleetMember> {
  const ports = await freePorts();
  const config = home.writeConfig({ election, ports, raftDir });
  const environment = { HOSTNAME: pod.name, POD_IP: pod.address };
  const controller = await home.startWithFile(config, { ...program, environment });
  const at = (port: number, path: string) => `http://127.0.0.1:${port}${path}`;
  return {
    ...pod,
    ...{ config, raftDir, controller },
    async ready() {
      const isReady = async () => (await fetch(at(ports.health, '/readyz'))).ok;
      await controller.reaches(`${pod.name} is ready`, isReady);
    },
    metrics: async () => (await scrape(at(ports.metrics, '/metrics'))).text,
  };
}

/** What `kubernetes-vault members` prints in the pod of this controller. */
export async function membersPrinted(
  { config }: Pick<FleetMember, 'config'>,
  output: 'json' | 'table',
): Promise<string> {
  const args = ['members', '--config', config, '--output', output];
  const file = builtProgram('kubernetes-vault');
  const program = new Program({ name: 'members', file, args, environment: {} });
  const code = await program.ended;
  if (code === 0) return program.printed;
  throw new Error(`members ended with ${code}: ${program.printed}`);
}

/** Waits until the cluster has the wanted state, as this controller sees it. */
export function clusterSeen(
  member: FleetMember,
  what: string,
  isWanted: (view: MembersView) => boolean,
): Promise<MembersView> {
  return until(
    `${member.name} sees ${what}`,
    async () => {
      const view: MembersView = JSON.parse(await membersPrinted(member, 'json'));
      return isWanted(view) && view;
    },
    20_000,
  );
}

/** Waits until the cluster has all its voters and a leader, as this controller sees it. */
export function wholeCluster(member: FleetMember, voters = 3): Promise<MembersView> {
  return clusterSeen(member, `${voters} voters, one of which leads`, ({ members }) => {
    const found = members.filter(({ role }) => role === 'leader' || role === 'voter');
    return found.length === voters && members.some(({ acts }) => acts);
  });
}
