import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { futureRoles } from '../../../../src/cli/apply/future-roles.ts';
import { FORMER_ACCOUNT_MARK } from '../../../../src/cli/common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { CONFIG_FILE } from '../../../../src/cli/common/configure/installation.ts';
import { withFormerServiceAccounts } from '../../../../src/cli/common/configure/role-changes.ts';
import type { Situation } from '../../../../src/cli/common/configure/situation.ts';
import type { KubeClient, KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';

const ROLE = 'sa_pay_ledger';
const CRON_JOBS = '/apis/batch/v1/cronjobs';

interface InCluster {
  /** The objects by the path of their list. */
  readonly lists?: Record<string, object[] | 'forbidden'>;
  /** The grants in the controllers' configuration. */
  readonly grants?: object[];
}

/** The roles that a run keeps, if an earlier run has removed the last grant, and no pod has the role. */
async function keptWith({ lists = {}, grants = [] }: InCluster) {
  const controllers = {
    metadata: { namespace: 'vault', labels: { app: 'kubernetes-vault' } },
    spec: { template: { spec: { volumes: [{ name: 'config', configMap: { name: 'config' } }] } } },
  };
  const all: InCluster['lists'] = {
    '/apis/apps/v1/namespaces/vault/deployments': [controllers],
    ...lists,
  };
  const config = stringify({ namespaceRoles: { loginMount: 'prod-accounts', grants } });
  const client = {
    json: async () => ({ data: { [CONFIG_FILE]: config } }),
    async *stream({ name, path }: KubeRequest) {
      const items = all[path] ?? [];
      if (items === 'forbidden') throw refusalError(name, { code: 403, status: {} });
      yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
    },
  } as unknown as KubeClient;
  const plan = { namespace: 'vault', cluster: { name: 'prod' } } as SetupPlan;
  const situation = {
    plan,
    names: namesInVault('prod'),
    vault: {
      policyNames: new Set([`prod-role-id.${ROLE}`]),
      policies: new Map([[`prod-grants.${ROLE}`, FORMER_ACCOUNT_MARK]]),
      roles: new Map([[`auth/prod-pods/role/${ROLE}`, {}]]),
    },
    run: { client, futureRoles },
  } as unknown as Situation;
  return (await withFormerServiceAccounts(situation, new Map())).formerServiceAccounts;
}

function injectedCronJob(role: string): object {
  const env = [{ name: 'VAULT_APPROLE', value: role }];
  const template = {
    metadata: { annotations: { 'pod.boostport.com/vault-init-container': 'init' } },
    spec: { initContainers: [{ name: 'init', env }], containers: [{ name: 'app' }] },
  };
  return {
    metadata: { namespace: 'pay', name: 'nightly' },
    spec: { jobTemplate: { spec: { template } } },
  };
}

test('a role goes once no new pod would get it', async () => {
  const grants = [{ namespaces: ['pay'], serviceAccounts: ['other'] }];
  assert.deepEqual(
    await keptWith({ grants, lists: { [CRON_JOBS]: [injectedCronJob('pay')] } }),
    [],
  );
});

test('a role stays while the new values are not deployed', async () => {
  const grants = [{ namespaces: ['pay'], serviceAccounts: ['ledger'] }];
  assert.deepEqual(await keptWith({ grants }), [ROLE]);
});

test('a role stays while a manifest from inject has it, or may have it', async () => {
  assert.deepEqual(await keptWith({ lists: { [CRON_JOBS]: [injectedCronJob(ROLE)] } }), [ROLE]);
  assert.deepEqual(await keptWith({ lists: { [CRON_JOBS]: 'forbidden' } }), [ROLE]);
});
