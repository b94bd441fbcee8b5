import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { IneligibleReason } from '../../../../../src/controller/delivery/eligibility.ts';
import type { DeliveryReport } from '../../../../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../../../../src/controller/delivery/reporters/event-reporter.ts';
import { explainReadError } from '../../../../../src/pod/secrets/read/read-errors.ts';
import { requestFor } from '../../../../../src/pod/secrets/read/request.ts';
import type { PodNotice } from '../../../../../src/shared/kube/events/events-api.ts';
import { diagnoseRequest } from '../../../../../src/shared/vault/client/outage.ts';
import { RetryableVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import type { VaultCause } from '../../../../../src/shared/wire/diagnosis.ts';
import type { Symptom } from '../../../../../src/shared/wire/problems/starting-pods.ts';
import type { Result } from '../../../../../src/shared/wire/push-answer.ts';
import {
  encodeFailure,
  InitError,
  parseFailure,
} from '../../../../../src/shared/wire/termination.ts';
import { aPod } from '../../../../support/delivery/pods.ts';
import { namedRole } from '../../../../support/delivery/roles.ts';
import { messageFor } from '../../../../support/messages.ts';

const POD = aPod().facts();
const role = namedRole('web');

function ineligible(reason: IneligibleReason, detail = ''): DeliveryReport {
  return { kind: 'ineligible', pod: POD, reason, detail };
}

function waiting(symptom: Symptom): DeliveryReport {
  return { kind: 'waiting', pod: POD, role, symptom };
}

function answered(result: Result, text: string, cause?: VaultCause): DeliveryReport {
  return waiting({ reason: result, text, cause });
}

function vaultSays(cause?: 'token-invalid'): DeliveryReport {
  return waiting({ reason: 'vault-unavailable', cause, detail: 'its words' });
}

function intercepted(
  certainty: Extract<DeliveryReport, { kind: 'interception' }>['certainty'],
): DeliveryReport {
  return { kind: 'interception', certainty, pod: POD, role, accessor: 'a' };
}

const FAILED: readonly [what: string, DeliveryReport, urgency?: PodNotice['urgency']][] = [
  [
    'S14 a role that Vault does not have',
    waiting({ reason: 'role-missing', role, detail: 'role "web" does not exist' }),
  ],
  [
    'S14 a policy that denies the role',
    waiting({ reason: 'role-denied', role, detail: 'permission denied' }),
  ],
  ['S9 a role that no rule allows', ineligible('not-authorized', 'web')],
  [
    'S5 an annotation that names no init container of the pod',
    ineligible('init-container-absent', 'instal'),
  ],
  [
    'an init container that cannot reach Vault',
    answered('vault-unreachable', 'https://vault:8200: ECONNREFUSED'),
  ],
  ['a role_id that does not fit', answered('login-refused', 'invalid role or secret ID')],
  [
    'an init container that cannot be reached',
    waiting({ reason: 'not-listening', address: '10.0.0.1:50000', detail: 'timed out connecting' }),
    'patient',
  ],
  ['a Vault that is away', vaultSays(), 'patient'],
  ['a dead token', vaultSays('token-invalid')],
  ['a suspected interception', intercepted('suspected'), 'urgent'],
  ['a possible interception', intercepted('possible'), 'urgent'],
  ['a push that was not confirmed', intercepted('delivered-but-not-seen-to-finish'), 'urgent'],
  ['an init container that failed', { kind: 'not-finished', pod: POD, role, exitCode: 1 }],
];

for (const [what, report, urgency = 'usual'] of FAILED) {
  test(`${what} is a VaultSecretFailed`, () => {
    const notice = eventForReport(report) ?? assert.fail();
    assert.equal(notice.reason, 'VaultSecretFailed');
    assert.equal(notice.urgency, urgency);
    assert.equal(notice.pod, POD);
  });
}

test('the warning about a single failed login is held back', () => {
  const reason = { reason: 'vault-unreachable', text: 'sealed' } as const;
  assert.equal(eventForReport(waiting({ ...reason, tokenUsed: true }))?.urgency, 'patient');
});

test('different failures of a pod have different topics', () => {
  const topics = FAILED.map(([, report]) => eventForReport(report)?.topic);
  // There is only one problem of Vault itself at a time.
  assert.equal(new Set(topics).size, FAILED.length - 1);
});

test('a delivery is a VaultSecretDelivered with the time that it took', () => {
  const times = { minted: 5, pushed: 20, answered: 300, delivered: 340 };
  const report: DeliveryReport = {
    kind: 'delivered',
    pod: POD,
    role,
    accessor: 'an-accessor',
    containerStartedAt: undefined,
    times,
  };
  const notice = eventForReport(report) ?? assert.fail();
  assert.equal(notice.reason, 'VaultSecretDelivered');
  assert.match(notice.message, messageFor('VaultSecretDelivered', 'delivered', '"web"', '340ms'));
});

const SILENT: readonly [what: string, DeliveryReport][] = [
  ['a pod that starts', ineligible('init-container-not-running', 'install')],
  ['a pod without an IP yet', ineligible('no-ip')],
  ['another push under way', answered('busy', '')],
  ['a push after success', answered('done', '')],
  ['a mint', { kind: 'minted', pod: POD, role, accessor: undefined }],
  ['a failed mint, whose reason is reported', { kind: 'mint-failed', pod: POD, role, detail: 'w' }],
  ['a push', { kind: 'pushed', pod: POD, role }],
  ['what concerns no pod', { kind: 'role-accepted', role }],
  [
    'a container that ends late, which waits and is told so',
    { kind: 'not-finished', pod: POD, role, exitCode: undefined },
  ],
];

for (const [what, report] of SILENT) {
  test(`${what} is not an Event`, () => {
    assert.equal(eventForReport(report), undefined);
  });
}

test('only an Event that a NetworkPolicy can cause ends with the doctor’s command', () => {
  const messageOf = (report: DeliveryReport) => eventForReport(report)?.message ?? '';
  const command = `run: kubernetes-vault doctor pod ${POD.namespace}/${POD.name}`;
  const blocked = waiting({
    reason: 'not-listening',
    address: '10.0.0.1:50000',
    detail: 'timeout',
  });
  for (const report of [blocked, answered('vault-unreachable', 'timeout')]) {
    assert.ok(messageOf(report).endsWith(command), messageOf(report));
  }
  assert.doesNotMatch(messageOf(answered('login-refused', 'no')), /doctor pod/);
  const closed = messageOf(
    waiting({ reason: 'not-listening', address: '10.0.0.1:50000', detail: '', isBothWays: true }),
  );
  assert.match(closed, /network-policies\.md.*platform team\.$/);
  const detail = 'HTTP 429 from https://vault';
  const throttled = new RetryableVaultError('throttled', 'read', detail);
  const login = { role: 'web', serviceAccountLogin: undefined };
  const failures = [
    new InitError('vault-unavailable', diagnoseRequest(throttled)),
    explainReadError(throttled, requestFor('secret/db'), undefined, login),
  ].map((error) => parseFailure(encodeFailure(error)));
  for (const report of [
    answered('vault-unreachable', detail, 'throttled'),
    ...failures.map((failure) => ({ kind: 'init-waiting', pod: POD, failure }) as const),
  ]) {
    assert.doesNotMatch(messageOf(report), /kubectl/);
    assert.match(messageOf(report), messageFor('VaultSecretFailed', 'vault-unreachable, proxy'));
  }
});

test('an Event about Vault’s certificate leads to its guide, and not to NetworkPolicies', () => {
  const detail = 'the certificate is not trusted';
  const error = new RetryableVaultError('unreachable', '', detail, { reason: 'bad-certificate' });
  const failure = parseFailure(
    encodeFailure(new InitError('vault-unavailable', diagnoseRequest(error))),
  );
  for (const report of [
    answered('vault-unreachable', detail, 'bad-certificate'),
    waiting({ reason: 'vault-unavailable', cause: 'bad-certificate', detail }),
    { kind: 'init-waiting', pod: POD, failure } as const,
  ]) {
    const event = eventForReport(report);
    assert.match(event?.message ?? '', /replace the pod \(docs\/how-to\/vault-connection\.md/);
    assert.doesNotMatch(event?.message ?? '', /NetworkPolicy/);
  }
});

for (const name of [
  'the node',
  'a: path "b"',
  'Vault is sealed',
  'HTTP 429',
  'the TCP connection timed out',
]) {
  test(`a field named ${name} changes neither the advice nor who is asked`, () => {
    const pod = { ...POD, approle: POD.namespace, usesNamespaceRole: true };
    const eventFor = (field: string) => {
      const error = new InitError('secret-unusable', `the field ${field} is not base64`);
      const failure = parseFailure(encodeFailure(error));
      return eventForReport({ kind: 'init-waiting', pod, failure })?.message;
    };
    assert.equal(eventFor(name), eventFor('FIELD')?.replace('FIELD', name));
  });
}

test('a grant that a termination message has only in its words is quoted', () => {
  const pod = { ...POD, approle: POD.namespace, usesNamespaceRole: true };
  const text = `a/b is outside the pod's folder; to allow it, add this line under grants in access.yaml: - {namespaces: [${POD.namespace}], read: [a/b]}`;
  const failure = parseFailure(
    `secret-denied: ${text}\n{"mistakes":[{"kind":"no-grant","path":"a/b"}]}`,
  );
  assert.ok(eventForReport({ kind: 'init-waiting', pod, failure })?.message.includes(`“${text}”`));
});
