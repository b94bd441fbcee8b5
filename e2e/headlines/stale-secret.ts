/** A running pod whose secret is not current. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podAskingFor, workload } from '../../test/support/inject/pods.ts';
import { messageFor } from '../../test/support/messages.ts';
import { DOCTOR } from '../support/controllers.ts';
import { environmentOf, guide, IDLE_APP, inApp, warningOf } from '../support/shop.ts';
import type { Team } from './team.ts';

export function staleSecret(team: Team): void {
  const { reader, developer, folder } = team;

  test('a value that does not fit is named by the kubelet, the leader and the doctor, and the others rotate', async () => {
    const put = (data: object) => team.put('db', data);
    await put({ password: 'first', key: 'first', empty: '' });
    const annotations = {
      env: `PASSWORD = ${folder}/db#password\nEMPTY = ${folder}/db#empty`,
      secrets: `key = ${folder}/db#key`,
    };
    const app = { ...IDLE_APP, env: [{ name: 'URL', value: 'smtp://me:$(EMPTY)@mail' }] };
    await team.apply(workload('Deployment', podAskingFor(annotations, { containers: [app] })));
    const pod = await team.readyPod();
    assert.partialDeepStrictEqual(await environmentOf(pod), { EMPTY: '', URL: 'smtp://me:@mail' });

    await put({ password: "it's", key: 'second', empty: '' });
    const text = messageFor('VaultSecretStale', 'unusable', 'PASSWORD');
    for (const reason of ['ProbeWarning', 'VaultSecretStale']) await warningOf(pod, reason, text);
    developer.substitutes(/web-6c9f-x2x7k/g, pod.metadata.name);
    assert.match(
      await developer.types(guide('how-to/troubleshooting', 'Find out why the secret is old')),
      text,
    );
    assert.match(await reader.typed(`${DOCTOR} pod shop/${pod.metadata.name} || true`), text);
    assert.equal(
      await inApp(pod, "fs.readFileSync('/var/run/secrets/boostport.com/key', 'utf8')"),
      'second',
    );
    await team.readyPod();
  });
}
