/** The doctor's trial through a standby that has stopped replicating, and so still has the role of a killed doctor. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TRIAL_ROLE } from '../../../../src/shared/wire/role-name.ts';
import { doctorFindings } from '../../../support/doctor/after-setup.ts';
import { assertFinds } from '../../../support/installation/doctor.ts';
import { startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { addStallingStandby } from '../../../support/real/stalling-standby.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { until } from '../../../support/until.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

test('the trial passes through a standby that lags, and leaves no role on the active node', async () => {
  await using running = new AsyncDisposableStack();
  const active = running.use(await startOpenBaoPersistent({ isPatient: true }));
  running.use(await active.addNode());
  const { node: standby, stall } = await addStallingStandby(active, running);
  const cluster = tokenIssuer();
  const plan = planFor(active, cluster);
  const administrator = new Administrator(active);
  await kvOn(active);
  await administrator.setsUp(plan);
  await active.request('POST', `auth/prod-pods/role/${TRIAL_ROLE}`, {});
  const { auth } = await active.request<{ auth: { client_token: string } }>(
    'POST',
    'auth/token/create',
    { policies: ['prod-controllers'], period: '1h' },
  );
  const token = auth.client_token;
  await until('the standby has caught up', () =>
    standby.requestAs(token, 'GET', 'auth/token/lookup-self').catch(() => false),
  );
  stall();

  const findings = (connection: object) =>
    doctorFindings(standby, administrator.folder, plan, { keys: [cluster], connection });
  const stored = { auth: undefined, token, skipTokenRoleNameValidation: true };
  for (const connection of [stored, {}])
    assertFinds(await findings(connection), /^ok namespace-roles\.rights: /);
  await assert.rejects(active.request('LIST', 'auth/prod-pods/role'), { status: 404 });
});
