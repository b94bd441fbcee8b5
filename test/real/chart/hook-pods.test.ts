/** What the pods of the charts need in order to be admitted, and when Helm may delete the pod of `helm test`. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import {
  type KubeObject,
  renderedObjects,
  theOnly,
  VALUES_FILES,
} from '../../support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../../support/chart/writer-chart.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('hook-pods');

/** Kyverno's `require-probes` accepts any kind of probe, and ignores init containers. */
function probedContainers(objects: readonly KubeObject[]): Record<string, boolean> {
  const containers = objects.flatMap(
    ({ spec }) => (spec?.template?.spec ?? spec)?.containers ?? [],
  );
  const hasProbe = (container: KubeObject) =>
    ['startupProbe', 'livenessProbe', 'readinessProbe'].some((probe) => probe in container);
  return Object.fromEntries(containers.map((one) => [one.name, hasProbe(one)]));
}

// The upgrade check renders its pods only against a cluster, so long/deployments covers them.
test("the containers of both charts pass Kyverno's require-probes", async () => {
  const values = ['--set=global.imageRegistry=registry.example', '--set=secrets.db.from=kv/db'];
  const writer = await helmSucceeds('template', WRITER_CHART, '--kube-version=1.37.0', ...values);
  const objects = [...(await renderedObjects('everything')), ...objectsIn(writer)];
  const expected = { 'kubernetes-vault': true, doctor: true, idle: true };
  assert.deepEqual(probedContainers(objects), expected);
});

/** No flag sets Helm's own version, so a copy of the chart reads it from a value. */
function chartWithChosenHelm(): string {
  const chart = folder.file('kubernetes-vault');
  cpSync(CHART, chart, { recursive: true });
  const file = `${chart}/templates/_pod.tpl`;
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.replaceAll('.Capabilities.HelmVersion.Version', '.Values.global.helm'));
  return chart;
}

for (const [version, isDeleted] of [
  ['v3.15+unreleased', false],
  ['v4.0.0', false],
  ['v4.0.4+conda-forge', false],
  ['v4.0', false],
  ['v4.1.0', true],
  ['v4.10.0', true],
] as const) {
  test(`with Helm ${version}, a test pod that has passed is ${isDeleted ? 'deleted' : 'kept for --logs'}`, async () => {
    const values = [`--values=${VALUES_FILES.get('quick-start')}`, `--set=global.helm=${version}`];
    const chart = chartWithChosenHelm();
    const text = await helmSucceeds('template', chart, '--kube-version=1.37.0', ...values);
    const { annotations } = theOnly('Pod', objectsIn(text)).metadata;
    assert.equal(annotations['helm.sh/hook-delete-policy'].includes('hook-succeeded'), isDeleted);
  });
}
