/** The leader's status page in a browser, through `kubectl port-forward`, with every section filled. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { after, before, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { greenTexts, splitWords, startBrowser } from '../../../test/support/real/browser.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS, leader } from '../../support/controllers.ts';
import { diagnosed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects } from '../../support/kubectl.ts';
import { readyPods } from '../../support/pods.ts';
import type { Reader } from '../../support/reader.ts';
import { guide, IDLE_APP } from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';

const SECTIONS = {
  'Waiting pods': /What to do.*shop\/stuck/s,
  'Running pods': /What to do.*shop\/stale.*pods have their secrets/s,
  Checks: /Sidecars: the oldest check/,
  'Writers of real Secrets': /shop\/deployment\/secrets-writer release secrets, ready/,
  Rollouts: /stuck.*rolling\/deployment\/web/s,
  Revisions: /has failed.*rollout undo/s,
  Rotations: /shop\/deployment\/web: its lease or certificate ends/,
  Deliveries: /Median.*Delivered after a failure/s,
  Failures: quoting('src/controller/status/describe.ts', /shop\/stuck.*/s, 'the pod has ended'),
  Controllers: /leader.*standby/s,
};

let browser: Browser;
let forward: ChildProcess;
let page: Page;

const shows = (what: () => Promise<string>, expected: RegExp) =>
  eventually(`the page shows ${expected.source}`, async () => expected.test(await what()), 180_000);
const textOf = (name: string) => page.getByRole('region', { name }).innerText();
const top = () => page.locator('.headline').innerText();

/** @param rolling a namespace whose `TeamApp` is running */
export function statusPage(reader: Reader, vault: () => OpenBao, rolling: string): void {
  before(diagnosed(() => Promise.all([causeProblems(reader, rolling), openPage()]).then(() => {})));
  after(async () => {
    forward?.kill('SIGKILL');
    await browser?.close();
  });

  test('every section is filled, and readable on a phone', async () => {
    for (const [name, expected] of Object.entries(SECTIONS))
      await shows(() => textOf(name), expected);
    assert.match(await top(), /1 pod is stuck.*Vault is reachable, and the leader is/s);
    await page.setViewportSize({ width: 390, height: 800 });
    assert.deepEqual(await splitWords(page), []);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
  });

  test('a pod that got its secret late is healthy, and a pod of a stuck rollout is not', async () => {
    await page.getByRole('searchbox').fill('pod:shop/variable');
    await shows(() => textOf('Running pods'), /shop\/variable has its secrets/);
    assert.match(await textOf('Failures'), /Resolved/);
    assert.match(await textOf('Deliveries'), /shop\/variable/);
    const [pod = assert.fail()] = await new TeamApp(reader, rolling).pods();
    await page.getByRole('searchbox').fill(`pod:${pod.metadata.name}`);
    await shows(top, /^✗ 1 workload does not get/);
    await page.getByRole('searchbox').clear();
  });

  test('status -n shows one team', async () => {
    const ofTeam = await reader.typed('kubernetes-vault status -n shop');
    assert.match(ofTeam, /^✗ 1 matching pod is stuck/);
    assert.doesNotMatch(ofTeam, /rolling\//);
    assert.match(await reader.typed(`kubernetes-vault status -n ${CONTROLLERS}`), /rolling\//);
  });

  test('while the port-forward hangs, the page shows the age of its data', async () => {
    forward.kill('SIGSTOP');
    const main = () => page.getByRole('main').innerText();
    await shows(main, /The data below is \d+s old.*No current data/s);
    assert.deepEqual(await greenTexts(page), []);
    forward.kill('SIGCONT');
    await shows(top, /Vault is reachable/);
  });

  test('a sealed Vault comes before the stuck pod', async () => {
    await vault().seal();
    await shows(() => page.title(), /^✗ The leader cannot use Vault.*sealed/);
    assert.doesNotMatch((await greenTexts(page)).join(), /vault-token|Vault is|standby/);
    const printed = await reader.typed('kubernetes-vault status');
    assert.match(printed, /^✗ The \w+ cannot use Vault.*sealed.*pods? (is|are) stuck/s);
    await vault().unseal();
    await shows(top, /Vault is reachable/);
  });
}

async function causeProblems(reader: Reader, rolling: string): Promise<void> {
  await reader.typed(`vault write pki/root/generate/internal common_name=test key_type=ec
    vault write pki/roles/shop.web allow_any_name=true key_type=ec ttl=1h
    vault kv put secret/apps/shop/stale key=first`);
  const asking = (annotations: Record<string, string>) =>
    podAskingFor(annotations, { containers: [IDLE_APP] });
  const secrets = 'tls.crt = pki/issue/shop.web#certificate common_name=web';
  const objects = {
    stuck: asking({ env: 'KEY = secret/apps/shop/never#key' }),
    stale: asking({ secrets: 'key = secret/apps/shop/stale#key', refresh: '30s' }),
    web: workload('Deployment', asking({ secrets, 'on-change': 'rollout' })),
  };
  for (const [name, one] of Object.entries(objects)) {
    const metadata = { ...one.metadata, name, namespace: 'shop', labels: { app: name } };
    await applyObjects({ ...one, metadata });
  }
  await new TeamApp(reader, rolling).put('typo');
  await readyPods('shop', 'app=stale', 1);
  await reader.typed('vault kv put secret/apps/shop/stale other=value');
  await reader.types(guide('how-to/own-writer', 'Install the writer'));
}

async function openPage(): Promise<void> {
  const { metadata } = await leader(`app.kubernetes.io/name=${CONTROLLERS}`);
  forward = spawn('kubectl', ['port-forward', '-n', CONTROLLERS, metadata.name, ':9180']);
  let printed = '';
  forward.stdout?.on('data', (data) => {
    printed += data;
  });
  const address = await eventually('kubectl forwards', async () => /127\S+/.exec(printed)?.[0]);
  browser = await startBrowser();
  page = await browser.newPage();
  await page.goto(`http://${address}`);
}
