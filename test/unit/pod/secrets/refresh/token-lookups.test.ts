/** A sidecar looks up its token only if no other request has shown that the token is valid. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod, USER_FILE } from '../../../../support/secrets/started-pod.ts';

const INTERVALS = 20;

for (const [what, spec, needsLookups] of [
  ['a KV secret', { secrets: 'a = secret/data/app#a' }, false],
  ['a lease', { secrets: USER_FILE }, false],
  ['a path that requires no token', { secrets: 'ca = pki/cert/ca#certificate' }, true],
  ['no secret', { environment: { ANNOTATIONS_PATH: '' } }, true],
] as const) {
  test(`a sidecar with ${what} ${needsLookups ? 'keeps' : 'omits'} the lookups of its token`, async () => {
    using rig = await aPod(spec, { lease: 600 });
    await rig.advanceSeconds(60);
    rig.vault.requests.length = 0;
    await rig.advanceSeconds(INTERVALS * 60);
    const { length } = rig.vault.requests.filter((path) => path === 'auth/token/lookup-self');
    assert.ok(needsLookups ? length >= INTERVALS : length === 0, `${length} lookups`);
  });

  test(`a sidecar with ${what} notices a revoked token within SECRETS_REFRESH of its last request`, async () => {
    using rig = await aPod(spec);
    await rig.advanceSeconds(120);
    rig.vault.requests.length = 0;
    for (let second = 0; second < 60 && rig.vault.requests.length === 0; second += 1)
      await rig.advanceSeconds(1);
    rig.vault.revokeAll('tokens');
    await rig.advanceSeconds(60);
    assert.match(rig.log(), /Vault no longer accepts the token/);
  });
}
