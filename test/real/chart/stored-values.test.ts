/** The files of values that an earlier `setup` has written still install controllers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../../src/shared/config/load-settings.ts';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import { mountedFiles } from '../../support/chart/mounted-files.ts';
import { configText, RELEASE, theOnly } from '../../support/chart/rendered-chart.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { storedText, storedYaml } from '../../support/stored.ts';

const folder = new ScratchFolder('stored-values');
const PLACE = [`--namespace=${RELEASE.namespace}`, '--kube-version=1.37.0'];
const ENVIRONMENT = { KUBERNETES_NAMESPACE: RELEASE.namespace };

for (const name of ['alpha.5', 'alpha.6-grants', '1.0.0']) {
  test(`the values of ${name} give the controllers their mounts, their folder and their grants`, async () => {
    const file = `setup/${name}.values.yaml`;
    const values = `--values=${folder.write('values.yaml', storedText(file))}`;
    const objects = objectsIn(
      await helmSucceeds('template', RELEASE.name, CHART, ...PLACE, values),
    );
    const pod = theOnly('Deployment', objects).spec.template.spec;
    const loaded = loadSettings(configText(objects), ENVIRONMENT, mountedFiles(pod, objects));
    assert.deepEqual(loaded.ok ? [] : loaded.problems, []);
    const {
      mount,
      loginMount,
      policy,
      folder: kvFolder,
      grants = [],
    } = storedYaml(file).namespaceRoles;
    assert.partialDeepStrictEqual(loaded, {
      settings: { namespaceRoles: { mount, loginMount, policy, folder: kvFolder, grants } },
    });
  });
}
