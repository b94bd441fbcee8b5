import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOfAnswer } from '../../../../../src/shared/vault/client/vault-error.ts';
import { aPod, CREDS, DATABASE } from '../../../../support/secrets/started-pod.ts';

function failure(text: string) {
  const answer = {
    status: 500,
    origin: 'vault',
    location: undefined,
    body: JSON.stringify({ errors: [text] }),
  };
  return errorOfAnswer('read', answer, [], CREDS) ?? assert.fail();
}

test("an engine's error loses its passwords, and keeps its cause", () => {
  for (const [text, shown = text] of [
    [
      'cannot parse connection url: invalid port ":hunter2" after host',
      'cannot parse connection url: invalid port [secret]',
    ],
    [`syntax error at or near "'hunter2'"`, 'syntax error at or near [secret]'],
    [
      'dial postgres://admin:hun@ter/2@db/shop: refused',
      'dial postgres://[secret]@db/shop: refused',
    ],
    ['open admin:hunter2@tcp(db)/shop', 'open [secret]@tcp(db)/shop'],
    ["host=db password = 'hunter 2' refused", 'host=db password = [secret] refused'],
    ['password authentication failed for user "admin"'],
  ] as const)
    assert.equal(failure(text).detail, `HTTP 500 from vault: ${shown}`);
});

for (const [text, isEngine] of [
  ['connection refused', true],
  ['local node not active but active cluster node not found', false],
] as const) {
  test(`a new pod that gets "${text}" ${isEngine ? 'says so at once' : "doesn't blame the engine"}, and keeps trying`, async () => {
    let isBroken = true;
    using rig = await aPod({ env: DATABASE }, {}, ({ client }) => {
      const { send } = client;
      client.send = (request) =>
        isBroken && request.path === CREDS ? Promise.reject(failure(text)) : send(request);
    });
    assert.equal(rig.pod.sidecar.saidAt('error').length, isEngine ? 1 : 0);
    isBroken = false;
    await rig.advanceSeconds(10);
    assert.deepEqual([rig.pod.runs.length, rig.pod.appStarts], [1, 1]);
  });
}
