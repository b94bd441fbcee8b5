import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { quoting } from '../../../support/quoting.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

/** Enters a network in which 127.0.0.1 is the only address, as on macOS. */
const ONE_ADDRESS = [
  'tools/in-own-network',
  'sh',
  '-c',
  'ip link set lo up && ip address flush dev lo && ip address add 127.0.0.1/32 dev lo && exec "$@"',
  'sh',
];

const folder = new ScratchFolder('macos');

/** A folder with a program named `node`. */
function callersNode(name: string, script: string): string {
  mkdirSync(folder.file(name));
  writeFileSync(join(folder.file(name), 'node'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return folder.file(name);
}

/** Runs a command as on macOS, where `path` decides which Node is used. */
function run(command: readonly string[], path: string, more: NodeJS.ProcessEnv = {}) {
  const [program = '', ...args] = command;
  const env = { ...process.env, ELECTION: '', REAL: '', LIKE_MACOS: '1', PATH: path, ...more };
  const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' });
  return { status, stdout, stderr };
}

const DEMO = ['tools/node', 'demo/main.ts'];
const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`;

/** Nothing listens there, so a request that goes to the proxy fails. */
const proxy = `http://127.0.0.1:${await freePort()}`;
const BEHIND_A_PROXY = {
  NODE_USE_ENV_PROXY: '1',
  NODE_OPTIONS: '--use-env-proxy',
  http_proxy: proxy,
  https_proxy: proxy,
  no_proxy: 'example.com',
};

test('on macOS and behind a proxy, the demo serves every pod, and a standby takes over', () => {
  // Creating a network takes root or user namespaces. Without them, the demo uses this machine's.
  const enter = run([...ONE_ADDRESS, 'true'], PATH).status === 0 ? ONE_ADDRESS : [];
  const { status, stdout, stderr } = run([...enter, ...DEMO], PATH, BEHIND_A_PROXY);
  assert.equal(status, 0, `${stdout}\n${stderr}`);
  assert.match(stdout, quoting('demo/summary.ts', /✔ 12 of 12 /, 'pods have their token'));
  const times = stdout.match(/(?<=token after )\d+/g)?.map(Number) ?? [];
  assert.match(stdout, new RegExp(`slowest ${Math.max(...times)} ms`));
  assert.match(stdout, /"clientToken": ?"\S{6}…"/);
  assert.match(stdout, /vault-env: DB_PASSWORD = secret.*\n.*\n +DB_PASSWORD=…\n/);
  assert.match(
    stdout,
    quoting(
      'demo/main.ts',
      /name: from-vault\.db, .*\n +✔ /,
      'its app gets the password of',
      / search /,
    ),
  );
  assert.deepEqual(
    stdout.match(/✔ .* secret\/apps\/.*/g)?.map((line) => line.split(/ {2,}/)),
    [
      ['✔ both keys', 'secret/apps/shop/db', 'read'],
      ['✔ both keys', 'secret/apps/billing/db', 'permission denied'],
      ['✔ the controllers’ token alone', 'secret/apps/shop/db', 'permission denied'],
      ['✔ the service account alone', 'secret/apps/shop/db', 'permission denied'],
    ],
  );
  assert.match(
    stdout,
    quoting('demo/summary.ts', /✔ \S+ /, 'took over', / \d+ /, 'ms after', / \S+ /, 'was killed'),
  );
  assert.match(
    stdout,
    /billing\/migrate.*\n +[!✗] .*\n +→ .*shop\/checkout.*search\/indexer.*\n +! /s,
  );
});

test('on macOS, the demo of Raft says in one line that it needs Linux', () => {
  const { status, stdout, stderr } = run(DEMO, PATH, { ELECTION: 'raft' });
  assert.deepEqual([status, stdout], [1, '']);
  assert.match(stderr, quoting('demo/main.ts', /^/, 'ELECTION=raft needs Linux:', / .*\n$/));
});

test('on macOS, the demo reports a Node.js that is too old in one line', () => {
  const old = callersNode('old', '[ "$1" = --version ] && echo v24.24.0 || echo false');
  const { status, stderr } = run(DEMO, `${old}:${process.env['PATH']}`);
  assert.equal(status, 1);
  assert.match(
    stderr,
    quoting(
      'tools/node',
      /^/,
      'too old:',
      / \S+ is v24\.24\.0: /,
      'install Node.js 26 or later',
      / .*\n$/,
    ),
  );
});

test('on macOS, the demo reports a missing Node.js in one line', () => {
  mkdirSync(folder.file('none'));
  for (const program of ['uname', 'dirname']) {
    const { stdout } = spawnSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' });
    symlinkSync(stdout.trim(), join(folder.file('none'), program));
  }
  const { status, stderr } = run(DEMO, folder.file('none'));
  assert.equal(status, 1);
  assert.match(
    stderr,
    quoting('tools/node', /^/, 'missing: node:', / /, 'install Node.js 26 or later', / .*\n$/),
  );
});
