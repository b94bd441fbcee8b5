/** A pod that finds no controller says so in its termination message, which `kubectl describe pod` shows. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { stoppable } from '../../../src/shared/base/clock.ts';
import type { Environment } from '../../../src/shared/base/user-text.ts';
import { virtualPod } from '../../support/init/virtual-pod.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const FINDING = /every controller refuses its connections.*Ask your platform team/;
const REFUSING = `127.0.0.1:${await freePort()}`;

/** The pod's connections are real, and its time is virtual. */
function aPod(more: Environment = {}) {
  const folder = new ScratchFolder('missing-controllers');
  const [volume, state] = [folder.file('volume'), folder.file('state')];
  for (const path of [volume, state]) mkdirSync(path);
  writeFileSync(folder.file('jwt'), 'jwt');
  const time = virtualClock();
  const clock = stoppable(time);
  const environment = {
    CREDENTIALS_PATH: volume,
    CONTROLLERS_ADDRESS: REFUSING,
    VAULT_ROLE_ID: '',
    VAULT_ROLE_ID_LOGIN: 'role-id',
    VAULT_APPROLE: 'shop',
    VAULT_LOGIN_TOKEN_FILE: folder.file('jwt'),
    WAIT_FOR_SECRETS: 'true',
    ...(more['KEEP_RENEWING'] && { STATE_PATH: state }),
    ...more,
  };
  const vault = { send: () => new Promise<never>(() => {}), close() {} };
  return {
    state,
    files: () => readdirSync(volume),
    start: () => virtualPod({ clock, vault, environment, exchangesPushes: true }),
    async advanceSeconds(seconds: number) {
      for (let step = 0; step < seconds * 4; step += 1) {
        await time.advanceAsync(250);
        await nextTurn();
      }
    },
    [Symbol.dispose]() {
      clock.stop();
      folder.remove();
    },
  };
}

for (const [kind, environment] of [
  ['an ordinary init container', {}],
  ['a sidecar', { KEEP_RENEWING: 'true' }],
] as const) {
  test(`${kind} that finds no controller exits once, and then keeps waiting`, async () => {
    using pod = aPod(environment);
    const first = pod.start();
    await pod.advanceSeconds(15);
    assert.equal(first.end(), undefined);
    await pod.advanceSeconds(15);
    assert.equal(first.end(), 1);
    assert.match(first.termination() ?? '', FINDING);

    const second = pod.start();
    await pod.advanceSeconds(120);
    assert.equal(second.end(), undefined);
    assert.match(second.saidAt('warn').join(), FINDING);
  });
}

test('a Job only logs that it finds no controller, because an exit would fail it', async () => {
  using pod = aPod({ WAIT_FOR_SECRETS: '' });
  const run = pod.start();
  await pod.advanceSeconds(60);
  assert.deepEqual([run.end(), pod.files()], [undefined, []]);
  assert.match(run.saidAt('warn').join(), FINDING);
});

test('a sidecar whose app may be running does not exit', async () => {
  using pod = aPod({ KEEP_RENEWING: 'true' });
  writeFileSync(`${pod.state}/started.json`, '{"version":1}');
  const run = pod.start();
  await pod.advanceSeconds(60);
  assert.equal(run.end(), undefined);
});

test('a pod that has had a push does not blame the controllers', async () => {
  using pod = aPod();
  const run = pod.start();
  await pod.advanceSeconds(1);
  void run.push();
  await pod.advanceSeconds(60);
  assert.equal(run.end(), undefined);
  assert.doesNotMatch(run.saidAt('warn').join(), FINDING);
});

test('a pod that is connected to one controller waits for its turn, although another refuses it', async () => {
  await using controller = createServer().listen(0, '127.0.0.1');
  await once(controller, 'listening');
  const { port } = controller.address() as AddressInfo;
  const connected = once(controller, 'connection');
  using pod = aPod({ CONTROLLERS_ADDRESS: `${REFUSING},127.0.0.1:${port}` });
  const run = pod.start();
  await pod.advanceSeconds(60);
  const [socket] = await connected;
  socket.destroy();
  assert.equal(run.end(), undefined);
  assert.doesNotMatch(run.saidAt('warn').join(), FINDING);
});
