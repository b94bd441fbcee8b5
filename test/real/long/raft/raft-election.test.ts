import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createFleet,
  electionByRaft,
  type FleetMember,
  keyedRaft,
  membersPrinted,
  startFleet,
  wholeCluster,
} from '../../../support/installation/fleet.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';

const home = await sharedInstallation({ plane: startControlPlane() });

test('S46 three controllers form one cluster with one leader, and each of them lists all', async () => {
  await using fleet = await startFleet(home, 3, { election: await keyedRaft(home) });
  const [asked] = fleet.members as [FleetMember];
  const { cluster, epoch, members } = await wholeCluster(asked);
  const names = fleet.members.map(({ name }) => name);
  assert.deepEqual(new Set(members.map(({ pod }) => pod)), new Set(names));
  assert.equal(members.find(({ isUs }) => isUs)?.pod, asked.name);
  const [leader, ...others] = members.filter(({ role }) => role === 'leader');
  assert.deepEqual(others, []);
  assert.deepEqual(
    members.filter(({ acts }) => acts),
    [leader],
  );
  for (const member of fleet.members) {
    await wholeCluster(member);
    const table = await membersPrinted(member, 'table');
    assert.ok(table.startsWith(`cluster ${cluster}, epoch ${epoch}, `), table);
    for (const name of names) assert.ok(table.includes(name), table);
    assert.match(table, new RegExp(`^${leader?.pod} .*leader, active `, 'm'));
  }
  const pod = await home.servedPod();
  for (const { name, controller } of fleet.members) {
    const minted = controller.said({ uid: pod.uid, msg: /^minted/ });
    assert.equal(minted.length, Number(name === leader?.pod));
  }
});

test('S46 without a key, if the configuration allows that, controllers form a cluster, too', async () => {
  const election = await electionByRaft({ insecure: true });
  await using fleet = await startFleet(home, 3, { election });
  for (const { controller } of fleet.members) {
    await controller.says({ level: 'warn', key: 'cluster.insecure' });
  }
  await wholeCluster(fleet.members[0] as FleetMember);
  await home.servedPod();
});

test('S40 a second process with the same raftDir exits with 1 and names it, and the first one continues', async () => {
  await using fleet = createFleet(home);
  const election = await keyedRaft(home);
  const first = await fleet.start({ election });
  await first.ready();
  const second = await fleet.start({ election, raftDir: first.raftDir });
  assert.equal(await second.controller.ended, 1);
  const inUse = quoting(
    'src/controller/raft/members/socket-file.ts',
    /^/,
    'another controller answers on',
    / (.*)\/.*: /,
    'give each a raftDir',
  );
  assert.equal(inUse.exec(lastErrorOf(second))?.[1], first.raftDir, lastErrorOf(second));
  const { members } = await wholeCluster(first, 1);
  assert.equal(members.length, 1);
});

test('S40 if raftDir cannot be created, the controller exits with 1, and says why', async () => {
  await using fleet = createFleet(home);
  const file = home.write('a-file', '');
  const election = await keyedRaft(home);
  for (const raftDir of [file, `${file}/raft`]) {
    const member = await fleet.start({ election, raftDir });
    assert.equal(await member.controller.ended, 1);
    const words = lastErrorOf(member);
    assert.ok(words.startsWith(`${raftDir}`), words);
    assert.match(
      words,
      quoting(
        'src/controller/raft/consensus/storage/storage-error.ts',
        'a file has the name of the folder',
      ),
    );
  }
});

function lastErrorOf({ controller }: FleetMember): string {
  const last = controller.said({ level: 'error' }).at(-1);
  assert.ok(last);
  assert.match(last.msg, quoting('src/bin/parts/controller.ts', /^/, 'fatal error', /: /));
  return (last['error'] as { readonly message: string }).message;
}
