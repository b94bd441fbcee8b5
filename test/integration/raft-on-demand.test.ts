import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type ElectionConfig, electionByRaft } from '../support/installation/fleet.ts';
import { sharedInstallation } from '../support/installation/installation.ts';

/** Prints the name of each file that the program loads. */
const TELL = `
  import { registerHooks } from 'node:module';
  registerHooks({ load(url, context, next) { console.log('LOADED ' + url); return next(url, context); } });`;
const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(TELL)}`;

const home = await sharedInstallation();

/** The files that a controller has loaded when it leads. */
async function filesOfLeader(election: ElectionConfig): Promise<string[]> {
  const environment = { HOSTNAME: 'kubernetes-vault-0', POD_IP: '127.0.0.1', NODE_OPTIONS };
  await using controller = await home.startController({ election }, { environment });
  await controller.says({ msg: /^this controller became the leader/ });
  return [...controller.printed.matchAll(/^LOADED file:\/\/(.*)$/gm)].map(([, file = '']) => file);
}

/** Whether it contains the code that writes the file of Raft. */
const hasRaft = (file: string) => readFileSync(file, 'utf8').includes('raft.log');

test('a controller that elects by the Lease does not load the election by Raft', async () => {
  const files = await filesOfLeader({ election: 'lease' });
  assert.ok(files.length > 0);
  assert.deepEqual(files.filter(hasRaft), []);
});

test('a controller that elects by Raft loads it', async () => {
  const files = await filesOfLeader(await electionByRaft({ insecure: true }));
  assert.equal(files.filter(hasRaft).length, 1);
});
