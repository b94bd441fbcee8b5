/** The manual's commands that wait for a real Secret, typed by a team with `edit`, whose writer is in another namespace. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { LIST_KEY } from '../../src/writer/list.ts';
import { helmSucceeds } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../support/chart/writer-chart.ts';
import { commandsIn, sectionOf } from '../support/docs/markdown.ts';
import { execute } from '../support/execute.ts';
import { secretsVault } from '../support/init/secrets-vault.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { teamMember } from '../support/real/team-member.ts';
import { startWriterProcess } from '../support/writer/writer-process.ts';

const ROOT = join(import.meta.dirname, '../..');
const PATH = 'secret/shop/api';
const [kube, { vault, put, approle }] = await Promise.all([
  shared(startControlPlane()),
  shared(secretsVault()),
]);
const folder = new ScratchFolder('secret-refresh');
symlinkSync(findBinary('kubectl'), folder.file('kubectl'));
for (const name of ['shop', 'writers'])
  await kube.request('POST', '/api/v1/namespaces', { metadata: { name } });
const team = await teamMember(kube, 'shop', 'edit');

async function startSharedWriter() {
  const secrets = {
    api: { namespaces: ['shop'], from: PATH },
    // A path in a condition leaves the Secret's list of sources empty.
    settings: {
      namespaces: ['shop'],
      keys: { key: `{{ if true }}{{ (secret "${PATH}").Data.data.key }}{{ end }}` },
    },
  };
  await helmSucceeds(
    'install',
    'all',
    WRITER_CHART,
    `--kubeconfig=${kube.laptop().KUBECONFIG}`,
    '--namespace=writers',
    '--set=image=init',
    `--set-json=secrets=${JSON.stringify(secrets)}`,
  );
  const list = '/api/v1/namespaces/writers/configmaps/all-writer';
  const { data } = await kube.request<KubeObject>('GET', list);
  const volume = dirname(folder.write(`volume/${LIST_KEY}`, data[LIST_KEY]));
  await kube.writeServiceAccountDir('writers', 'all-writer', volume);
  return await startWriterProcess(approle, volume, kube, undefined, { SECRETS_REFRESH: '5s' });
}

await put('shop/api', { key: 'leaked' });
await (await shared(startSharedWriter())).ready();

async function types(page: string, heading: string, timeout = '2m'): Promise<string> {
  const commands = commandsIn(sectionOf(readFileSync(join(ROOT, 'docs', page), 'utf8'), heading))
    .replace(/^kubernetes-vault /m, `'${process.execPath}' '${ROOT}/dist/kubernetes-vault.mjs' `)
    .replace('secret/apps/shop/api', PATH)
    .replace('--timeout=2m', `--timeout=${timeout}`);
  const env = { ...team, HOME: folder.path, PATH: `${folder.path}:/usr/bin:/bin` };
  return (await execute('bash', ['-ec', commands], { env })).stdout;
}

async function valueIn(name: string): Promise<string> {
  const path = `/api/v1/namespaces/shop/secrets/${name}`;
  return atob((await kube.request<KubeObject>('GET', path)).data.key);
}

const LEAK = ['how-to/leaked-secret.md', '2. Update the real Secrets'] as const;

test('the guide on leaks finds the Secret, and returns once it has the new value', async () => {
  await put('shop/api', { key: 'new-value-2' });
  const output = await types(...LEAK);
  assert.equal(await valueIn('api'), 'new-value-2');
  assert.match(output, /\(Secret shop\/api\).*condition met\n1\n/s);
  assert.doesNotMatch(output, /leaked|new-value/);
});

test('its last command fails if the writer has read another value', async () => {
  await put('shop/api', { key: 'leaked' });
  await assert.rejects(types(...LEAK), { stdout: /condition met\n0\n/ });
});

test('"Refresh now" waits too, also for a Secret that shows no paths', async () => {
  await put('shop/api', { key: 'third' });
  await types('how-to/own-writer.md', 'Refresh now');
  assert.equal(await valueIn('settings'), 'third');
});

test("the wait fails while the writer can't read the secret, and can be repeated", async () => {
  await vault.request('DELETE', 'secret/data/shop/api');
  await assert.rejects(types(...LEAK, '6s'), { stderr: /timed out/ });
  // The first attempt has removed the Secret's list of sources, which stays away until the writer's next update.
  await assert.rejects(types(...LEAK, '1s'), {
    stdout: /Unresolved: Secret shop\/api/,
    stderr: /timed out/,
  });
  await put('shop/api', { key: 'new-value-4' });
  assert.match(await types(...LEAK), /condition met\n1\n/);
  assert.equal(await valueIn('api'), 'new-value-4');
});
