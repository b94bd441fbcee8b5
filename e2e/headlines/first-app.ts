/** docs/start/first-app.md as it is typed, in a namespace that denies all traffic. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageFor } from '../../test/support/messages.ts';
import { DNS_POD_PORT } from '../cluster/layout.ts';
import { environmentOf, guide } from '../support/shop.ts';
import { DENY_ALL } from './installation.ts';
import type { Team } from './team.ts';

export function firstApp(team: Team): void {
  const { developer, folder } = team;
  const type = (heading: string) => developer.types(guide('start/first-app', heading));

  test('an app gets a variable and a file, and a chart its Secret', async () => {
    await team.apply(DENY_ALL);
    // The developer may not look this port up, and the guide says to ask for it.
    developer.substitutes(/dns=53/g, `dns=${DNS_POD_PORT}`);
    await developer.types(
      guide('how-to/network-policies', 'If the namespace denies outgoing traffic'),
    );
    assert.match(await type('The first app'), /DB_PASSWORD: +7 characters/);
    assert.match(await type('Add a file'), /^api-key$/m);
    assert.match(
      await developer.types(guide('how-to/charts', 'Try a sample chart')),
      /^password\nusername$/m,
    );
    await developer.typed('helm uninstall reports -n shop');
  });

  test('a changed secret rolls out', async () => {
    await type('Roll out a changed secret');
    assert.equal((await environmentOf(await team.readyPod())).DB_PASSWORD, 'a-better-password');
  });

  test('a pod in Init names its missing secret, and starts once that exists', async () => {
    await team.run('stuck', `TOKEN = ${folder}/mail#token`);
    await team.event(
      'stuck',
      messageFor('VaultSecretFailed', 'missing-secret', 'VaultSecretFailed', `${folder}/mail`),
    );
    developer.substitutes(/web-6c9f-x2x7k/g, 'stuck');
    assert.match(
      await developer.types(guide('how-to/troubleshooting', 'Find out why the pod waits')),
      /VaultSecretFailed/,
    );
    await team.put('mail', { token: 'example' });
    await team.started('stuck');
  });
}
