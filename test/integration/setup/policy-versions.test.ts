/** A run replaces whole policies, so it must start from their current text and settings. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startOpenBaoPersistent } from '../../support/real/openbao.ts';
import { addStallingStandby } from '../../support/real/stalling-standby.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { until } from '../../support/until.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const running = new AsyncDisposableStack();
after(() => running.disposeAsync());
const active = running.use(await startOpenBaoPersistent({ isPatient: true }));
running.use(await active.addNode());
const { node: standby, stall } = await addStallingStandby(active, running);
await kvOn(active);

const PATH = 'sys/policies/acl/prod-own-folder';
const DENY = 'path "secret/data/apps/+/private" { capabilities = ["deny"] }';
const cluster = tokenIssuer();
const stored = async (node = active) =>
  (await node.request<{ data: Record<string, unknown> }>('GET', PATH)).data;
await new Administrator(active).setsUp(planFor(active, cluster));
await active.request('POST', 'sys/mounts/database', { type: 'database' });
await active.request('POST', 'sys/mounts/mysql', { type: 'database' });

test('a rule that a lagging standby has not seen is kept', async () => {
  await until('the standby has caught up', () => standby.request('GET', 'sys/mounts/mysql'));
  stall();
  await active.request('POST', PATH, { policy: `${String((await stored()).policy)}\n${DENY}` });
  const plan = { ...planFor(standby, cluster), databaseRoles: ['database'] };
  await new Administrator(standby).setsUp(plan);
  assert.match(String((await stored()).policy), /database\/creds.*\/private/s);
});

test('a policy with cas_required is changed, and keeps that setting', async (t) => {
  const { policy, version } = await stored();
  if (version === undefined) return t.skip('only OpenBao has versions of policies');
  await active.request('POST', PATH, { policy, cas: version, cas_required: true });
  await new Administrator(active).setsUp(
    { ...planFor(active, cluster), databaseRoles: ['mysql'] },
    '--rules-checked',
  );
  const changed = await stored();
  assert.match(String(changed.policy), /mysql\/creds/);
  assert.equal(changed.cas_required, true);
});
