/** A first installation, and an upgrade from the last release, with a Vault that behaves like OpenBao 2.7.4. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import {
  FORMER_VERSION,
  formerDist,
  formerImages,
} from '../../../test/support/former/former-dist.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { createTestCa } from '../../../test/support/real/test-ca.ts';
import { withFormerRoleRule } from '../../../test/support/stored.ts';
import { importImages } from '../../cluster/import-images.ts';
import { enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { ACCESS_FILE, DENY_ALL, INSTALL_COMMANDS } from '../../headlines/installation.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  existingVault,
  guide,
  pushImages,
  tagImages,
  uninstall,
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces } from '../../support/users.ts';
import { vaultLikeOpenBao274 } from '../../support/vault-proxy.ts';

const INSTALL = `exec 2>&1\n${INSTALL_COMMANDS.replace(/^make .*\n/gm, '')}`;
const READY = /\D0 failed.*\n.* is ready in the cluster/;

afterEach(reportIfFailed);

/** Gives the tests of a `describe` a Vault of their own, and an app in each of these namespaces. */
function newUser(...namespaces: string[]) {
  const reader = new Reader();
  const running = new AsyncDisposableStack();
  let vault: OpenBao;
  before(async () => {
    vault = running.use(await existingVault(reader));
    running.use(await vaultLikeOpenBao274(reader, vault));
    await pushImages(reader);
    await reader.typed(ACCESS_FILE);
  });
  after(async () => {
    await using _ = running;
    await Promise.all([
      uninstall(reader),
      namespaces.length > 0 && deleteNamespaces(...namespaces),
    ]);
  });
  return { reader, apps: namespaces.map((name) => new TeamApp(reader, name)) };
}

async function deploy(app: TeamApp): Promise<void> {
  await app.prepare();
  await app.deploy();
}

const skip = !isOwnCluster() && 'runs Vault on the node';

describe('a first installation', { skip }, () => {
  const { reader, apps } = newUser('first', 'second');
  const [first = assert.fail(), second = assert.fail()] = apps;

  test("the README's commands fit on one screen, and give a pod in a new namespace its secret", async (t) => {
    const printed = await reader.typed(INSTALL);
    t.diagnostic(printed);
    assert.match(printed, READY);
    assert.ok(printed.split('\n').length <= 24);
    await deploy(first);
    await first.serves('first');
  });

  test('with the policy of the last release, the doctor fails, and its advice works', async (t) => {
    const name = (await reader.typed('vault policy list | grep controllers')).trim();
    reader.writes(
      'policy.hcl',
      withFormerRoleRule(await reader.typed(`vault policy read ${name}`)),
    );
    await reader.typed(`vault policy write ${name} policy.hcl`);
    await deploy(second);
    const report = await reader.typed('! kubernetes-vault doctor');
    const [advice = ''] =
      /(?<=^✗ namespace-roles\.rights .*\n +→ run )kubernetes-vault apply -f access.yaml/m.exec(
        report,
      ) ?? assert.fail(report);
    const printed = await reader.typed(`exec 2>&1\n${advice}`);
    t.diagnostic(printed);
    assert.match(printed, READY);
    await second.serves('first');
  });

  test('an address and a CA that only the apps get are tried too', async (t) => {
    const address = (await reader.typed('echo $VAULT_ADDR')).trim();
    const apply = async (VAULT_ADDR: string, pem: string) => {
      reader.writes(
        'values.own.yaml',
        JSON.stringify({ injection: { env: { VAULT_ADDR }, ca: { pem } } }),
      );
      return await reader.typed(`${APPLY} 2>&1 || true`);
    };
    const [right, wrong] = [await reader.typed('cat $VAULT_CACERT'), (await createTestCa()).caPem];
    const refusal = await apply(address, wrong);
    t.diagnostic(refusal);
    assert.match(refusal, /vault\.certificate.*Nothing was changed/s);
    assert.match(
      await apply('http://127.0.0.1:1', right),
      /vault\.reachable.*Nothing was changed/s,
    );
    assert.match(await apply(address, right), READY);
  });
});

describe('a first installation in a namespace that denies all traffic', { skip }, () => {
  const { reader } = newUser();

  test("is refused before Vault changes, and works with the guide's NetworkPolicy", async (t) => {
    await using enforcer = await enforceNetworkPolicies();
    await kubectl('create', 'namespace', CONTROLLERS);
    await applyObjects(DENY_ALL);
    await enforcer.sync();
    const refusal = await reader.typed(`! ${APPLY} 2>&1`);
    t.diagnostic(refusal);
    assert.match(refusal, /vault\.reachable.*NetworkPolicy.*Nothing was changed/s);
    await reader.types(guide('start/install', 'New namespaces deny outgoing traffic'));
    assert.match(await reader.typed(INSTALL), READY);
  });
});

describe('an upgrade from the last release', { skip }, () => {
  const { reader, apps } = newUser('granted', 'waiting');
  const [granted = assert.fail(), waiting = assert.fail()] = apps;

  before(
    diagnosed(async () => {
      for (const archive of await formerImages()) await importImages(archive);
      await tagImages((await reader.typed('echo $REGISTRY')).trim(), FORMER_VERSION);
      await reader.typed(`
        echo 'grants: [{ namespaces: [granted], read: [secret/shared/mail] }]' >> access.yaml
        '${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs' apply -f access.yaml --yes`);
      await Promise.all(apps.map(deploy));
      await granted.serves('first');
      await waiting.serves('first', 0, 1);
    }),
  );

  test('a wrong CA is refused, and a pod that is evicted meanwhile returns', async (t) => {
    reader.writes('wrong.crt', (await createTestCa('wrong')).caPem);
    const [printed] = await Promise.all([
      reader.typed(`! ${APPLY} --pod-vault-cacert wrong.crt 2>&1`),
      granted.evict(),
    ]);
    t.diagnostic(printed);
    assert.match(printed, /vault\.certificate.*Nothing was changed/s);
    await granted.serves('first');
  });

  test('the pod that has waited under the last release gets its secret', async (t) => {
    const printed = await reader.typed(INSTALL);
    t.diagnostic(printed);
    assert.match(printed, READY);
    assert.ok(printed.split('\n').length <= 24);
    await waiting.serves('first');
  });
});
