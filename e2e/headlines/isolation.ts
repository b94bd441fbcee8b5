/** One namespace's name begins with the other's, so a policy that lacked the slash after a folder would open both. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podsOf } from '../support/pods.ts';
import { environmentOf } from '../support/shop.ts';
import type { Team } from './team.ts';

export function isolation(team: Team, other: Team): void {
  test('a new namespace reads its own folder, with no step by the platform team', async () => {
    await team.put('api', { key: 'own' });
    await team.run('own', `KEY = ${team.folder}/api#key`);
    assert.equal((await environmentOf(await team.started('own'))).KEY, 'own');
  });

  test('neither reads the other’s secret, and an Event names the folder that it may read', async () => {
    await Promise.all([isDenied(team, other), isDenied(other, team)]);
  });
}

async function isDenied(team: Team, owner: Team): Promise<void> {
  await team.run('denied', `KEY = ${owner.folder}/api#key`);
  await team.event('denied', new RegExp(`^VaultSecretFailed.*${team.folder}/`));
  assert.equal((await podsOf(team.namespace, 'app=denied'))[0]?.status.phase, 'Pending');
  await team.kubectl('delete', 'pod/denied');
}
