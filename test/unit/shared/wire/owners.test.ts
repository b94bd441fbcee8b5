/** What one app's team can cause on its own must not fail the doctor, and with it every `apply`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { about } from '../../../../src/cli/doctor/finding.ts';
import { TOKEN_RISKS } from '../../../../src/shared/wire/problems/running-pods.ts';
import type { Circumstances } from '../../../../src/shared/wire/problems/starting/row.ts';
import {
  explain,
  ownerOf,
  type Symptom,
  severityOf,
} from '../../../../src/shared/wire/problems/starting-pods.ts';

const it = about('pods.waiting');

function resultOf(symptom: Symptom, circumstances: Circumstances = {}): string {
  const [severity, owner] = [severityOf(symptom), ownerOf(symptom, circumstances)];
  return it.problem({ severity, owner, ...explain(symptom) }).result;
}

test("a request that the platform doesn't serve, or a team's own init container, is only a warning", () => {
  assert.equal(resultOf({ reason: 'namespace-not-allowed', detail: 'sandbox' }), 'warning');
  assert.equal(resultOf({ reason: 'agent-not-injected', detail: '' }), 'warning');
  assert.equal(resultOf({ reason: 'keeps-running', isNativeSidecar: false }), 'warning');
  assert.equal(resultOf({ reason: 'silent' }), 'warning');
  const risk = TOKEN_RISKS['no-accessor'];
  assert.equal(it.problem({ ...risk, ...risk.explain() }).result, 'warning');
});

test('the same reasons fail the doctor if the kubelet or Vault is the cause', () => {
  assert.equal(resultOf({ reason: 'keeps-running', isNativeSidecar: true }), 'failed');
  assert.equal(resultOf({ reason: 'silent' }, { isVaultAway: true }), 'failed');
});
