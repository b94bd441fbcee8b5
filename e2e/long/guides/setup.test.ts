/** docs/start/install.md as it is typed, from a Vault that has nothing but a KV engine. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse } from 'yaml';
import { definitionOf, OPERATOR_KINDS } from '../../../test/support/chart/chart-cluster.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS, DOCTOR } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { type PodSeen, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  readyPod,
  SHOP,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { restart } from '../../support/users.ts';

const FIRST_APP = guide('start/first-app', 'The first app');

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('the installation by apply', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(async () => {
    vault = await existingVault(reader);
  });
  after(async () => {
    await uninstall(reader);
    const definitions = OPERATOR_KINDS.map((kind) => `crd/${definitionOf(kind).metadata.name}`);
    await kubectl('delete', 'priorityclass/kubernetes-vault', ...definitions, '--ignore-not-found');
    await vault[Symbol.asyncDispose]();
  });

  test('after one command, an app in a new namespace gets its variable with one annotation', async () => {
    const printed = await installBySetup(reader);
    assert.match(printed, /\D0 failed.*\n.* is ready in the cluster/);
    assert.match(
      await reader.typed('kubernetes-vault doctor'),
      quoting(
        'src/cli/doctor/vault/namespace-roles.ts',
        /✓ namespace-roles\.keys +/,
        "Vault's copy of the cluster's keys is current",
      ),
    );
    assert.doesNotMatch(printed, /[!–] namespace-roles/);
    await reader.types(FIRST_APP);
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');
  });

  test('a pod that the policy has missed is reported, helm test fails, and its advice repairs both', async () => {
    const helmTest = `helm test kubernetes-vault -n ${CONTROLLERS} --logs 2>&1`;
    await kubectl('delete', 'mutatingadmissionpolicybinding/kubernetes-vault');
    await eventually('helm test fails', async () =>
      /✗ injection/.test(await reader.typed(`! ${helmTest}`).catch(() => '')),
    );
    const asking = { env: 'DB_PASSWORD = secret/apps/shop/db#password' };
    const app = workload('Deployment', podAskingFor(asking, { containers: [IDLE_APP] }));
    await applyObjects(
      JSON.parse(JSON.stringify(app).replace(/"(app|name)":"web"/g, '"$1":"missed"')),
    );
    const onlyPod = async () => (await readyPods('shop', 'app=missed', 1))[0] as PodSeen;
    const missed = await onlyPod();
    assert.equal((await environmentOf(missed)).DB_PASSWORD, undefined);
    await warningOf(missed, 'VaultSecretFailed', messageFor('VaultSecretFailed', 'not-in-effect'));

    await reader.typed(UPGRADE);
    await kubectl('wait', SHOP, '--for=delete', `pod/${missed.metadata.name}`, '--timeout=2m');
    assert.equal((await environmentOf(await onlyPod())).DB_PASSWORD, 'example');
    await reader.typed(helmTest);
    await kubectl('delete', SHOP, 'deployment/missed');
  });

  test('a StatefulSet with its namespace’s role and a DaemonSet with an existing one roll out a new value', async () => {
    const { loginMount } = parse(await reader.typed('cat values.setup.yaml')).namespaceRoles;
    await reader.typed(`
      echo 'path "secret/data/apps/shop/*" { capabilities = ["read"] }' | vault policy write web -
      vault write auth/${loginMount}/role/web role_type=jwt user_claim=sub bound_audiences=vault \\
        bound_subject=system:serviceaccount:shop:default token_policies=web
      vault kv put secret/apps/shop/api key=first
      ${UPGRADE} --set rollouts.interval=5s --set injection.login.mount=${loginMount} \\
        --set injection.login.type=jwt --set injection.login.audience=vault`);
    const rolled = { env: 'KEY = secret/apps/shop/api#key', 'on-change': 'rollout' };
    const set = (kind: string, annotations: Record<string, string>) => {
      const object = workload(kind, podAskingFor(annotations, { containers: [IDLE_APP] }));
      return JSON.parse(
        JSON.stringify(object).replaceAll('"app":"web"', `"app":"sets","kind":"${kind}"`),
      );
    };
    await applyObjects(set('StatefulSet', rolled), set('DaemonSet', { ...rolled, role: 'web' }));
    await readyPods('shop', 'app=sets', 2);
    await reader.typed('vault kv put secret/apps/shop/api key=second');
    await eventually(
      'both rollouts are complete',
      async () => (await kubectl('events', SHOP)).match(/VaultRolloutComplete/g)?.length === 2,
      120_000,
    );
    for (const pod of await readyPods('shop', 'app=sets', 2))
      assert.equal((await environmentOf(pod)).KEY, 'second');
    await kubectl('delete', SHOP, 'statefulset/web', 'daemonset/web');
  });

  test('a pod whose existing role is missing has its Event, and the doctor and the status name the cause', async () => {
    await applyObjects(podAskingFor({ role: 'wbe' }, { containers: [IDLE_APP] }));
    const cause = quoting('src/shared/vault/refused-login.ts', 'has no role', / wbe/);
    await eventually('an Event names the cause', async () =>
      cause.test(await kubectl('events', SHOP, '--for=pod/web')),
    );
    assert.match(await reader.typed(`${DOCTOR} pod shop/web || true`), cause);
    await eventually('the status names it', async () =>
      cause.test(await reader.typed('kubernetes-vault status || true')),
    );
    await kubectl('delete', SHOP, 'pod/web');
  });

  test('the settings for production survive an upgrade, and a new pod is served', async () => {
    const type = (heading: string) => reader.types(guide('start/production', heading));
    await reader.types(guide('start/install', 'The access file'));
    // An earlier test has given the release values with --set.
    const refusal = await reader.typed(`! ${APPLY} 2>&1`);
    assert.match(refusal, /^ {2}rollouts\.interval$.*--as-given=values/ms);
    await reader.typed(`${APPLY} --as-given=values`);
    await applyObjects(...OPERATOR_KINDS.map(definitionOf));
    await type('Keep the controllers running');
    await reader.types(guide('how-to/monitoring', 'With the Prometheus Operator'));
    await type('Configure access control');
    assert.match(await type('The checklist'), /\b0 failed/);
    await kubectl('get', '-n', CONTROLLERS, 'prometheusrule/kubernetes-vault');
    await restart('shop', 'deployment/web');
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');
  });
});
