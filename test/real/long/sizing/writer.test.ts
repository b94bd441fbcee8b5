/** A shared writer that 2.0.0 has installed with a full list gets this version's program, under that chart's memory limit. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { every, systemClock } from '../../../../src/shared/base/clock.ts';
import { LIST_KEY } from '../../../../src/writer/list.ts';
import { Container } from '../../../integration/long/sizing/container.ts';
import { helmSucceeds } from '../../../support/chart/helm.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { formerWriterChart } from '../../../support/chart/writer-chart.ts';
import { asInImage } from '../../../support/init/init-image.ts';
import { secretsVault } from '../../../support/init/secrets-vault.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';
import { startWriterProcess } from '../../../support/writer/writer-process.ts';

const HOME = 'vault-secrets';
const TEAMS = Array.from({ length: 380 }, (_, n) => `team-${n}`);
const NAMES = ['api', 'cache', 'db', 'mail', 'queue'];
/** These entries are the first of their namespaces, so the writer handles them at the same time. */
const LARGE_ENTRIES = 20;
/** The pod's two readiness probes together. Connections make the sidecar collect its garbage. */
const PROBE_EVERY_MS = 6_000;
const ROUND_MS = 300_000;

const [kube, { put, approle }] = await Promise.all([
  shared(startControlPlane()),
  shared(secretsVault({ tls: true })),
]);
const folder = new ScratchFolder('writer-sizing');
const entries = TEAMS.toSorted().flatMap((team, index) =>
  NAMES.map((name) => {
    const from = `secret/shop/${name === 'api' && index < LARGE_ENTRIES ? 'large' : 'usual'}`;
    return [`${team}.${name}`, { name, namespaces: [team], from }];
  }),
);
for (const name of [HOME, ...TEAMS])
  await kube.request('POST', '/api/v1/namespaces', { metadata: { name } });
const values = { image: 'init', shared: true, secrets: Object.fromEntries(entries) };
const file = folder.write('values.json', JSON.stringify(values));
const place = [`--kubeconfig=${kube.laptop().KUBECONFIG}`, `--namespace=${HOME}`];
await helmSucceeds('install', 'secrets', await formerWriterChart(), `--values=${file}`, ...place);

const installed = (group: string, path: string) =>
  kube.request<KubeObject>('GET', `/${group}/v1/namespaces/${HOME}/${path}`);
const list: string = (await installed('api', 'configmaps/secrets-writer')).data[LIST_KEY];
const { annotations } = (await installed('apis/apps', 'deployments/secrets-writer')).spec.template
  .metadata;
const limitMib = Number.parseInt(annotations['pod.boostport.com/vault-limits-memory'], 10);
const volume = dirname(folder.write(`volume/${LIST_KEY}`, list));
await kube.writeServiceAccountDir(HOME, 'secrets-writer', volume);

for (const sizes of [
  { usual: 1_000, large: 1_000 },
  { usual: 10_000, large: 10_000 },
  { usual: 1_000, large: 500_000 },
]) {
  test(`a fifth of the limit stays free with values of ${sizes.usual} to ${sizes.large} bytes`, async (context) => {
    const changeAll = async () => {
      for (const [path, bytes] of Object.entries(sizes))
        await put(`shop/${path}`, { key: randomBytes(bytes / 2).toString('hex') });
    };
    await changeAll();
    using container = new Container(limitMib);
    const { command, args } = container.node([]);
    const variables = { ...asInImage(), SECRETS_REFRESH: '1m' };
    const node = [command, ...args] as const;
    await using writer = await startWriterProcess(
      approle,
      volume,
      kube,
      undefined,
      variables,
      node,
    );
    using _probes = every(
      systemClock,
      PROBE_EVERY_MS,
      () => void writer.get('/readyz').catch(() => {}),
    );
    const hasWritten = (rounds: number) =>
      writer.printed.split(quoting('src/writer/entry-keeper.ts', 'wrote a Secret')).length >
      rounds * entries.length;
    await until('all Secrets are written', () => hasWritten(1), ROUND_MS);
    await changeAll();
    await until('all Secrets have changed', () => hasWritten(2), ROUND_MS);
    assert.equal((await writer.get('/livez/shared')).status, 200);
    const figures = container.figures();
    context.diagnostic(JSON.stringify(figures));
    assert.ok(figures.anonymous + figures.mapped <= 0.8 * limitMib);
  });
}
