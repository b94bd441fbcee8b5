import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, rename, stat, writeFile } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  AskMembersError,
  askMembers,
} from '../../../../../src/controller/raft/members/run-members.ts';
import { serveMembers } from '../../../../../src/controller/raft/members/serve-members.ts';
import { RaftDirInUseError } from '../../../../../src/controller/raft/members/socket-file.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { aMember, aView } from '../../../../support/raft/members.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { until, within } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const VIEW = aView(aMember());
const view = () => VIEW;

const aRaftDir = () => new ScratchFolder('members').path;

async function listening(path: string, onSocket: (socket: Socket) => void): Promise<Server> {
  const server = createServer(onSocket);
  server.listen({ path });
  await within('it listens', once(server, 'listening'));
  return server;
}

/** The socket of a process that was killed before it could remove it. */
async function leaveSocket(raftDir: string): Promise<void> {
  const path = join(raftDir, 'members.sock');
  const server = await listening(path, () => {});
  await rename(path, `${path}.kept`);
  server.close();
  await within('it is closed', once(server, 'close'));
  await rename(`${path}.kept`, path);
}

test('a controller answers with its present members', async () => {
  const raftDir = join(aRaftDir(), 'not', 'there yet');
  let term = 0;
  using _ = await serveMembers({ raftDir, view: () => ({ ...VIEW, term: ++term }) });
  assert.deepEqual(await askMembers(raftDir, systemClock), { ...VIEW, term: 1 });
  assert.deepEqual(await askMembers(raftDir, systemClock), { ...VIEW, term: 2 });
});

test("only the controller's own user can connect", async () => {
  const raftDir = join(aRaftDir(), 'own');
  using _ = await serveMembers({ raftDir, view });
  assert.equal((await stat(raftDir)).mode & 0o777, 0o700);
  assert.equal((await stat(join(raftDir, 'members.sock'))).mode & 0o777, 0o600);
});

test('a second process cannot use the directory while the first one answers', async () => {
  const raftDir = aRaftDir();
  const first = await serveMembers({ raftDir, view });
  await assert.rejects(serveMembers({ raftDir, view }), {
    name: 'RaftDirInUseError',
    message: /another controller answers on .*members\.sock: .* raftDir/,
  });
  assert.deepEqual(await askMembers(raftDir, systemClock), VIEW);
  first[Symbol.dispose]();
  using _ = await serveMembers({ raftDir, view });
  assert.deepEqual(await askMembers(raftDir, systemClock), VIEW);
});

test('the socket of a killed process is removed', async () => {
  const raftDir = aRaftDir();
  await leaveSocket(raftDir);
  await assert.rejects(askMembers(raftDir, systemClock), /ECONNREFUSED/);
  using _ = await serveMembers({ raftDir, view });
  assert.deepEqual(await askMembers(raftDir, systemClock), VIEW);
  assert.deepEqual(await readdir(raftDir), ['members.sock']);
});

test('if two processes find such a socket at the same time, one of them gets the directory', async (t) => {
  for (let round = 0; round < 30; round += 1) {
    const raftDir = aRaftDir();
    await leaveSocket(raftDir);
    const starts = await Promise.allSettled([1, 2].map(() => serveMembers({ raftDir, view })));
    t.after(() => {
      for (const start of starts) if (start.status === 'fulfilled') start.value[Symbol.dispose]();
    });
    const refused = starts.filter((start) => start.status === 'rejected');
    assert.deepEqual(
      refused.map(({ reason }) => reason instanceof RaftDirInUseError),
      [true],
    );
    assert.deepEqual(await askMembers(raftDir, systemClock), VIEW);
  }
});

test('if the socket cannot be created, the error says why', async () => {
  const raftDir = aRaftDir();
  const [file, long] = [join(raftDir, 'members.sock'), join(raftDir, 'x'.repeat(90))];
  await writeFile(file, 'kept');
  const CASES = [
    [raftDir, /members\.sock is not a socket: remove it/],
    [long, /limited to 107 bytes: choose a shorter raftDir/],
    [join(file, 'within'), /members\.sock/],
  ] as const;
  for (const [place, words] of CASES) {
    await assert.rejects(serveMembers({ raftDir: place, view }), {
      name: 'StorageError',
      message: words,
    });
  }
  assert.equal((await stat(file)).size, 4);
});

const NO_ANSWERS: readonly (readonly [what: string, onSocket: (socket: Socket) => void])[] = [
  ['hangs up', (socket) => socket.destroy()],
  ['says something else', (socket) => socket.end('SSH-2.0-OpenSSH_9.6\r\n')],
];

for (const [what, onSocket] of NO_ANSWERS) {
  test(`a process that ${what} is no valid answer`, async (t) => {
    const raftDir = aRaftDir();
    const server = await listening(join(raftDir, 'members.sock'), onSocket);
    t.after(() => server.close());
    await assert.rejects(askMembers(raftDir, systemClock), AskMembersError);
  });
}

test('a controller that hangs is a timeout', async (t) => {
  const raftDir = aRaftDir();
  const clock = virtualClock();
  let asked: Socket | undefined;
  const server = await listening(join(raftDir, 'members.sock'), (socket) => {
    asked = socket;
  });
  t.after(() => server.close());
  const answer = assert.rejects(askMembers(raftDir, clock), /no answer within 5 s/);
  await until('it is asked', () => asked);
  clock.advance(5_000);
  await within('it gives up', answer);
});

test('without a controller, the error says what to do', async () => {
  const raftDir = aRaftDir();
  await assert.rejects(
    askMembers(raftDir, systemClock),
    /ENOENT.*: run this command in the pod of a running/,
  );
});
