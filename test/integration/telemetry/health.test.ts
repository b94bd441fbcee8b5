import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { sharedInstallation } from '../../support/installation/installation.ts';
import { scrape } from '../../support/telemetry/scrape.ts';
import { until } from '../../support/until.ts';

const home = await sharedInstallation();

async function takePort(url: string): Promise<Disposable> {
  const server = createServer().listen(Number(new URL(url).port));
  await once(server, 'listening');
  return { [Symbol.dispose]: () => void server.close() };
}

for (const [what, key, endpoint] of [
  ['metrics', 'prometheus.port', 'metrics'],
  ['health', 'health.port', 'health'],
] as const) {
  test(`if a port of the ${what} is in use, the controller exits with 1 and names the key`, async () => {
    using _taken = await takePort(home.endpoints[endpoint]);
    const controller = await home.startController();
    assert.equal(await controller.ended, 1);
    const { msg } = await controller.says({ level: 'error' });
    const reason = `port \\d+.* is in use: set ${key} to a free port`;
    assert.match(msg, new RegExp(`^fatal error: ${reason}$`));
  });
}

test('S7 the controller is ready once pods are listed, not while they cannot be watched, and always alive', async () => {
  const { health, metrics } = home.endpoints;
  const { plane } = home.servers;
  await home.controller();
  assert.match((await scrape(`${health}/readyz?verbose`)).text, /^\[\+\]pods ok$/m);
  // The controller lists the pods while it gets its token and reads the Lease, and any of these can end last.
  const ready = await until('it is ready', async () => {
    const answer = await scrape(`${health}/readyz?verbose`);
    return answer.status === 200 && answer;
  });
  assert.match(ready.text, /^\[\+\]config ok\n(.*\n)*\[\+\]pods ok\n(.*\n)*readyz check passed\n$/);
  assert.equal((await scrape(metrics)).status, 200);

  await plane.killApiServer();
  const lost = await until('it is not ready', async () => {
    const answer = await scrape(`${health}/readyz`);
    return answer.status === 503 && answer;
  });
  assert.match(lost.text, /^\[-\]pods failed: watch pods: ./m);
  assert.equal((await scrape(`${health}/healthz`)).status, 200);

  await plane.startApiServer();
  await home.servedPod();
  await until('it is ready again', async () => (await scrape(`${health}/readyz`)).status === 200);
});
