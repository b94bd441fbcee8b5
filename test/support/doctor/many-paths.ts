import assert from 'node:assert/strict';
import { startOpenBao } from '../real/openbao.ts';
import { Administrator, kvOn, planFor } from '../setup.ts';
import { tokenIssuer } from '../vault/service-accounts.ts';
import { changesIn, doctorComplaints } from './after-setup.ts';

/** Asserts that the doctor passes an installation with so many granted paths, and still sees the rules for each. */
export async function checkManyPaths(count: number): Promise<void> {
  await using vault = await startOpenBao();
  const cluster = tokenIssuer();
  const read = Array.from({ length: count }, (_, at) => `secret/shared/app-${at}/*`);
  const plan = { ...planFor(vault, cluster), grants: [{ namespaces: ['shop'], read, write: [] }] };
  const administrator = new Administrator(vault);
  await kvOn(vault);
  await administrator.setsUp(plan);
  const complaints = async () => {
    const world = { keys: [cluster], rollouts: true } as const;
    return (await doctorComplaints(vault, administrator.folder, plan, world)).join('\n');
  };
  assert.equal(await complaints(), '');

  const last = `shared/app-${count - 1}/`;
  await changesIn(vault).edited('controllers', (policy) =>
    policy.replace(`metadata/${last}`, `data/${last}`),
  );
  assert.match(
    await complaints(),
    RegExp(`^warning .*excess: .* on secret/data/${last}.*\nwarning .* secret/metadata/${last}.*$`),
  );
}
