import type { DeliveryReport } from '../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../src/controller/delivery/reporters/event-reporter.ts';
import { NOT_CHECKED } from '../../src/controller/freshness/problems.ts';
import type { Replica } from '../../src/controller/pods/replica.ts';
import type { Deadline } from '../../src/controller/workloads/decide/deadlines.ts';
import type { Hold } from '../../src/controller/workloads/decide/disruption/holds.ts';
import {
  remedyFor,
  reportDeletion,
  reportNoReplacement,
} from '../../src/controller/workloads/report/healing.ts';
import { describeReplacement } from '../../src/controller/workloads/report/replacement.ts';
import { formatTime } from '../../src/shared/base/duration.ts';
import { lifeFrom } from '../../src/shared/wire/life.ts';
import { expiringPod, NOW } from './running-pods.ts';
import { type Message, type Section, writtenBy } from './section.ts';

const pod = {
  uid: 'uid',
  namespace: 'shop',
  name: 'web-7d4b9c-x2x8q',
  serviceAccount: 'web',
  ips: [],
};
const owner = { namespace: 'shop', kind: 'Deployment', name: 'web' };
const member = { name: 'db-0', owner: { ...owner, kind: 'StatefulSet', name: 'db' } };

const REVOKED = { revokedPaths: ['database/creds/shop.db'] };

const HOLDS: readonly Hold[] = [
  { reason: 'in-progress' },
  { reason: 'not-ready', subject: 'web-7d4b9c-k5m2p' },
  { reason: 'no-replacement' },
  { reason: 'no-vault' },
  { reason: 'missed-again' },
  { reason: 'last-replica' },
  { reason: 'last-attempt' },
  { reason: 'restoring', subject: 'web-1' },
  { reason: 'budget', subject: 'web' },
  { reason: 'over-quota', subject: 'compute' },
  { reason: 'not-recreated' },
  { reason: 'job-started' },
  { reason: 'exempt' },
  { reason: 'unguarded' },
  { reason: 'tainted-node' },
  { reason: 'refused', missingRule: '{apiGroups: [""], resources: [pods], verbs: [delete]}' },
  { reason: 'refused', detail: '400 admission webhook "freeze.example" denied the request' },
];

/** Further reasons, as a pod with an expiring secret shows them. */
const EXPIRY_HOLDS: readonly Hold[] = [
  { reason: 'last-call', detail: formatTime(NOW) },
  { reason: 'too-short' },
  { reason: 'other-release' },
  { reason: 'bad-version' },
  { reason: 'no-policy' },
  { reason: 'stale-watch' },
  { reason: 'shared-budget', subject: 'database' },
  { reason: 'other-address', detail: 'https://valut.example.com:8200' },
  { reason: 'no-init-image', subject: 'report-29384750-x7k2p' },
  { reason: 'no-login' },
  { reason: 'later', detail: formatTime(NOW) },
  { reason: 'same-end' },
  { reason: 'pod-refused' },
  { reason: 'over-quota', subject: 'compute' },
  { reason: 'recreate' },
];

const REVOCATION_HOLDS: readonly Hold[] = [
  { reason: 'last-pod', subject: 'db-0' },
  { reason: 'no-secrets', subject: 'db-2' },
  { reason: 'budget', subject: 'db' },
  { reason: 'too-often' },
];

function leaseWarning(sample: string, known: Partial<Deadline>, hold?: Hold): Message[] {
  const usual = { revokedPaths: [], noticedAt: NOW, latestStopAt: NOW, rollout: 'none' } as const;
  const of = hold?.reason === 'recreate' ? replica() : member;
  return expiringPod(sample, describeReplacement({ ...usual, pod: of, ...known }, hold));
}

function replica(): Replica {
  const request = { annotations: [], isAnnotatedLate: false };
  const times = { createdAt: 0, since: 0, unreadySince: undefined, gracePeriodEndsAt: undefined };
  const state = { isTerminating: false, hasNode: true, isReady: true, hasSecrets: false };
  return {
    ...pod,
    ...times,
    ...state,
    owner,
    revision: '',
    resourceVersion: '',
    missed: { request, isHelped: true, started: 'app' },
  };
}

function warning(sample: string, missed: Replica, hold?: Hold): Message[] {
  return eventOf(`healing-${sample}`, {
    kind: 'ineligible',
    pod,
    reason: 'no-init-container-annotation',
    detail: 'vault-env',
    cause: 'serves',
    healing: remedyFor(
      missed,
      hold,
      missed.owner.kind === 'Deployment' && hold?.reason !== 'recreate',
    ),
  });
}

function obsoleteWarning(hold: Hold): Message[] {
  const { missed: _, ...obsolete } = replica();
  return eventOf(`obsolete, healing-${hold.reason}`, {
    kind: 'ineligible',
    pod,
    reason: 'init-container-obsolete',
    detail:
      'the Vault address https://valut.example, but the admission policy now sets https://vault.example',
    healing: remedyFor(obsolete, hold),
  });
}

function eventOf(sample: string, report: DeliveryReport): Message[] {
  const notice = eventForReport(report);
  return writtenBy(sample, ({ write }) => notice && write(notice)).map((message) => ({
    ...message,
    report,
  }));
}

export const HEALING: Section = {
  title: 'A pod heals',
  messages: [
    ...writtenBy('replaced', (outputs) =>
      reportDeletion(outputs, { cause: 'missed', pod: replica() }, { ...owner, uid: 'uid' }),
    ),
    ...writtenBy('obsolete', (outputs) =>
      reportDeletion(outputs, { cause: 'obsolete', pod: replica() }, { ...owner, uid: 'uid' }),
    ),
    ...obsoleteWarning({ reason: 'in-progress' }),
    ...obsoleteWarning({ reason: 'unguarded' }),
    ...writtenBy('corrected', (outputs) =>
      reportDeletion(
        outputs,
        { cause: 'correction', pod: { ...replica(), ...member } },
        { ...member.owner, uid: 'uid' },
      ),
    ),
    ...writtenBy('no-replacement', (outputs) =>
      reportNoReplacement(outputs, { ...owner, uid: 'uid' }),
    ),
    ...HOLDS.flatMap((hold) => warning(hold.reason, replica(), hold)),
    ...(['missed-again', 'last-replica'] as const).flatMap((reason) =>
      warning(
        `${reason}, StatefulSet`,
        { ...replica(), name: 'db-0', owner: { ...owner, kind: 'StatefulSet' } },
        { reason },
      ),
    ),
    ...warning('recreate', replica(), { reason: 'recreate' }),
    ...warning('other-release', { ...replica(), ...member }, { reason: 'other-release' }),
    ...[false, true].flatMap((isRevoked) =>
      writtenBy(isRevoked ? 'revoked' : 'expiring', (outputs) =>
        reportDeletion(
          outputs,
          { cause: isRevoked ? 'revocation' : 'expiry', pod: replica(), life: lifeFrom(0, NOW) },
          { ...owner, uid: 'uid' },
        ),
      ),
    ),
    ...EXPIRY_HOLDS.flatMap((hold) => leaseWarning(`healing-${hold.reason}`, {}, hold)),
    ...REVOCATION_HOLDS.flatMap((hold) => leaseWarning(`healing-${hold.reason}`, REVOKED, hold)),
    ...(['planned', 'under-way', 'none'] as const).flatMap((rollout) =>
      leaseWarning(`rollout ${rollout}`, { rollout }),
    ),
    ...expiringPod('not checked', NOT_CHECKED),
    ...leaseWarning('revoked lease', { ...REVOKED, rollout: 'under-way' }),
  ],
};
