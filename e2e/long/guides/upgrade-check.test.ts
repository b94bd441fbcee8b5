/** docs/how-to/upgrading.md, when an upgrade fails. The nodes reach no registry, so only a tagged image can start. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { onEachNode } from '../../cluster/workers.ts';
import { CONTROLLERS, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  existingVault,
  guide,
  installBySetup,
  tagImages,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';

/** A new path gives the images new names, as the guide advises for another commit of the same version. */
const NEW_PATH = `registry.example/team/build-${Date.now()}`;
const CONTROLLER = `${NEW_PATH}/kubernetes-vault:${version()}`;
const INIT = `${NEW_PATH}/kubernetes-vault-init:${version()}`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let installed: string[];

/** The images that the Deployment runs, and that the policy injects. */
async function imagesInUse(): Promise<string[]> {
  const read = (kind: string, path: string) =>
    kubectl('get', '-n', CONTROLLERS, `${kind}/kubernetes-vault`, `-o=jsonpath={${path}}`);
  const injected = await read(
    'mutatingadmissionpolicy',
    '.spec.variables[?(@.name=="image")].expression',
  );
  return [
    await read('deployment', '.spec.template.spec.containers[0].image'),
    JSON.parse(injected),
  ];
}

async function assertStopped(flags: string, error: RegExp, image: string): Promise<void> {
  assert.match(await reader.typed(`! ${UPGRADE} ${flags} 2>&1`), error);
  const events = await reader.types(guide('how-to/upgrading', "If an image can't be pulled"));
  assert.ok(events.includes(`Failed to pull image "${image}"`), events);
  assert.deepEqual(await imagesInUse(), installed);
  assert.deepEqual(await podsOf(CONTROLLERS, 'app=kubernetes-vault-upgrade-check'), []);
}

describe('the upgrade check', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      reader.writes('values.own.yaml', 'replicas: 1\n');
      await installBySetup(reader);
      installed = await imagesInUse();
      reader.writes('access.yaml', `registry: ${NEW_PATH}\n`);
      await reader.types(guide('how-to/upgrading', 'Update Vault'));
    }),
  );
  after(async () => {
    await using _ = vault;
    await uninstall(reader);
  });

  // Only the next test waits for the pod's own deadline.
  test('a missing controller image stops the upgrade', () =>
    assertStopped(
      '--timeout=20s --rollback-on-failure',
      /pre-upgrade hooks failed.*-pull-controller-image-/,
      CONTROLLER,
    ));

  test("a missing init image stops the upgrade, before Helm's timeout", async () => {
    const built = `docker.io/library/kubernetes-vault:${version()}`;
    await onEachNode(['ctr', '--namespace=k8s.io', 'images', 'tag', built, CONTROLLER]);
    await assertStopped('', /pre-upgrade hooks failed.*-pull-init-image-\S+ failed/, INIT);
  });

  test('once both images exist, the upgrade passes, even while Vault is down', async () => {
    await tagImages(NEW_PATH, version());
    await vault.seal();
    // A new controller isn't ready without Vault.
    await reader.typed(UPGRADE.replace(' --wait', ''));
    assert.deepEqual(await imagesInUse(), [CONTROLLER, INIT]);
    await vault.unseal();
    await reader.typed(`kubectl -n ${CONTROLLERS} rollout status deployment/kubernetes-vault`);
  });

  test('a rollback to the last revision that worked passes over the failed attempts', async () => {
    await reader.typed(`helm rollback kubernetes-vault 1 -n ${CONTROLLERS} --wait`);
    assert.deepEqual(await imagesInUse(), installed);
    await readyControllers(1);
  });

  test('a change by hand leaves half an upgrade, which can be undone or completed', async () => {
    const upgradeAfterScaling = async () => {
      await kubectl('scale', '-n', CONTROLLERS, 'deployment/kubernetes-vault', '--replicas=2');
      assert.match(await reader.typed(`! ${UPGRADE} 2>&1`), /conflict occurred while applying/);
      assert.deepEqual(await imagesInUse(), [installed[0], INIT]);
    };
    await upgradeAfterScaling();
    await reader.typed(`helm rollback kubernetes-vault -n ${CONTROLLERS} --wait --force-conflicts`);
    assert.deepEqual(await imagesInUse(), installed);

    await upgradeAfterScaling();
    await reader.types(guide('how-to/upgrading', 'If Helm reports a conflict'));
    assert.deepEqual(await imagesInUse(), [CONTROLLER, INIT]);
    await readyControllers(1);
  });
});
