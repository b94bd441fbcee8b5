import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitUntilReady } from '../../demo/controllers.ts';
import { Controller } from '../support/installation/controller.ts';
import { Program } from '../support/program.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { answeringServer } from '../support/servers/answering-server.ts';
import { until } from '../support/until.ts';

/** A folder of built programs, in which this script stands in for the controller. */
function distWith(script: string): string {
  const folder = new ScratchFolder('demo-start');
  folder.write('kubernetes-vault.mjs', script);
  return folder.path;
}

test('the demo says in one sentence which controller has ended at its start', async () => {
  const dist = distWith('console.error("no room"); process.exitCode = 3;');
  const environment = { PATH: process.env['PATH'], KUBERNETES_VAULT_DIST: dist };
  const demo = new Program({ name: 'demo', file: 'demo/main.ts', environment });
  let code: number | undefined;
  void demo.ended.then((ended) => {
    code = ended;
  });
  assert.equal(await until('the demo ends', () => code, 100_000), 1);
  assert.match(demo.errors, /^[^\n]*kubernetes-vault-\d ended with exit code 3[^\n]*no room\n$/);
});

test('a slow controller is waited for, and one that is never ready is named in one sentence', async () => {
  let refusals = 5;
  await using health = await answeringServer(() => ({ status: refusals-- > 0 ? 503 : 200 }));
  const controller = new Controller({}, 'none', { dist: distWith('setInterval(() => {}, 1e6);') });
  const started = { name: 'slow-0', controller, readyUrl: health.origin };
  await waitUntilReady(started);
  assert.equal(health.requests.length, 6);
  refusals = Number.POSITIVE_INFINITY;
  await assert.rejects(waitUntilReady(started, 100), {
    message: /^the controller slow-0 was not ready within 0\.1 s[^\n]*$/,
  });
});
