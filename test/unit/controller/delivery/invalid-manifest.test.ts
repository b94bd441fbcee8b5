/** A StatefulSet keeps a pod that isn't ready, with the error of the template that the pod was created from. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podRef } from '../../../../src/controller/delivery/delivery.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { MAX_MESSAGE_LENGTH } from '../../../../src/shared/base/explanation.ts';
import type { Diagnosis } from '../../../../src/shared/wire/diagnosis.ts';
import { diagnose } from '../../../../src/shared/wire/diagnosis.ts';
import {
  encodeFailure,
  type FailureReason,
  InitError,
} from '../../../../src/shared/wire/termination.ts';
import { exited, injectedFacts } from '../../../support/kube/injected-pod.ts';

const INVALID = 'annotations: vault-on-change must be restart or rollout';

function eventOf(kind: string, reason: FailureReason, problem: string | Diagnosis): string {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind, name: 'web', controller: true }];
  const message = encodeFailure(new InitError(reason, problem));
  const facts = injectedFacts(exited(2, message), { metadata: { ownerReferences } });
  const failure = facts.failure ?? assert.fail();
  const report = { kind: 'init-failed', pod: podRef(facts), failure, isReported: false } as const;
  return eventForReport(report)?.message ?? assert.fail();
}

test("the Event of a StatefulSet's pod with an invalid manifest has the error, and ends with the command that deletes the pod", () => {
  for (const [problem, error] of [
    [INVALID, INVALID],
    [`${INVALID}; `.repeat(40), INVALID],
    [diagnose({ kind: 'line-without-field', name: 'KEY', path: 'secret/a' }), 'secret/a#FIELD'],
  ] as const) {
    const event = eventOf('StatefulSet', 'bad-settings', problem);
    assert.match(event, / kubectl delete pod web-1 -n shop$/);
    assert.ok(event.includes(error) && event.length <= MAX_MESSAGE_LENGTH, event);
  }
});

test('no other pod is to be deleted', () => {
  for (const event of [
    eventOf('ReplicaSet', 'bad-settings', INVALID),
    eventOf(
      'StatefulSet',
      'secret-missing',
      diagnose({ kind: 'missing-secret', path: 'secret/a' }),
    ),
    eventOf('StatefulSet', 'bad-settings', { text: 'upgrade the node', cause: 'old-kubelet' }),
  ])
    assert.doesNotMatch(event, /kubectl delete/);
});
