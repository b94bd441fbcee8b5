/** Values whose form is decided by another tool, or by another chart of the same parent. */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { type KubeObject, theOnly, VALUES_FILES } from '../../support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../../support/chart/writer-chart.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('foreign-values');

async function podOf(chart: string, values: string): Promise<KubeObject> {
  const base =
    chart === CHART ? `--values=${VALUES_FILES.get('token')}` : '--set=secrets.a.from=a/b';
  const own = `--values=${folder.write('values.yaml', values)}`;
  const objects = objectsIn(await helmSucceeds('template', 'kv', chart, base, own));
  return theOnly('Deployment', objects).spec.template;
}

for (const chart of [CHART, WRITER_CHART]) {
  test(`${basename(chart)}: global.imagePullSecrets may have the forms of other charts`, async () => {
    for (const form of [
      'regcred',
      '{ name: regcred }',
      '[null, { name: regcred, a: b }, { a: b }]',
    ]) {
      const { spec } = await podOf(
        chart,
        `global: { imageRegistry: a, imagePullSecrets: ${form} }`,
      );
      assert.deepEqual(spec.imagePullSecrets, [{ name: 'regcred' }], form);
    }
  });

  test(`${basename(chart)}: placeholders arrive as they are typed`, async () => {
    const { metadata, spec } = await podOf(
      chart,
      `
      global: { imageRegistry: '\${REGISTRY}' }
      podLabels: { team: '<path:teams#name>' }
      priorityClassName: __CLASS__
      resources: { limits: { memory: $MEMORY } }`,
    );
    const [{ image, resources }] = spec.containers;
    assert.match(image, /^\$\{REGISTRY\}\/kubernetes-vault/);
    assert.deepEqual(
      [metadata.labels.team, spec.priorityClassName, resources.limits.memory],
      ['<path:teams#name>', '__CLASS__', '$MEMORY'],
    );
  });
}

test("the controllers' tag and name may be placeholders", async () => {
  const { spec } = await podOf(
    CHART,
    `{ image: { tag: '\${TAG}' }, nameOverride: '\${APP_NAME}' }`,
  );
  assert.match(spec.containers[0].image, /:\$\{TAG\}$/);
  assert.equal(spec.serviceAccountName, `kv-\${APP_NAME}`);
});

test("null gives the writer's refresh its default", async () => {
  const { metadata } = await podOf(WRITER_CHART, '{ image: a, refresh: null }');
  assert.equal(metadata.annotations['pod.boostport.com/vault-refresh'], '1m');
});
