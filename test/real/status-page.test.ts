import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import axe from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import { groupPods } from '../../src/controller/status/collect/groups.ts';
import { listRevisions } from '../../src/controller/status/collect/revisions.ts';
import { listWriterStatuses } from '../../src/controller/status/collect/writers.ts';
import type { Status } from '../../src/controller/status/status.ts';
import { KINDS } from '../embedded/api-server/kinds.ts';
import { aSidecarPod, FreshnessRig, saying } from '../support/freshness.ts';
import { pageOf } from '../support/installation/status.ts';
import { aWriter, inWriter, unavailable } from '../support/kube/writers.ts';
import { messageFor } from '../support/messages.ts';
import { Program } from '../support/program.ts';
import { greenTexts, splitWords, startBrowser } from '../support/real/browser.ts';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { aDelivery, aStatus, duringOutage, NOW } from '../support/status.ts';

let browser: Browser;
let demo: Program;
let url: string;
let page: Page;
const complaints: string[] = [];

before(async () => {
  browser = await startBrowser();
  const environment = { HOLD: '1', PATH: process.env['PATH'] ?? '' };
  demo = new Program({ name: 'the demo', file: 'demo/main.ts', environment });
  url = await pageOf(demo);
  page = await open();
});

after(async () => {
  demo?.signal('SIGINT');
  await browser?.close();
});

/** The demo's page, with another status if one is given. */
async function open(json?: Status): Promise<Page> {
  const tab = await browser.newPage({ viewport: { width: 1_280, height: 810 } });
  tab.setDefaultTimeout(90_000);
  tab.on('console', (message) => complaints.push(message.text()));
  tab.on('pageerror', (error) => complaints.push(error.message));
  tab.on('request', (request) => request.url().startsWith(url) || complaints.push(request.url()));
  if (json) await tab.route('**/status.json?*', (route) => route.fulfill({ json }));
  await tab.goto(url);
  await region('Controllers', tab).waitFor();
  return tab;
}

const region = (name: string, tab = page) => tab.getByRole('region', { name });

test('the takeover from the killed leader is visible', async () => {
  const cards = region('Controllers').getByRole('article');
  const leader = await cards.filter({ hasText: 'Took over' }).innerText();
  assert.match(
    leader,
    /leader.*Took over \S+ ago from kubernetes-vault-\d.*vault-token.*Vault token: .*demo CA/s,
  );
  await cards.filter({ hasText: 'no answer' }).first().waitFor();
});

test('the pod with the wrong role is shown with its remedy', async () => {
  const cards = region('Waiting pods').getByRole('article').filter({ hasText: 'What to do' });
  assert.match(
    await cards.filter({ hasText: 'billing/refunds-1' }).innerText(),
    messageFor('VaultSecretFailed', 'role-missing', /"billing\.pay"[\s\S]*What to do: .*auth\/\S+/),
  );
  await page.getByRole('status').getByText('1 pod is stuck').waitFor();
  await region('Failures')
    .getByRole('article')
    .filter({ hasText: /^billing\/refunds-1 role billing\.pay/ })
    .waitFor();
});

test("the demo's failed Job, rollout and stale secret each fill their section", async () => {
  const pods = {
    'Failed pods': /What to do.*billing\/migrate-/s,
    Rollouts: /version 2.*shop\/deployment\/checkout/s,
    Revisions: /shop\/deployment\/checkout/,
    'Running pods': /What to do.*search\/indexer-/s,
  };
  for (const [name, hasText] of Object.entries(pods))
    await region(name).filter({ hasText }).waitFor();
});

test('deliveries appear as they happen', async () => {
  await region('Deliveries').locator('g', { hasText: 'search/api-3' }).waitFor();
  assert.match(await region('Deliveries').innerText(), /Median [\d,]+ ms, p99 [\d,]+ ms/);
  if (process.env['UPDATE_SNAPSHOTS']) {
    await region('Deliveries').locator('g').nth(29).waitFor();
    await page.screenshot({ path: 'docs/images/status.png' });
  }
});

test('axe finds no barrier, in light and in dark', async () => {
  await page.evaluate(axe.source);
  const backgrounds = new Set();
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    backgrounds.add(await page.evaluate('getComputedStyle(document.documentElement).background'));
    const { violations } = await page.evaluate<axe.AxeResults>('axe.run()');
    assert.deepEqual(
      violations.map(({ help, nodes }) => `${help}: ${nodes[0]?.html}`),
      [],
    );
  }
  assert.equal(backgrounds.size, 2);
});

test('at 390 px, words and numbers stay whole', async () => {
  const slow = { ...aDelivery('checkout-worker-7d4b9c6f5-x2k8p', 16_086), mintedMs: 15_020 };
  for (const tab of [await open(), await open({ ...duringOutage(), deliveries: [slow] })]) {
    await tab.setViewportSize({ width: 390, height: 800 });
    assert.deepEqual(await splitWords(tab), []);
    assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 390);
    await tab.close();
  }
});

test('the filter finds a pod by the name that the page or kubectl prints', async () => {
  const tab = await open();
  for (const filter of ['pod:billing/refunds-1', 'pod/refunds-1']) {
    await tab.goto(`${url}?filter=${filter}`);
    await tab.getByRole('status').getByText('1 matching pod is stuck').waitFor();
  }
  await tab.close();
});

test('the filter works by keyboard, and survives a reload', async () => {
  await page.keyboard.press('Tab');
  await page.keyboard.type('role:search');
  await page.waitForURL(/search$/);
  await page.reload();
  await region('Running pods')
    .getByText(/search\/\S+ has its secrets|pods have their secrets/)
    .first()
    .waitFor();
  assert.doesNotMatch(await page.getByRole('main').innerText(), /is stuck.*billing/s);
  const bars = await region('Deliveries').locator('g').allTextContents();
  assert.deepEqual([...new Set(bars.map((bar) => bar.split('/')[0]))], ['search']);
});

test('markup stays text, and 5,000 waiting pods fit on a screen', async () => {
  const markup = '"><img src=x onerror=alert(1)>';
  const pod = { namespace: markup, name: markup, role: markup };
  const cause = { reason: markup, severity: 'problem', message: markup, remedy: markup } as const;
  const time = Date.parse(NOW);
  const tab = await open(
    aStatus(markup, markup, {
      waiting: groupPods(
        Array.from({ length: 5_000 }, (_, at) => ({
          ...cause,
          subject: { ...pod, name: markup + at },
          since: time,
          owner: 'app',
          topic: '',
        })),
      ),
      deliveries: [{ ...aDelivery(''), ...pod }],
      failures: [{ ...pod, count: 1, time: NOW, message: markup, resolution: null }],
    }),
  );
  for (const name of ['Waiting pods', 'Deliveries', 'Failures', 'Controllers']) {
    assert.ok((await region(name, tab).innerText()).includes(markup), name);
  }
  assert.equal(await tab.locator('img').count(), 0);
  assert.match(await region('Waiting pods', tab).innerText(), /5,000 pods.*4,997 more pods/s);
  assert.ok(Number((await region('Waiting pods', tab).boundingBox())?.height) < 400);
  await tab.close();
});

test('a stuck rollout is shown with its workload and its remedy', async () => {
  const pod = { namespace: 'shop', name: 'deployment/web', role: 'web' };
  const words = { message: 'the rollout is stuck', remedy: 'run vault kv rollback' };
  const cause = { reason: 'pod-unready', severity: 'problem', ...words } as const;
  const rollouts = groupPods([
    { ...cause, subject: pod, owner: 'app', topic: '', since: Date.parse(NOW) - 5_000 },
  ]);
  const tab = await open(aStatus('kv-1', 'kv-1', { rollouts: { ...rollouts, waitingForTurn: 0 } }));
  assert.match(await tab.getByRole('status').innerText(), /1 workload does not get the new/);
  assert.match(
    await region('Rollouts', tab).innerText(),
    /1 workload\sthe rollout is stuck.*kv rollback.*shop\/deployment\/web role web · for 5s/s,
  );
  await tab.close();
});

test('a failing workload shows its revisions and the way back, as text, also on a narrow screen', async () => {
  const markup = 'shared/<img src=x onerror=alert(1)>';
  const world = new RolloutWorld(5);
  const all = [
    world.add({ secrets: [markup, API] }),
    world.add({ name: 'api', secrets: [markup] }),
  ];
  await world.advanceSeconds(20);
  for (const workload of all) workload.deploy('second');
  await world.advanceSeconds(40);
  world.kv.put(API, 'bad');
  await world.advanceSeconds(30);
  const revisions = listRevisions(world.followed(), () => true);
  const tab = await open(aStatus('kv-1', 'kv-1', { revisions }));
  const text = await region('Revisions', tab).innerText();
  assert.match(
    text,
    /deployment\/web The current revision has failed, and only its secrets differ.*0 of 1 pod ready.*api version 2.*last good revision.*rollout undo.*previous release.*rollout undo.*deployment\/api The current revision has worked[^\n]*\s*$/s,
  );
  assert.ok(text.includes(markup));
  assert.equal(await tab.locator('img').count(), 0);
  const steps = revisions.workloads[0]?.lastGood?.steps ?? assert.fail();
  for (const { command } of steps) assert.ok(text.includes(command), command);
  await tab.setViewportSize({ width: 360, height: 700 });
  assert.deepEqual(await splitWords(tab), []);
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 360);
  await tab.close();
});

test('the writers are shown with their releases and problems, as text, also on a narrow screen', async () => {
  const markup = '<img src=x onerror=alert(1)>';
  const rig = new FreshnessRig([inWriter(aSidecarPod(0).build())]);
  rig.answer = () => saying('entry-missing', 'Secret registry');
  const refused = aWriter({ release: 'tls', status: unavailable(0, markup) });
  for (const writer of [aWriter(), refused]) rig.kube.server.put(KINDS.deployments, writer);
  rig.leads();
  await rig.advanceSeconds(20);
  const writers = listWriterStatuses(rig.foundWriters(), () => true, true);
  const tab = await open(aStatus('kv-1', 'kv-1', { writers }));
  assert.match(await tab.getByRole('status').innerText(), /1 writer of real Secrets is missing/);
  const text = await region('Writers of real Secrets', tab).innerText();
  assert.match(
    text,
    /release tls, missing.*What to do.*release secrets, running.*Secret registry/s,
  );
  assert.ok(text.includes(markup));
  await tab.setViewportSize({ width: 360, height: 700 });
  assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), 360);
  await tab.close();
});

test('an outage of Vault is the headline and the title, and nothing is green', async () => {
  const tab = await open(duringOutage());
  assert.match(await tab.getByRole('status').innerText(), /cannot use Vault: it is sealed/);
  assert.match(await tab.title(), /^✗ The leader cannot use Vault/);
  assert.deepEqual(await greenTexts(tab), []);
  await tab.close();
});

const hang = (tab: Page) => tab.route('**/status.json?*', () => {});
const OUTDATED: Record<string, (tab: Page) => Promise<unknown>> = {
  'it is paused': (tab) => tab.getByRole('button', { name: 'Pause' }).click(),
  'its connection hangs': hang,
};

async function healthyPage(): Promise<Page> {
  const tab = await open(aStatus('kv-1', 'kv-1', { deliveries: [aDelivery('web')] }));
  assert.match((await greenTexts(tab)).join(), /No pod is stuck.*Vault is reachable.*kv-1/);
  return tab;
}

for (const [when, cause] of Object.entries(OUTDATED)) {
  test(`when ${when}, the page shows the age of its data, and nothing is green`, async () => {
    const tab = await healthyPage();
    await cause(tab);
    await tab.clock.setFixedTime(Date.now() + 150_000);
    await tab.getByText(/The data below is 2m3\ds old/).waitFor({ timeout: 10_000 });
    assert.match(await region('Running pods', tab).innerText(), /within the last 2m3\ds/);
    assert.deepEqual(await greenTexts(tab), []);
    assert.doesNotMatch(await tab.title(), /✓/);
    await tab.close();
  });
}

test('the answer to a filter that has just been cleared does not pass for the whole cluster', async () => {
  const tab = await healthyPage();
  await tab.getByRole('searchbox').fill('web');
  await tab.getByText('No matching pod is stuck').waitFor();
  await hang(tab);
  await tab.getByRole('searchbox').clear();
  assert.match(await tab.getByRole('main').innerText(), /^The data below is \d+s old\s+… Loading/);
  assert.deepEqual(await greenTexts(tab), []);
  await tab.close();
});

test('a standby names the leader’s pod', async () => {
  const tab = await open(aStatus('kv-1', 'kv-2'));
  assert.match(await tab.getByRole('main').innerText(), /forward the port of the pod kv-2/);
  await tab.close();
});

test('the page has kept to its own host and its policy, which the browser enforces', async () => {
  assert.deepEqual(complaints, []);
  await assert.rejects(page.evaluate('document.body.innerHTML = "<b>"'), /TrustedHTML/);
});

test('after Ctrl-C, the page says that its data is no longer current', async () => {
  demo.signal('SIGINT');
  await page.getByText(/No current data: this page has lost its connection/).waitFor();
});
