import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vaultCredentialSource } from '../../../../src/controller/delivery/credential-source.ts';
import { podRef } from '../../../../src/controller/delivery/delivery.ts';
import { decodePodWithTokenClaim } from '../../../../src/controller/pods/token-claim.ts';
import { text } from '../../../../src/shared/base/json.ts';
import type { VaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import type { Pod } from '../../../../src/shared/wire/kubernetes.ts';
import { namedRole } from '../../../support/delivery/roles.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const pod = aPod({ name: 'web-0' }).annotated('web').withInitRunning();

function withRetrieveToken(...values: string[]) {
  const json = pod.build();
  const env = values.map((value) => ({ name: 'RETRIEVE_TOKEN', value }));
  const initContainers = [{ name: 'vault-init', env }];
  return { ...json, spec: { ...json.spec, initContainers } };
}

/** The names in the metadata of the secret_id that the pod gets. */
async function tagsFor(json: Pod, metadata: readonly 'namespace'[] = []): Promise<string[]> {
  let sent = '{}';
  const client: VaultClient = {
    async send({ body }) {
      sent = text(body?.['metadata']) ?? sent;
      return JSON.stringify({ wrap_info: { token: 'wrapped', creation_time: 'now', ttl: 60 } });
    },
    close() {},
  };
  const minting = { appRoleMount: 'approle', wrappingTtlSeconds: 60, bindToPodIp: 'off' } as const;
  const options = { ...minting, metadata, keepAlive: true };
  const ref = podRef(decodePodWithTokenClaim(json) ?? assert.fail());
  await vaultCredentialSource(client, options, virtualClock()).mint(namedRole('web'), ref);
  return Object.keys(JSON.parse(sent));
}

for (const [what, json, isTagged] of [
  ['an ordinary init container', pod.build(), true],
  ['rollouts', pod.withAnnotation('pod.boostport.com/vault-on-change', 'rollout').build(), true],
  ['RETRIEVE_TOKEN=true as its last word', withRetrieveToken('false', 'true'), true],
  ['RETRIEVE_TOKEN=false', withRetrieveToken('false'), false],
  ['a sidecar', pod.nativeSidecar().build(), false],
  ['the two containers of a Job', pod.followedBy(aPod().annotated('web')), false],
  [
    'the annotation that opts out',
    pod.withAnnotation(ANNOTATION.keepAlive, 'false').build(),
    false,
  ],
] as const) {
  test(`the secret_id of a pod with ${what} has ${isTagged ? 'its' : 'no'} UID`, async () => {
    assert.deepEqual(await tagsFor(json), isTagged ? ['kv_uid'] : []);
  });
}

test('a pod with a sidecar still gets the tags of vault.secretIdMetadata', async () => {
  assert.deepEqual(await tagsFor(pod.nativeSidecar().build(), ['namespace']), ['kv_namespace']);
});
