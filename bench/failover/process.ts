/** The process that measures failovers, in a network of its own: one run for each message from its parent. */

import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_TIMES } from '../../src/controller/election/lease/messages.ts';
import { PODS, SERVERS } from '../../test/support/network/network.ts';
import { until } from '../../test/support/until.ts';
import type { Values } from '../report/figure.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import type { Rig } from '../rig/rig.ts';
import { serveParent } from '../rig/serve-parent.ts';
import { type Arrivals, startArrivals } from './arrivals.ts';
import type { Member } from './member.ts';
import { firstPush, type RunRecord, type Stretch, silenceIn, unserved } from './record.ts';
import { forgetTakeover, leaderOf, newMembers, type Run, type Stage, setStage } from './stage.ts';

/** From one pod's arrival to the next one's. */
const EVERY_MS = 50;
/** Pods are served for this time before the first fault, and after each one. */
const CALM_MS = 1_000;
const TAKEOVER_WITHIN_MS = 60_000;

/** A fault of the leader. Resolves when it has happened, before its consequences. */
type Harm = (leader: Member) => Promise<void>;

/** A takeover: the time until another controller pushed, and the stretch of it. */
interface Takeover extends Stretch {
  readonly takeoverMs: number;
}

interface Scene {
  readonly rig: Rig;
  readonly members: readonly Member[];
  readonly arrivals: Arrivals;
}

await serveParent<Run, Values>(async () => {
  const stage = await setStage(Number(process.argv[2]));
  return {
    versions: stage.rig.versions,
    answer: (run) => measure(stage, run),
    [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
  };
});

/** One run: three new controllers, and one fault after another while pods arrive. */
async function measure(stage: Stage, run: Run): Promise<Values> {
  const { rig, receiver, nextPod } = stage;
  const members = await newMembers(stage, run);
  try {
    await Promise.all(members.map((member) => member.start()));
    await settled(members);
    const arrivals = startArrivals({ kubelet: rig.kubelet, receiver, nextPod, everyMs: EVERY_MS });
    const failures = [arrivals, ...members].map(({ failed }) => failed);
    return await Promise.race([disturb({ rig, members, arrivals }), ...failures]);
  } finally {
    await Promise.all(members.map((member) => member.end('SIGKILL')));
  }
}

async function settled(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.settled(members.length)));
}

async function disturb(scene: Scene): Promise<Values> {
  await sleep(CALM_MS);
  const kill = await takeover(scene, async (leader) => leader.end('SIGKILL'));
  const stop = await takeover(scene, async (leader) => {
    leader.end('SIGTERM').catch(() => {});
  });
  const vanish = await takeover(scene, (leader) => leader.machine.unplug());
  const noVault = await takeover(scene, ({ machine }) =>
    machine.drop({ way: 'both', peer: SERVERS.vault }),
  );
  const noNodes = await takeover(scene, (leader) => cutFromNodes(leader, scene.members));
  const rolling = await restartEach(scene);
  const record = await scene.arrivals.end();
  return {
    ...takeoverValues('kill', record, kill),
    ...takeoverValues('stop', record, stop),
    ...takeoverValues('vanish', record, vanish),
    ...takeoverValues('no-vault', record, noVault),
    ...takeoverValues('no-nodes', record, noNodes),
    ...rollingValues(record, rolling),
    lost: unserved(record.pods),
  };
}

/** Only the API server and Vault stay within reach. */
async function cutFromNodes({ machine }: Member, members: readonly Member[]): Promise<void> {
  const others = members.map((one) => one.machine.address).filter((one) => one !== machine.address);
  for (const peer of [PODS, ...others]) {
    await machine.drop({ way: 'both', peer });
    await machine.drop({ way: 'both', peer, transport: 'udp' });
  }
}

async function takeover(scene: Scene, harm: Harm): Promise<Takeover> {
  const { rig, members, arrivals } = scene;
  const leader = await leaderOf(rig, members);
  await forgetTakeover(rig);
  // The leader renews its Lease this often. Faults come at random times within this interval.
  await sleep(randomInt(DEFAULT_TIMES.renewEveryMs));
  const from = monotonicMs();
  await harm(leader);
  const next = await until(
    'another controller pushes',
    () => firstPush(arrivals.pods, from, leader.machine.address),
    TAKEOVER_WITHIN_MS,
  );
  const backlog = [...arrivals.pods];
  await until(
    'the pods that have waited are served',
    () => unserved(backlog) === 0,
    TAKEOVER_WITHIN_MS,
  );
  await sleep(CALM_MS);
  const to = monotonicMs();
  await leader.revive();
  await settled(members);
  await sleep(CALM_MS);
  return { from, to, takeoverMs: next - from };
}

/** Like the rolling update of a StatefulSet: the next one is stopped when the one before is ready again. */
async function restartEach({ members }: Scene): Promise<Stretch> {
  const from = monotonicMs();
  for (const member of members) {
    await member.end('SIGTERM');
    await member.start();
  }
  await sleep(CALM_MS);
  return { from, to: monotonicMs() };
}

function takeoverValues(what: string, record: RunRecord, takeover: Takeover): Values {
  const { longestWait, duplicates } = silenceIn(record, takeover);
  return {
    [`${what}-wait`]: longestWait,
    [`${what}-takeover`]: takeover.takeoverMs,
    [`${what}-duplicates`]: duplicates,
  };
}

function rollingValues(record: RunRecord, stretch: Stretch): Values {
  const { longestWait, p99Wait, duplicates } = silenceIn(record, stretch);
  return {
    'rolling-wait': longestWait,
    'rolling-p99': p99Wait,
    'rolling-duplicates': duplicates,
  };
}
