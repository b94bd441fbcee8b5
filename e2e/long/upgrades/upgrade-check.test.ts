/** docs/how-to/upgrading.md, when an upgrade fails. The nodes reach no registry, so only a tagged image can start. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { onEachNode } from '../../cluster/workers.ts';
import { CONTROLLERS, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  existingVault,
  installBySetup,
  tagImages,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';

/** A new path gives the images new names, as `make push` advises for another commit of the same version. */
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

/** Returns all that a failing `apply` prints. */
function failedApply(flags = ''): Promise<string> {
  return reader.typed(`! ${APPLY} ${flags} 2>&1`);
}

/** The command in a message that has this word. */
function commandIn(message: string, word: string): string {
  const command = new RegExp(`(?:helm|kubernetes-vault) ${word} .*--(?:wait|force-conflicts).*`);
  return command.exec(message)?.[0] ?? assert.fail(message);
}

async function assertStopped(printed: string, error: RegExp, image: string): Promise<void> {
  assert.match(printed, error);
  assert.ok(printed.includes(`Failed to pull image "${image}"`), printed);
  assert.equal(
    quoting('src/cli/apply/install.ts', 'The cluster still runs version', / (\S+),/).exec(
      printed,
    )?.[1],
    version(),
  );
  assert.doesNotMatch(printed, /doctor|helm rollback|Succeeded|level=WARN/);
  assert.deepEqual(await imagesInUse(), installed);
  assert.deepEqual(await podsOf(CONTROLLERS, 'app=kubernetes-vault-upgrade-check'), []);
  assert.deepEqual(await podsOf(CONTROLLERS, 'app.kubernetes.io/name=kubernetes-vault-doctor'), []);
}

describe('the upgrade check', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      reader.writes('values.own.yaml', 'replicas: 1\n');
      await installBySetup(reader);
      installed = await imagesInUse();
      reader.writes('access.yaml', `registry: ${NEW_PATH}\n`);
    }),
  );
  after(async () => {
    await using _ = vault;
    await uninstall(reader);
  });

  // Only the next test waits for the pod's own deadline.
  test('a missing controller image stops the upgrade', async (t) => {
    const printed = await failedApply('--timeout=20s');
    t.diagnostic(printed);
    await assertStopped(printed, /pre-upgrade hooks failed.*-pull-controller-image-/s, CONTROLLER);
  });

  test("a missing init image stops the upgrade, before Helm's timeout", async (t) => {
    const built = `docker.io/library/kubernetes-vault:${version()}`;
    await onEachNode(['ctr', '--namespace=k8s.io', 'images', 'tag', built, CONTROLLER]);
    const printed = await failedApply();
    t.diagnostic(printed);
    await assertStopped(printed, /pre-upgrade hooks failed.*-pull-init-image-\S+ failed/s, INIT);
  });

  test('once both images exist, Helm alone upgrades, even while Vault is down', async () => {
    await tagImages(NEW_PATH, version());
    await vault.seal();
    // A new controller isn't ready without Vault.
    await reader.typed(UPGRADE.replace('--wait', `--set global.imageRegistry=${NEW_PATH}`));
    assert.deepEqual(await imagesInUse(), [CONTROLLER, INIT]);
    await vault.unseal();
    await reader.typed(`kubectl -n ${CONTROLLERS} rollout status deployment/kubernetes-vault`);
  });

  test('a rollback to the last revision that worked passes over the failed attempts', async () => {
    await reader.typed(`helm rollback kubernetes-vault 1 -n ${CONTROLLERS} --wait`);
    assert.deepEqual(await imagesInUse(), installed);
    await readyControllers(1);
  });

  test('if the new controllers are not ready, the message has their reason and the way back', async (t) => {
    // The pods of the upgrade check ignore this affinity.
    const term = { topologyKey: 'zone', labelSelector: { matchLabels: { app: 'missing' } } };
    const podAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [term] };
    reader.writes('values.own.yaml', JSON.stringify({ replicas: 1, affinity: { podAffinity } }));
    const printed = await failedApply('--timeout=40s');
    t.diagnostic(printed);
    assert.match(printed, /is not ready: .*didn't match pod affinity/);
    await reader.typed(commandIn(printed, 'rollback'));
    assert.deepEqual(await imagesInUse(), installed);
    await readyControllers(1);
    reader.writes('values.own.yaml', 'replicas: 1\n');
  });

  test('a change by hand leaves half an upgrade, which the message’s commands undo or complete', async (t) => {
    const upgradeAfterScaling = async () => {
      await kubectl('scale', '-n', CONTROLLERS, 'deployment/kubernetes-vault', '--replicas=2');
      const printed = await failedApply();
      t.diagnostic(printed);
      assert.match(printed, /conflict occurred while applying/);
      assert.deepEqual(await imagesInUse(), [installed[0], INIT]);
      return printed;
    };
    await reader.typed(commandIn(await upgradeAfterScaling(), 'rollback'));
    assert.deepEqual(await imagesInUse(), installed);

    await reader.typed(commandIn(await upgradeAfterScaling(), 'apply'));
    assert.deepEqual(await imagesInUse(), [CONTROLLER, INIT]);
    await readyControllers(1);
  });
});
