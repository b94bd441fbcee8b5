import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  MembersView,
  MemberView,
} from '../../../../src/controller/raft/members/members-view.ts';
import {
  clusterKey,
  clusterSeen,
  electionByRaft,
  type Fleet,
  type FleetMember,
  membersPrinted,
  startFleet,
  wholeCluster,
} from '../../../support/installation/fleet.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import { leaks } from '../../../support/installation/secrets.ts';
import { quoting } from '../../../support/quoting.ts';
import { replaceFile } from '../../../support/real/scratch-folder.ts';
import { sampleOf } from '../../../support/telemetry/read-metrics.ts';
import { until } from '../../../support/until.ts';

const [OLD, NEW, FOREIGN] = [clusterKey(), clusterKey(), clusterKey()];
/** The reason with which messages without the cluster's key are counted. */
const DROPS = [
  { protocol: 'gossip', reason: 'unreadable' },
  { protocol: 'gossip', reason: 'label' },
  { protocol: 'raft', reason: 'stranger' },
] as const;
const OBJECTS = quoting(
  'src/controller/raft/reports/log-cluster-report.ts',
  /^/,
  'another controller considers this Raft cluster lost',
);

const home = await sharedInstallation();
const keyFile = home.file('cluster.key');
const election = await electionByRaft({ keyFile });

test('S46 keys are rotated while all controllers run: the leader stays, no controller is rejected, and one with only the new key can join', async () => {
  await using fleet = await aCluster();
  const before = await whole(fleet);
  for (const keys of [[OLD, NEW], [NEW, OLD], [NEW]]) await rotate(fleet, keys);
  for (const member of fleet.members) assert.equal(await drops(member), 0, member.name);
  const after = await whole(fleet);
  assert.deepEqual(leadership(after), leadership(before));
  const next = await fleet.start({ election });
  await next.ready();
  await clusterSeen(next, 'itself in the same cluster', (view) => {
    const us = view.members.find(({ isUs }) => isUs);
    return view.cluster === before.cluster && us?.role === 'nonvoter';
  });
});

test('S40 S46 a controller with another key cannot join, is counted, and cannot end the cluster', async () => {
  await using fleet = await aCluster();
  const before = await whole(fleet);
  const members = [...fleet.members];
  const cluster = { ...election.cluster, keyFile: home.write('foreign.key', FOREIGN) };
  const stranger = await fleet.start({ election: { ...election, cluster } });
  for (const member of members) {
    await until(`${member.name} drops what it says`, async () => (await drops(member)) > 0);
  }
  // It sees no member with data, and considers the cluster lost after half a minute.
  await stranger.controller.says({ level: 'warn', cause: 'data-lost' }, 60_000);
  await until('the one that leads objects', () =>
    members.some(({ controller }) => controller.said({ msg: OBJECTS }).length > 0),
  );
  const { cluster: id, epoch } = await whole(fleet);
  assert.deepEqual({ id, epoch }, { id: before.cluster, epoch: before.epoch });
  const alone = JSON.parse(await membersPrinted(stranger, 'json')) as MembersView;
  assert.deepEqual(
    alone.members.map(({ pod, role, acts }) => ({ pod, role, acts })),
    [{ pod: stranger.name, role: 'joining', acts: false }],
  );
  const pod = await home.servedPod();
  assert.deepEqual(stranger.controller.said({ uid: pod.uid, msg: /^minted/ }), []);
});

test('S41 the leader is killed, and another controller of the cluster serves the next pod', async () => {
  await using fleet = await aCluster();
  const killed = leaderOf(await whole(fleet))?.pod;
  const others = fleet.members.filter(({ name }) => name !== killed);
  await fleet.members.find(({ name }) => name === killed)?.controller.kill();
  const pod = await home.servedPod();
  const minted = others.flatMap(({ controller }) =>
    controller.said({ uid: pod.uid, msg: /^minted/ }),
  );
  assert.equal(minted.length, 1);
});

test('no program printed a key', () => {
  assert.deepEqual(leaks([OLD, NEW, FOREIGN], home.printed.all()), []);
});

async function aCluster(): Promise<Fleet> {
  replaceFile(keyFile, OLD);
  return await startFleet(home, 3, { election });
}

/** The cluster as its first controller sees it. */
function whole({ members: [member] }: Fleet): Promise<MembersView> {
  assert.ok(member);
  return wholeCluster(member);
}

function leaderOf({ members }: MembersView): MemberView | undefined {
  return members.find(({ role }) => role === 'leader');
}

/** Each election begins another term. */
function leadership(view: MembersView) {
  const { cluster, epoch, term } = view;
  return { cluster, epoch, term, leader: leaderOf(view)?.id };
}

/** Each controller re-reads the file from time to time. */
async function rotate({ members }: Fleet, keys: readonly string[]): Promise<void> {
  const readings = () =>
    members.map(
      ({ controller }) =>
        controller.said({
          msg: quoting(
            'src/controller/raft/election/cluster-keys-file.ts',
            /^/,
            'loaded the new cluster keys',
          ),
        }).length,
    );
  const before = readings();
  replaceFile(keyFile, keys.join('\n'));
  await until('all have read the keys', () =>
    readings().every((now, at) => now > Number(before[at])),
  );
}

/** The number of messages that were dropped because of a wrong key. */
async function drops(member: FleetMember): Promise<number> {
  const metrics = await member.metrics();
  const counts = DROPS.map((labels) => sampleOf(metrics, 'cluster_dropped_total', labels));
  return counts.reduce<number>((sum, count) => sum + (count ?? Number.NaN), 0);
}
