import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/shared/base/clock.ts';
import type { Traffic } from '../../support/network/machine.ts';
import { PODS, SERVERS } from '../../support/network/network.ts';
import { pick, seededRandom } from '../../support/seeded-random.ts';
import type { Cluster } from './cluster.ts';
import type { Node } from './node.ts';
import { onStage, type Stage, type Told } from './stage.ts';

const ARRIVALS = 5;
const CONTROLLERS = 3;
const BLOWS = 7;

/** Ends a fault. */
type Undo = () => unknown;

/** A fault of a controller, or of what they all share. */
type Fault =
  | { kind: 'kill' | 'stop' | 'pause' | 'unplug' | 'resets'; victim: Victim }
  | { kind: 'cut'; victim: Victim; from: 'kube' | 'vault' | 'pods' | 'peers'; way: Traffic['way'] }
  | { kind: 'no-api-server' | 'no-rights' | 'vault-sealed' | 'vault-paused' }
  | { kind: 'lease'; edit: 'deleted' | 'emptied' | 'given away' };
type Victim = 'leader' | 'standby';
type OfNode = Extract<Fault, { victim: Victim }>;

/** The fault that makes each of these impossible. */
const EXCLUDED_BY: Partial<Record<Fault['kind'], Fault['kind']>> = {
  lease: 'no-api-server',
  'no-rights': 'no-api-server',
  'vault-sealed': 'vault-paused',
  'vault-paused': 'vault-sealed',
};

/**
 * Runs the random faults of that seed with three controllers while pods arrive.
 * @throws Error that says how to repeat them
 */
export async function runSeed(cluster: Cluster, t: Told, seed: number): Promise<void> {
  try {
    await onStage(cluster, t, { controllers: CONTROLLERS }, async (stage) => {
      stage.crowd.arrive(ARRIVALS);
      await stage.crowd.serves(2 * ARRIVALS);
      await strike(stage, seededRandom(seed));
    });
  } catch (cause) {
    const again = `run it again by make soak SEEDS=${seed}`;
    throw new Error(`the storm of seed ${seed}: ${again}`, { cause });
  }
}

/** Causes faults, which can overlap, and ends all of them. Each controller and server has one at a time. */
async function strike(stage: Stage, random: Random): Promise<void> {
  const between = (low: number, high: number) => Math.round(low + random() * (high - low));
  const inForce = new Set<unknown>();
  const ends: Promise<unknown>[] = [];
  const begin = async (target: unknown, forMs: number, cause: () => Promise<Undo>) => {
    inForce.add(target);
    const undo = await cause();
    const end = sleep(forMs).then(undo);
    end.then(() => inForce.delete(target)).catch(() => {});
    ends.push(end);
  };
  try {
    for (let blow = 0; blow < BLOWS; blow += 1) {
      const forMs = between(300, 9_000);
      const fault = aFault(random);
      if ('victim' in fault) {
        const holder = await stage.holderNode().catch(() => undefined);
        const free = stage.nodes.filter((one) => !inForce.has(one));
        const node = free.find((one) => (one === holder) === (fault.victim === 'leader'));
        if (node) await begin(node, forMs, () => strikeNode(stage, node, fault));
      } else if (!inForce.has(fault.kind) && !inForce.has(EXCLUDED_BY[fault.kind])) {
        await begin(fault.kind, fault.kind === 'lease' ? 0 : forMs, () => strikeAll(stage, fault));
      }
      await sleep(between(200, 4_000));
    }
  } finally {
    await Promise.allSettled(ends);
  }
  await Promise.all(ends);
}

function aFault(random: Random): Fault {
  const oneOf = <const T extends string>(...all: T[]) => pick(all, random());
  if (random() < 0.25) {
    const kind = oneOf('no-api-server', 'no-rights', 'vault-sealed', 'vault-paused', 'lease');
    return kind === 'lease' ? { kind, edit: oneOf('deleted', 'emptied', 'given away') } : { kind };
  }
  const kind = oneOf('kill', 'kill', 'stop', 'pause', 'unplug', 'resets', 'cut', 'cut', 'cut');
  const victim = oneOf('leader', 'leader', 'standby');
  if (kind !== 'cut') return { kind, victim };
  const from = oneOf('kube', 'kube', 'vault', 'pods', 'peers');
  return { kind, victim, from, way: oneOf('in', 'out', 'both') };
}

async function strikeNode({ harm }: Stage, node: Node, fault: OfNode): Promise<Undo> {
  const repair = () => harm.repair(node);
  switch (fault.kind) {
    case 'kill':
    case 'stop':
      await node[fault.kind]();
      return () => node.start();
    case 'pause':
      node.signal('SIGSTOP');
      return () => node.signal('SIGCONT');
    case 'unplug':
      await harm.unplug(node);
      return repair;
    case 'resets':
      await harm.forgeResets(node);
      return repair;
    case 'cut': {
      const { from, way } = fault;
      if (from === 'peers') await harm.cutPeers(node, way);
      else await harm.cut(node, { way, peer: from === 'pods' ? PODS : SERVERS[from] });
      return repair;
    }
  }
}

async function strikeAll(stage: Stage, fault: Exclude<Fault, OfNode>): Promise<Undo> {
  const { harm, lease } = stage;
  switch (fault.kind) {
    case 'no-api-server':
      return await harm.killApiServer();
    case 'no-rights':
      return await harm.takeRights();
    case 'vault-sealed':
      return await harm.sealVault();
    case 'vault-paused':
      return harm.pauseVault();
    case 'lease': {
      harm.note(`the Lease is ${fault.edit}`);
      const spec = { holderIdentity: fault.edit === 'emptied' ? '' : 'unknown_1' };
      // There may be none at the moment.
      await (fault.edit === 'deleted' ? lease.delete() : lease.edit({ spec })).catch(() => {});
      return () => {};
    }
  }
}
