/**
 * The node is the oracle for `check`: what passes with `--strict` must start with its values, and what fails without it
 * must not work. The rows are in table/, and rows.ts explains their keys. `ROWS=PATTERN` chooses rows by `TABLE: NAME`.
 */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { type Enforcer, enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { diagnosed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import { existingVault, installBySetup, UPGRADE, uninstall } from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';
import { Project } from './project.ts';
import { type Row, rowsOf, SECRETS } from './rows.ts';
import { givesSameBytes } from './same-bytes.ts';

const CHOSEN = new RegExp(process.env['ROWS'] ?? '');
const SIDE_BY_SIDE = { concurrency: 5 };

const administrator = new Reader();
let vault: OpenBao;

function testRowsOf(table: string): void {
  for (const row of rowsOf(table)) {
    const title = `${table}: ${row.name}`;
    if (CHOSEN.test(title)) test(title, (t) => compare(row, t));
  }
}

async function compare(row: Row, t: TestContext): Promise<void> {
  const failure = row.node === 'works' ? undefined : new RegExp(`^${row.node}`, 's');
  assert.notEqual(row.check, failure ? 'passes' : 'fails', 'no row may expect a disagreement');
  await using project = new Project(row, row.namespace);
  await project.prepare(vault, SECRETS);

  const { verdict, report } = await project.check();
  const wants = row.wants ?? { DB_PASSWORD: SECRETS.db.password };
  const outcome = await project.tryOnNode(wants, failure);
  if (failure) t.diagnostic(outcome);
  assert.match(outcome, failure ?? /^works$/);
  assert.equal(verdict, row.check, `check ${verdict}, but the row says "${row.check}":\n${report}`);
}

describe('check, compared with the node', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(administrator);
      await vault.request('POST', 'secret/data/shared/db', { data: SECRETS.db });
      await vault.request('POST', 'secret/data/apps/billing/db', { data: SECRETS.db });
      const grants = [{ namespaces: ['default'], read: ['secret/shared/db'] }];
      administrator.writes('access.yaml', JSON.stringify({ namespaces: ['*'], grants }));
      await installBySetup(administrator, '-f access.yaml');
      await administrator.typed(`${UPGRADE} --set injection.env.CLUSTER=prod`);
    }),
  );
  after(async () => {
    const namespaces = (await kubectl('get', 'namespaces', '--output=name')).match(/shop-\d+/g);
    if (namespaces) await deleteNamespaces(...namespaces);
    await uninstall(administrator);
    await vault[Symbol.asyncDispose]();
  });

  describe('on an open network', SIDE_BY_SIDE, () => {
    for (const table of ['lines', 'yaml', 'virtual-secrets', 'helm', 'kustomize', 'placeholders'])
      testRowsOf(table);
  });

  describe('with NetworkPolicies enforced', SIDE_BY_SIDE, () => {
    let enforcer: Enforcer;
    before(async () => {
      enforcer = await enforceNetworkPolicies();
    });
    after(() => enforcer[Symbol.asyncDispose]());
    testRowsOf('network');
  });

  const title = 'one manifest passes check, and gives the same bytes to run and to its pod';
  if (CHOSEN.test(title)) test(title, () => givesSameBytes(vault));
});
