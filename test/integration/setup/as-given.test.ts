/** A run that is aimed at another Vault, name or folder goes on only with a flag for each of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RISKS } from '../../../src/cli/common/configure/refusal.ts';
import { Administrator } from '../../support/setup.ts';
import { commandIn, granting, setupRig, WITH_FILE } from '../../support/setup-rig.ts';

const { vault, planOf, changesNothing, refusal } = await setupRig();
const ELSEWHERE = { addressForPods: 'https://other.example' };
const flagsIn = (message: string) =>
  [...message.matchAll(/--as-given=(\w+)\n/g)].map(([, risk]) => risk);
const installedAs = (cluster: string) => ({
  installed: { namespace: 'kubernetes-vault', cluster, address: 'https://vault.vault:8200/' },
});

test('another Vault is noticed by the last values, by the installation, or by its lack of our mounts', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('prod'));
  await changesNothing(() => new Administrator(vault).setsUp(planOf('prod', installedAs('prod'))));
  for (const run of [
    () => administrator.setsUp(planOf('prod', { vault: ELSEWHERE })),
    () =>
      new Administrator(vault).setsUp(planOf('prod', { vault: ELSEWHERE, ...installedAs('prod') })),
    () => new Administrator(vault).setsUp(planOf('unknown', installedAs('unknown'))),
  ])
    assert.deepEqual(flagsIn(await refusal(run)), ['vault']);

  // The script's copy of the installation is outdated after its first run.
  const moved = planOf('prod', { vault: ELSEWHERE, ...installedAs('prod') });
  await administrator.types(commandIn(await refusal(() => administrator.setsUp(moved))));
  assert.equal(administrator.values().vault.addr, ELSEWHERE.addressForPods);
  await changesNothing(() => administrator.setsUp(moved));
});

test('an address that has never worked is corrected without a flag, but only in the Vault that was set up', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('typo'));
  const corrected = (name: string, hasNeverWorked: boolean) =>
    administrator.setsUp(planOf(name, { vault: ELSEWHERE, ...installedAs(name), hasNeverWorked }));
  assert.deepEqual(flagsIn(await refusal(() => corrected('typo', false))), ['vault']);
  assert.deepEqual(flagsIn(await refusal(() => corrected('absent', true))), ['vault']);
  await corrected('typo', true);
  assert.equal(administrator.values().vault.addr, ELSEWHERE.addressForPods);
});

test('a second name for a cluster is noticed by the installation, or by the cluster’s UID', async () => {
  await new Administrator(vault).setsUp(planOf('first'));
  const administrator = new Administrator(vault);
  const byUid = planOf('second', { cluster: { id: 'uid-of-first' } });
  for (const plan of [planOf('second', installedAs('first')), byUid]) {
    const message = await refusal(() => administrator.setsUp(plan));
    assert.match(message, /already set up as first\..*cluster: first\n/s);
    assert.deepEqual(flagsIn(message), ['name']);
  }
  await administrator.setsUp(byUid, '--as-given=name');
  await changesNothing(() => administrator.setsUp(byUid));
});

test('accepting one change accepts no other', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('many', granting('secret/mail'), WITH_FILE));
  const plan = planOf('many', {
    vault: ELSEWHERE,
    cluster: { id: 'rebuilt' },
    folder: 'another',
    ...installedAs('other'),
  });
  const all = ['vault', 'name', 'cluster', 'folder', 'settings'];
  const openAfter = async (flags: string) =>
    flagsIn(await refusal(() => administrator.setsUp(plan, flags)));
  const accepting = (risks: readonly string[]) => risks.map((one) => `--as-given=${one}`).join(' ');
  assert.deepEqual(await openAfter('--as-given'), all);
  for (const risk of all)
    assert.deepEqual(await openAfter(accepting(RISKS.filter((one) => one !== risk))), [risk]);
  await administrator.setsUp(plan, accepting(all));
});

test('without a value, the flag still accepts a forgotten flag, but never another cluster or folder', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('plain', {}, WITH_FILE));
  await administrator.setsUp(planOf('plain'), '--as-given');
  for (const changes of [{ cluster: { id: 'another' } }, { folder: 'elsewhere' }])
    await refusal(() => administrator.setsUp(planOf('plain', changes), '--as-given'));
});
