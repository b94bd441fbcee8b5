import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isReady, type PodSeen, readyPods, runIn } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { IDLE_APP, SHOP, warningOf } from '../../support/shop.ts';
import { TeamInstallation } from '../../support/team-installation.ts';

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);

const MEGABYTE = 1_000_000;
const largeSecrets = (count: number) => Array.from({ length: count }, (_, at) => `large-${at}`);
const files = (names: readonly string[]) =>
  names.map((name) => `${name} = secret/apps/shop/${name}#value`).join('\n');
const put = (name: string, value: string) =>
  installation.vault.request('POST', `secret/data/apps/shop/${name}`, { data: { value } });

async function create(name: string, ours: Record<string, string>): Promise<PodSeen> {
  const pod = podAskingFor(ours, { containers: [IDLE_APP] });
  const metadata = { ...pod.metadata, name, namespace: 'shop', labels: { app: name } };
  await applyObjects({ ...pod, metadata });
  return await kubectlJson('get', 'pod', SHOP, name);
}

async function start(name: string, ours: Record<string, string>): Promise<PodSeen> {
  await create(name, ours);
  const [pod = assert.fail()] = await readyPods('shop', `app=${name}`, 1);
  return pod;
}

async function waitForFile(pod: PodSeen, name: string, value: string): Promise<void> {
  const script = `const text = fs.readFileSync('/var/run/secrets/boostport.com/${name}', 'utf8');
    console.log(text[0], text.length)`;
  await eventually(
    `${name} has the expected value`,
    async () => (await runIn(pod, script)) === `${value[0]} ${value.length}`,
  );
}

async function assertUndisturbed({ metadata }: PodSeen): Promise<void> {
  const pod = await kubectlJson<PodSeen>('get', 'pod', SHOP, metadata.name);
  assert.deepEqual(
    { isReady: isReady(pod), restarts: pod.status.initContainerStatuses?.[0]?.restartCount },
    { isReady: true, restarts: 0 },
  );
}

const remove = ({ metadata }: PodSeen) => kubectl('delete', 'pod', SHOP, metadata.name);

describe('a pod with large secrets', () => {
  before(
    diagnosed(async () => {
      await installation.install();
      await kubectl('create', 'namespace', 'shop');
      await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
      for (const name of largeSecrets(30)) await put(name, 'a'.repeat(MEGABYTE));
    }),
  );
  after(() => installation[Symbol.asyncDispose]());

  test('keeps serving when one of seven files of 1 MB changes', async () => {
    const pod = await start('seven', { secrets: files(largeSecrets(7)), refresh: '30s' });
    for (const value of ['b'.repeat(MEGABYTE), 'c'.repeat(MEGABYTE)]) {
      await put('large-0', value);
      await waitForFile(pod, 'large-0', value);
    }
    await assertUndisturbed(pod);
    await remove(pod);
  });

  test('keeps the last value of a secret that grows beyond the limit, and follows all others', async () => {
    await put('growing', 'small');
    const names = largeSecrets(11);
    const pod = await start('full', { secrets: files([...names, 'growing']), refresh: '30s' });
    const value = 'd'.repeat(MEGABYTE);
    for (const name of ['growing', ...names]) await put(name, value);
    await warningOf(pod, 'ProbeWarning', /growing: .*vault-limits-memory/i);
    for (const name of names) await waitForFile(pod, name, value);
    await waitForFile(pod, 'growing', 'small');
    await assertUndisturbed(pod);
    await remove(pod);
  });

  test('is refused beyond the limit, and starts with the annotation that its Event names', async () => {
    const secrets = files(largeSecrets(30));
    const refused = await create('refused', { secrets });
    const refusal = messageFor('VaultSecretFailed', 'secrets-too-large');
    await warningOf(refused, 'VaultSecretFailed', refusal);
    await remove(refused);
    await remove(await start('raised', { secrets, 'limits-memory': '320Mi' }));
  });

  test('is reported as out of memory if it is killed for that', async () => {
    // The limit counts the size of JSON, and this JSON takes many times its size once it is parsed.
    const list = Array.from({ length: 300_000 }, () => ({}));
    const names = ['list-0', 'list-1', 'list-2'];
    for (const name of names) {
      const data = { value: 'small', list };
      await installation.vault.request('POST', `secret/data/apps/shop/${name}`, { data });
    }
    const pod = await create('killed', { secrets: files(names), 'limits-memory': '64Mi' });
    await warningOf(pod, 'VaultSecretFailed', messageFor('VaultSecretFailed', 'out-of-memory'));
    await eventually('the status names the cause', async () =>
      (await reader.typed('kubernetes-vault status || true')).includes('OOMKilled'),
    );
    const events = await eventsIn('shop', `involvedObject.uid=${pod.metadata.uid}`);
    assert.doesNotMatch(events.join('\n'), /exit code 137|interception|may have taken/i);
  });
});
