/** The page of `status --web` on a phone, while the controllers hang or fail. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import axe from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import { groupPods } from '../../src/controller/status/collect/groups.ts';
import type { Status } from '../../src/controller/status/status.ts';
import { sendJson } from '../embedded/exchange.ts';
import { serveHttp } from '../embedded/http-server.ts';
import { aPod } from '../support/delivery/pods.ts';
import { leading } from '../support/delivery/rig.ts';
import { listWaiting } from '../support/delivery/waiting.ts';
import { pageOf, statusCommand } from '../support/installation/status.ts';
import { greenTexts, splitWords, startBrowser } from '../support/real/browser.ts';
import { aDelivery, aStatus, duringOutage } from '../support/status.ts';

const PHONE = { width: 390, height: 700 };
let browser: Browser;

before(async () => {
  browser = await startBrowser();
});
after(() => browser?.close());

type Behaviour = Status | 'hangs' | 'fails';

/** Runs the command against one server for each entry of `controllers`, which the test may change at any time. */
async function openPage(controllers: Behaviour[], query = '') {
  const stack = new AsyncDisposableStack();
  const urls: string[] = [];
  for (const at of controllers.keys()) {
    const server = await serveHttp((_, responder) => {
      const behaviour = controllers[at];
      if (behaviour === 'fails') sendJson(responder, 500, { errors: ['out of order'] });
      else if (behaviour !== 'hangs') sendJson(responder, 200, behaviour);
    });
    urls.push(`--url=${stack.use(server).url}`);
  }
  const command = statusCommand(['--web', ...urls]);
  stack.defer(() => command.signal('SIGTERM'));
  const tab = stack.use(await browser.newPage({ viewport: PHONE }));
  tab.setDefaultTimeout(60_000);
  await tab.goto((await pageOf(command)) + query);
  await tab.getByRole('region', { name: 'Controllers' }).waitFor();
  return { tab, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

const headlineOf = (tab: Page) => tab.locator('.headline').innerText();
const ageOn = (tab: Page) => tab.getByText(/The data below is \w+ old/);

async function withPodCutOff(): Promise<Status> {
  const rig = await leading([aPod().ended(1).saying('vault-unavailable', 'no answer from Vault')]);
  const waiting = groupPods(listWaiting(rig.controller.waitingPods(), rig.clock));
  return aStatus('kv-1', 'kv-1', { waiting, deliveries: [aDelivery('web')] });
}

test('without a leader, and while a controller hangs, the data is current and the outage comes first', async () => {
  await using shown = await openPage([{ ...duringOutage(), leader: null }, 'hangs']);
  const { tab } = shown;
  await ageOn(tab).waitFor({ state: 'detached' });
  assert.match(
    await headlineOf(tab),
    /^✗ .*cannot use Vault.*\s+What to do: unseal it\s+✗\sThere is no leader/,
  );
  assert.doesNotMatch(await headlineOf(tab), /No current data/);
  await tab.getByRole('button', { name: 'Pause' }).click();
  await ageOn(tab).waitFor();
  assert.match(await headlineOf(tab), /^✗ .*cannot use Vault.*\s+What to do: unseal it\s.*paused/s);
});

test('if no controller responds, one red line says so, with what to do, and the errors are folded', async () => {
  const controllers: Behaviour[] = ['kv-1', 'kv-2', 'kv-3'].map((pod) => aStatus(pod, 'kv-1'));
  await using shown = await openPage(controllers);
  const { tab } = shown;
  controllers.fill('fails');
  const first = tab.getByRole('status').filter({ hasText: '✗ No controller responds' });
  assert.ok(Number((await first.boundingBox())?.height) < 40, 'it takes one line');
  assert.match(await headlineOf(tab), /What to do: check that the controllers are running/);
  assert.doesNotMatch(await headlineOf(tab), /out of order/);
  await tab.getByText('Errors', { exact: true }).click();
  assert.match(await headlineOf(tab), /kv-3: .*out of order/);
  assert.deepEqual([await greenTexts(tab), await splitWords(tab)], [[], []]);
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), PHONE.width);
  await tab.evaluate(axe.source);
  assert.deepEqual((await tab.evaluate<axe.AxeResults>('axe.run()')).violations, []);
  controllers[0] = aStatus('kv-1');
  await tab.getByText('Vault is reachable').waitFor();
});

test("if one pod can't reach Vault, the page still says that the leader can", async () => {
  await using shown = await openPage([await withPodCutOff()]);
  assert.match(await headlineOf(shown.tab), /^✗ 1 pod is stuck\s+✓\sVault is reachable/);
});

test('old data keeps its age in view and its count of matching pods, and has no tick', async () => {
  const controllers: Behaviour[] = [await withPodCutOff()];
  await using shown = await openPage(controllers, '?filter=shop');
  const { tab } = shown;
  await tab.evaluate('scrollTo(0, document.body.scrollHeight)');
  assert.ok(Number((await tab.getByRole('status').boundingBox())?.y) < 0, 'it is out of view');
  controllers.fill('hangs');
  const { y } = (await ageOn(tab).boundingBox()) ?? assert.fail();
  assert.ok(y >= 0 && y < PHONE.height, `the age is at ${y}`);
  assert.match(await headlineOf(tab), /1 matching pod is stuck/);
  assert.doesNotMatch(await tab.getByRole('main').innerText(), /✓/);
});
