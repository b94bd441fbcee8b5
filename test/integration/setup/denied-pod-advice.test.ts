/** A denied pod's Event, followed to the letter: the real init container, the access file's parser, and the script. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { loadOptions } from '../../../src/cli/common/access/options/load-options.ts';
import { accessIn, type SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import { accessOf } from '../../../src/shared/wire/access.ts';
import { explain } from '../../../src/shared/wire/problems/starting-pods.ts';
import { isAssignedRole } from '../../../src/shared/wire/role-name.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { Administrator, planFor } from '../../support/setup.ts';
import { setupRig } from '../../support/setup-rig.ts';

const { vault, cluster, podOf, store } = await setupRig();
const administrator = new Administrator(vault);
let plan: SetupPlan = planFor(vault, cluster);

async function apply(file: string, flags = ''): Promise<void> {
  const { grants = [], groups = [] } = loadOptions({ filename: 'access.yaml' }, () => file);
  plan = { ...plan, grants, groups };
  await administrator.setsUp(plan, flags);
}

interface Start {
  /** The remedy in its Event, or undefined if the pod has got the secret. */
  readonly remedy: string | undefined;
  readonly log: string;
}

/** Starts a pod with the role that the admission policy would give it, unless the pod is older than that role. */
async function start(name: string, path: string, olderRole?: string): Promise<Start> {
  const [namespace = '', serviceAccount = ''] = name.split('/');
  const setup = accessIn(plan);
  const { role: current, group } = accessOf(setup, { namespace, serviceAccount });
  const role = olderRole ?? current;
  const jwt = cluster.token({ namespace, name: serviceAccount });
  await using container = await InitContainer.listening({
    environment: {
      VAULT_ROLE_ID: undefined,
      VAULT_APPROLE: role,
      VAULT_ROLE_ID_LOGIN: isAssignedRole(role) ? role : 'role-id',
      VAULT_ADDR: vault.addr,
      VAULT_APPROLE_MOUNT: 'prod-pods',
      VAULT_LOGIN_MOUNT: 'prod-accounts',
      VAULT_LOGIN_TOKEN_FILE: administrator.folder.write(randomUUID(), jwt),
      VAULT_KV_FOLDER: group?.folder ?? setup.folder,
      POD_NAMESPACE: namespace,
      POD_SERVICE_ACCOUNT: serviceAccount,
      VAULT_SECRETS: `key = ${path}#key`,
    },
  });
  await podOf('prod', role);
  const wrap = { 'x-vault-wrap-ttl': '60s' };
  const mint = `auth/prod-pods/role/${role}/secret-id`;
  const { wrap_info } = await vault.request<{ wrap_info: { token: string } }>(
    'POST',
    mint,
    {},
    wrap,
  );
  const push = { token: new Secret(wrap_info.token), creationTime: '', ttl: 60, role };
  const reply = await container.push({ ...push, vaultAddr: vault.addr });
  assert.ok(reply.kind === 'answered');
  if (reply.result === 'exchanged') return { remedy: undefined, log: '' };
  await container.ended();
  const pod = { namespace, serviceAccount, approle: role, usesNamespaceRole: true };
  const report = { reason: reply.result, ...(reply.diagnosis ?? assert.fail(reply.reason)) };
  return { remedy: String(explain(report, { pod, setup }).remedy), log: container.printed };
}

const reads = async (name: string, path: string) => (await start(name, path)).remedy === undefined;
const quotedIn = (remedy = '') => /"(.*)"/.exec(remedy)?.[1] ?? assert.fail(remedy);

test("a service account's grant opens the secret to its new pods, and to no neighbour", async () => {
  const path = 'secret/private/ledger';
  await store('secret/data/private/ledger');
  await apply('grants: []');
  const { remedy, log } = await start('pay/ledger', path);
  assert.ok(log.includes(quotedIn(remedy)), log);

  await apply(`grants:\n  ${quotedIn(remedy)}`);
  assert.match((await start('pay/ledger', path, 'pay')).remedy ?? '', /re-create the pod/);
  assert.ok(await reads('pay/ledger', path));
  for (const neighbour of ['pay/web', 'pay/default'])
    assert.match(
      (await start(neighbour, path)).remedy ?? '',
      /^[^{]*ask the secret's owners[^{]*$/,
    );
});

test('the grant for the account default works, for the whole namespace, as its Event says', async () => {
  const path = 'secret/shared/mail';
  await store('secret/data/shared/mail');
  const { remedy } = await start('shop/default', path);
  assert.match(remedy ?? '', /every pod of the namespace/);
  await apply(`grants:\n  ${quotedIn(remedy)}`, '--as-given');
  assert.deepEqual(
    [await reads('shop/default', path), await reads('shop/web', path)],
    [true, true],
  );
});

test("a group's read opens the secret to the group's namespaces, and to no others", async () => {
  const path = 'secret/shared/sms';
  await store('secret/data/shared/sms');
  const group = "name: previews, namespaces: ['pr-*'], folder: previews/web";
  await apply(`groups: [{${group}}]`, '--as-given');
  const { remedy, log } = await start('pr-1/web', path);
  assert.ok(log.includes(`group's namespaces: ${quotedIn(remedy)}`), log);
  await apply(`groups: [{${group}, ${quotedIn(remedy)}}]`);
  assert.deepEqual([await reads('pr-2/web', path), await reads('shop/web', path)], [true, false]);
});
