import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ExpiringVariables,
  podWithVariables,
} from '../../../../../src/cli/doctor/pod/expiring-variables.ts';
import { decodePodWithTokenClaim } from '../../../../../src/controller/tokens/claim.ts';
import { ANNOTATION } from '../../../../../src/shared/wire/annotations.ts';
import type { Pod } from '../../../../../src/shared/wire/kubernetes.ts';
import type { ProblemReason } from '../../../../../src/shared/wire/problems/reported-by-pods.ts';
import { encodeToken } from '../../../../../src/shared/wire/termination.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { aSidecarPod, saying } from '../../../../support/freshness.ts';
import { asPod } from '../../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../../support/kube/pods.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const THREE_CHOICES = /vault-on-change: rollout .*restart .*vault-on-expiry: ignore/;

/** The pods have one owner, and their app gets the variable DB_USER. */
function withVariable(builder: PodBuilder, restartPolicy: 'Always' | 'Never'): Pod {
  const { metadata, spec, ...rest } = asPod(builder.build());
  const fileKeyRef = { volumeName: 'kubernetes-vault', path: '.vault-env', key: 'DB_USER' };
  const containers = [{ name: 'app', env: [{ name: 'DB_USER', valueFrom: { fileKeyRef } }] }];
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'web' }];
  return {
    ...rest,
    metadata: { ...metadata, ownerReferences },
    spec: { ...spec, containers, restartPolicy },
  };
}

async function examined(
  pods: readonly PodBuilder[],
  { inPod = true, minutes = 0, isJob = false } = {},
): Promise<string> {
  const clock = virtualClock();
  clock.advance(minutes * 60_000);
  const eligibility = { authorization: undefined, allowLoopback: true };
  const variables = new ExpiringVariables();
  for (const json of pods.map((pod) => withVariable(pod, isJob ? 'Never' : 'Always'))) {
    const pod = podWithVariables(decodePodWithTokenClaim(json) ?? assert.fail(), json, eligibility);
    if (pod) variables.add(pod);
  }
  const settings = { rollouts: { enabled: true }, tokens: { keepAlive: false } };
  const findings = await variables.findings({ eligibility, inPod, clock, settings });
  return findings.map(inShort).join('\n');
}

const ignoring = (pod: PodBuilder, value = 'ignore') =>
  pod.withAnnotation(ANNOTATION.onExpiry, value);

async function sidecarSaying(reason: ProblemReason, status = 200) {
  const body = saying(reason, 'DB_USER');
  const server = await answeringServer(() => ({ status, body }), { https: true });
  const port = Number(new URL(server.origin).port);
  const pod = (number = 0) => aSidecarPod(number).withIp('127.0.0.1').withInitPort(port);
  return { pod, [Symbol.asyncDispose]: async () => await server[Symbol.asyncDispose]() };
}

test('a workload whose variable will expire gets one warning, unless it has chosen what happens then', async () => {
  await using sidecar = await sidecarSaying('variable-expires');
  const warning = await examined([sidecar.pod(0), sidecar.pod(1)]);
  assert.match(warning, /^warning pods\.variables shop\/web-0: DB_USER: [^\n]*$/);
  assert.match(warning, THREE_CHOICES);
  assert.equal(await examined([ignoring(sidecar.pod())]), '');
  assert.equal(await examined([ignoring(sidecar.pod(), 'yes')]), warning);
  assert.equal(await examined([sidecar.pod().withAnnotation(ANNOTATION.onChange, 'restart')]), '');
});

test('an expired variable is a warning, also with vault-on-expiry: ignore', async () => {
  await using sidecar = await sidecarSaying('variable-expired');
  for (const pod of [sidecar.pod(), ignoring(sidecar.pod())])
    assert.match(await examined([pod]), /^warning pods\.variables .*no longer works/);
});

test('a sidecar that is not asked, or does not answer, is reported as skipped', async () => {
  await using sidecar = await sidecarSaying('variable-expired', 404);
  assert.match(await examined([sidecar.pod()]), /^skipped .*did not answer.*vault status/);
  assert.match(await examined([sidecar.pod()], { inPod: false }), /^skipped .*controller's pod/);
});

function withoutSidecar(...expiring: string[]): PodBuilder {
  const token = { accessor: 'a', ttlSeconds: 3_600, secretTtlSeconds: 600, use: 'none' } as const;
  const message = encodeToken({ ...token, expiring });
  return aPod().annotated('web').withInitRunning().withInitEnded(0, message).running();
}

test('without a sidecar, the warning has the same choices, and is not for files or Jobs', async () => {
  assert.match(await examined([withoutSidecar('DB_USER')]), THREE_CHOICES);
  assert.match(await examined([withoutSidecar('DB_USER', 'tls.key')]), THREE_CHOICES);
  assert.equal(await examined([withoutSidecar('tls.key')]), '');
  assert.equal(await examined([withoutSidecar('DB_USER')], { isJob: true }), '');
});

test('without a sidecar, vault-on-expiry: ignore omits only the prediction for variables', async () => {
  const pod = ignoring(withoutSidecar('DB_USER'));
  for (const minutes of [0, 10]) assert.equal(await examined([pod], { minutes }), '');
  assert.match(await examined([pod], { minutes: 11 }), /^warning .*DB_USER: a secret expired/);
  assert.match(await examined([ignoring(withoutSidecar('DB_USER', 'tls.key'))]), /vault-renew/);
});
