import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examinePodSecrets } from '../../../../../src/cli/doctor/pod/secrets.ts';
import { decodePodWithTokenClaim } from '../../../../../src/controller/pods/token-claim.ts';
import { encodeToken } from '../../../../../src/shared/wire/termination.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { aSidecarPod, saying } from '../../../../support/freshness.ts';
import { asPod } from '../../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../../support/kube/pods.ts';
import { adviceFor } from '../../../../support/messages.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

async function examined(
  builder: PodBuilder,
  { inPod = true, keepAlive = false, minutes = 0 } = {},
) {
  const [json, clock] = [asPod(builder.build()), virtualClock()];
  clock.advance(minutes * 60_000);
  const eligibility = { authorization: undefined, allowLoopback: true };
  const deps = {
    eligibility,
    inPod,
    clock,
    settings: { rollouts: { enabled: true }, tokens: { keepAlive } },
  };
  const pod = decodePodWithTokenClaim(json) ?? assert.fail();
  return (await examinePodSecrets(deps, { pod, json })).map(inShort).join('\n');
}

for (const [status, body, inPod, says] of [
  [200, '{}', true, /^ok pod\.secrets: the sidecar keeps them current/],
  [
    200,
    saying('revoked', 'DB_USER'),
    true,
    adviceFor('VaultSecretStale', 'revoked', /^failed pod\.secrets revoked: DB_USER: /),
  ],
  [
    200,
    saying('unusable', 'KEY'),
    true,
    adviceFor('VaultSecretStale', 'unusable', /^warning pod\.secrets unusable: KEY: /),
  ],
  [404, '', true, /^warning pod\.secrets: its sidecar does not answer.* → update its init image/],
  [404, '', false, /^skipped pod\.secrets: .* run this without --config/],
] as const) {
  test(`a sidecar is asked: ${says.source}`, async () => {
    await using sidecar = await answeringServer(() => ({ status, body }), { https: true });
    const pod = aSidecarPod(0)
      .withIp('127.0.0.1')
      .withInitPort(Number(new URL(sidecar.origin).port));
    assert.match(await examined(pod, { inPod }), says);
  });
}

test('leases without a sidecar end with their token, unless the controllers keep it alive', async () => {
  const message = encodeToken({ accessor: 'a', ttlSeconds: 600, use: 'leases' });
  const waiting = aPod().annotated('web').withInitRunning();
  const pod = waiting.withInitEnded(0, message).running();
  assert.equal(await examined(waiting), '');
  assert.match(
    await examined(pod),
    /^warning pod\.secrets secret-expires: .*00:10:30Z.* → .*vault-renew/,
  );
  assert.match(await examined(pod, { minutes: 11 }), /^failed pod\.secrets secret-not-renewed/);
  assert.match(await examined(pod, { minutes: 11, keepAlive: true }), /^ok /);
});

test('a pod with rollouts gets the end of its lease, and the time of its next rotation', async () => {
  const seconds = 86_400;
  const leases = { paths: ['database/creds/web'], seconds };
  const message = encodeToken(
    { accessor: 'a', ttlSeconds: 600, secretTtlSeconds: seconds, use: 'leases' },
    {
      vaultNamespace: undefined,
      replaceAfterSeconds: undefined,
      leases,
      unfollowed: [],
      versions: [],
    },
  );
  const pod = aPod()
    .annotated('web')
    .withAnnotation('pod.boostport.com/vault-on-change', 'rollout');
  assert.match(
    await examined(pod.withInitRunning().withInitEnded(0, message).running(), { keepAlive: true }),
    /^ok .* expires at \S+-02T00:00:30Z, .* rotation at \S+-01T16:00:30Z/,
  );
});

test("for a pod that rollouts haven't replaced, it points to the leader's verdict", async () => {
  const token = { accessor: 'a', ttlSeconds: 3_600, secretTtlSeconds: 600, use: 'none' } as const;
  const report = {
    vaultNamespace: undefined,
    replaceAfterSeconds: undefined,
    unfollowed: [],
    versions: [],
  };
  const pod = aPod()
    .annotated('web')
    .withInitRunning()
    .withInitEnded(0, encodeToken(token, report));
  assert.match(
    await examined(pod.running(), { minutes: 10 }),
    /→ keep the pod; its Event VaultSecretStale/,
  );
});
