/** Each client names the step at which a real socket has stalled, and the step's advice reaches the operator. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { httpProbe } from '../../../../src/cli/doctor/probe.ts';
import { toVaultFailure } from '../../../../src/controller/delivery/credential-source.ts';
import type { DeliveryReport } from '../../../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { failedRequest, refusal } from '../../../../src/pod/login/push/push-selector.ts';
import { explainReadError } from '../../../../src/pod/secrets/read/read-errors.ts';
import type { Clock } from '../../../../src/shared/base/clock.ts';
import { connectionRemedy } from '../../../../src/shared/base/connection-problem.ts';
import { lookUpOthersFirst } from '../../../../src/shared/base/other-node.ts';
import { createKubeClient } from '../../../../src/shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../../src/shared/kube/api/kube-error.ts';
import { diagnoseRequest } from '../../../../src/shared/vault/client/outage.ts';
import { createVaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../../../src/shared/vault/client/vault-error.ts';
import type { Symptom } from '../../../../src/shared/wire/problems/starting-pods.ts';
import { encodeAnswer, parseReply } from '../../../../src/shared/wire/push-answer.ts';
import { encodeFailure, InitError, parseFailure } from '../../../../src/shared/wire/termination.ts';
import { push } from '../../../support/delivery/pushing.ts';
import { namedRole } from '../../../support/delivery/roles.ts';
import {
  type Stall,
  silentDns,
  silentHandshake,
  silentPort,
  silentServer,
} from '../../../support/servers/stalls.ts';
import { IDENTITY } from '../../../support/servers/tls-peer.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const STEPS = [
  { step: 'dns', stallAt: silentDns, says: 'the DNS lookup timed out', advice: /CoreDNS/g },
  { step: 'tcp', stallAt: silentPort, says: 'the TCP connection timed out', advice: /firewalls/g },
  { step: 'tls', stallAt: silentHandshake, says: 'the TLS handshake timed out', advice: /MTU/g },
  {
    step: 'response',
    stallAt: silentServer,
    says: 'the response timed out',
    advice: /overloaded/g,
  },
] as const;

const ca = IDENTITY.certificate;
const pod = { uid: 'u', namespace: 'shop', name: 'web', serviceAccount: 'web', ips: [] };
const waiting = (symptom: Symptom) =>
  ({ kind: 'waiting', pod, role: namedRole('web'), symptom }) as const;
const eventFor = (report: DeliveryReport) => eventForReport(report)?.message ?? '';

/** Begins a request, and lets its time run out once it has stalled. */
async function timedOut<T>(stall: Stall, send: (url: URL, clock: Clock) => Promise<T>): Promise<T> {
  const clock = virtualClock();
  const result = send(new URL(`https://${stall.host}:${stall.port}`), clock);
  await stall.reached();
  clock.advance(60_000);
  return await result;
}

for (const { step, stallAt, says, advice } of STEPS) {
  const skip = step === 'tcp' && process.platform !== 'linux' && 'needs the backlog of Linux';
  const assertNamesStep = (text: string) => {
    assert.ok(text.includes(says), text);
    const given = STEPS.flatMap((other) => text.match(other.advice) ?? []);
    assert.deepEqual(given, [advice.source], `only its own advice, once: ${text}`);
  };

  test(`Vault stalls at ${step}: the log and each kind of Event say so`, { skip }, async (t) => {
    const error = await timedOut(await stallAt(t), (url, clock) =>
      createVaultClient({ address: url.origin, ca }, clock)
        .send({ name: 'try the test', method: 'GET', path: 'test' })
        .then(() => assert.fail('it succeeded'), vaultFailure),
    );
    assertNamesStep(error.message);

    const { detail, vaultCause: cause } = toVaultFailure(error);
    assertNamesStep(eventFor(waiting({ reason: 'vault-unavailable', detail, cause })));

    // The step is a field of the answer, so the controller needs none of the pod's words to find it.
    const answer = { ...refusal('vault-unreachable', ''), ...failedRequest(error) };
    assert.equal(answer.diagnosis?.cause, `${step}-timeout`);
    assertNamesStep(answer.reason);
    const reply = parseReply(503, encodeAnswer(answer));
    assert.ok(reply.kind === 'answered');
    const answered = eventFor(waiting({ reason: reply.result, ...reply.diagnosis }));

    const unread = explainReadError(
      error,
      { path: 'secret/a', query: '', args: undefined },
      undefined,
      { role: 'web' },
    );
    const ended = [new InitError('vault-unavailable', diagnoseRequest(error)), unread].map(
      (one) => {
        const failure = parseFailure(encodeFailure(one)) ?? assert.fail();
        return eventFor({ kind: 'init-failed', pod, failure, isReported: false });
      },
    );
    for (const event of [answered, ...ended]) {
      assertNamesStep(event);
      assert.match(
        event,
        /^[^“]*\. Check .*(the pod|Vault)/,
        "the advice is outside the pod's text",
      );
      assert.equal(event.includes('doctor pod'), step === 'dns' || step === 'tcp', event);
    }
  });

  test(`the API server stalls at ${step}: the error says so`, { skip }, async (t) => {
    const error = await timedOut(await stallAt(t), (server, clock) => {
      const access = async () => ({ server, tls: { ca }, token: undefined, headers: {} });
      return createKubeClient({ access, refused() {} }, clock)
        .json({ name: 'try the test', path: '/api', deadlineMs: 5_000 })
        .then(() => assert.fail('it succeeded'), asKubeError);
    });
    assertNamesStep(error.message);
  });

  test(`a server stalls at ${step}: the doctor says so`, { skip }, async (t) => {
    const probe = await timedOut(await stallAt(t), (url, clock) => httpProbe(url, {}, clock));
    assert.ok(probe.kind === 'failed');
    assertNamesStep(`${probe.detail} ${connectionRemedy(probe.problem)}`);
  });

  if (step === 'dns') continue;
  test(`a push stalls at ${step}: its outcome says so`, { skip }, async (t) => {
    const stall = await stallAt(t);
    const outcome = await timedOut(stall, (_, clock) => push(stall, { clock }).outcome);
    assert.ok(outcome.kind !== 'replied');
    assert.equal(outcome.timeout, `${step}-timeout`);
    assert.ok(outcome.detail.includes(says), outcome.detail);
  });
}

test('a name whose DNS is silent has one lookup at a time, and a new one after that', async (t) => {
  const lookUp = (name: string) =>
    new Promise((resolve) => lookUpOthersFirst(name, {}, (error) => resolve(error?.code)));
  const results: Promise<unknown>[] = [];
  for (const round of ['first', 'second']) {
    await t.test(`the ${round} round`, (inner) => {
      const dns = silentDns(inner);
      results.push(...['a.test', 'a.test', 'b.test', 'a.test'].map(lookUp));
      assert.equal(dns.lookups(), 2);
    });
  }
  assert.deepEqual(await Promise.all(results), Array(8).fill('EAI_AGAIN'));
});

test("when Vault refuses the connection, the Events advise once, and don't name our request", async () => {
  const error = await createVaultClient({ address: 'https://127.0.0.1:1', ca }, virtualClock())
    .send({ name: 'try the test', method: 'GET', path: 'test' })
    .then(() => assert.fail('it succeeded'), vaultFailure);
  const { detail } = toVaultFailure(error);
  const answer = { ...refusal('vault-unreachable', ''), ...failedRequest(error) };
  const reply = parseReply(503, encodeAnswer(answer));
  assert.ok(reply.kind === 'answered');
  for (const reason of [
    { reason: 'vault-unavailable', detail } as const,
    { reason: reply.result, ...reply.diagnosis },
  ]) {
    const event = eventFor(waiting(reason));
    assert.match(event, /ECONNREFUSED/);
    assert.equal(event.match(/check /gi)?.length, 1, event);
    assert.doesNotMatch(event, /try the test/);
  }
});
