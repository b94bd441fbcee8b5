import type { DeliveryReport } from '../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../src/controller/delivery/reporters/event-reporter.ts';
import { NOT_CHECKED } from '../../src/controller/freshness/problems.ts';
import type { Hold } from '../../src/controller/healing/holds.ts';
import { describeReplacement } from '../../src/controller/healing/replacement.ts';
import {
  remedyFor,
  reportDeletion,
  reportNoReplacement,
} from '../../src/controller/healing/report.ts';
import type { Miss, Replica } from '../../src/controller/pods/replica.ts';
import type { Deadline } from '../../src/controller/rollouts/decide/deadlines.ts';
import { formatTime } from '../../src/shared/base/duration.ts';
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

const REVOKED = { revokedPaths: ['database/creds/shop.db'] };

const HOLDS: readonly Hold[] = [
  { kind: 'in-progress' },
  { kind: 'not-ready', subject: 'web-7d4b9c-k5m2p' },
  { kind: 'no-replacement' },
  { kind: 'no-vault' },
  { kind: 'missed-again' },
  { kind: 'last-replica' },
  { kind: 'last-attempt' },
  { kind: 'restoring', subject: 'web-1' },
  { kind: 'budget', subject: 'web' },
  { kind: 'exempt' },
  { kind: 'unguarded' },
  { kind: 'tainted-node' },
  { kind: 'refused', detail: '403 pods "web" is forbidden: User "kubernetes-vault" cannot delete' },
  { kind: 'refused', detail: '400 admission webhook "freeze.example" denied the request' },
];

/** The reasons that only a pod with an expiring secret can have. */
const EXPIRY_HOLDS: readonly Hold[] = [
  { kind: 'last-call', detail: formatTime(NOW) },
  { kind: 'too-short' },
  { kind: 'other-release' },
  { kind: 'bad-version' },
  { kind: 'no-policy' },
  { kind: 'later', detail: formatTime(NOW) },
  { kind: 'same-end' },
  { kind: 'pod-refused' },
  { kind: 'over-quota', subject: 'compute' },
  { kind: 'recreate' },
];

const REVOCATION_HOLDS: readonly Hold[] = [
  { kind: 'last-pod', subject: 'db-0' },
  { kind: 'no-secrets', subject: 'db-2' },
  { kind: 'budget', subject: 'db' },
  { kind: 'too-often' },
];

function leaseWarning(sample: string, known: Partial<Deadline>, hold?: Hold): Message[] {
  const member = { name: 'db-0', owner: { ...owner, kind: 'StatefulSet', name: 'db' } };
  const usual = { revokedPaths: [], noticedAt: NOW, latestStopAt: NOW, rollout: 'none' } as const;
  const of = hold?.kind === 'recreate' ? replica() : member;
  return expiringPod(sample, describeReplacement({ ...usual, pod: of, ...known }, hold));
}

function replica(exempt?: Miss['exempt']): Replica {
  const request = { annotations: [], isAnnotatedLate: false };
  const times = { createdAt: 0, since: 0, gracePeriodEndsAt: undefined };
  const state = { isTerminating: false, hasNode: true, isReady: true, hasSecrets: false };
  return {
    ...pod,
    ...times,
    ...state,
    owner,
    revision: '',
    resourceVersion: '',
    missed: { owner, request, exempt },
  };
}

function warning(sample: string, missed: Replica, hold?: Hold): Message[] {
  const report: DeliveryReport = {
    kind: 'ineligible',
    pod,
    reason: 'no-init-container-annotation',
    detail: 'vault-env',
    cause: 'serves',
    healing: remedyFor(missed, hold, missed.owner.kind === 'Deployment'),
  };
  const notice = eventForReport(report);
  return writtenBy(`healing-${sample}`, ({ write }) => notice && write(notice)).map((message) => ({
    ...message,
    report,
  }));
}

export const HEALING: Section = {
  title: 'A pod heals',
  messages: [
    ...writtenBy('replaced', (outputs) =>
      reportDeletion(outputs, replica(), { ...owner, uid: 'uid' }),
    ),
    ...writtenBy('no-replacement', (outputs) =>
      reportNoReplacement(outputs, { ...owner, uid: 'uid' }),
    ),
    ...HOLDS.flatMap((hold) => warning(hold.kind, replica(), hold)),
    ...(['missed-again', 'last-replica'] as const).flatMap((kind) =>
      warning(
        `${kind}, StatefulSet`,
        { ...replica(), name: 'db-0', owner: { ...owner, kind: 'StatefulSet' } },
        { kind },
      ),
    ),
    ...(['not-recreated', 'job-started'] as const).flatMap((exempt) =>
      warning(exempt, replica(exempt)),
    ),
    ...[false, true].flatMap((isRevoked) =>
      writtenBy(isRevoked ? 'revoked' : 'expiring', (outputs) =>
        reportDeletion(outputs, replica(), { ...owner, uid: 'uid' }, { isRevoked, endsAt: NOW }),
      ),
    ),
    ...EXPIRY_HOLDS.flatMap((hold) => leaseWarning(`healing-${hold.kind}`, {}, hold)),
    ...REVOCATION_HOLDS.flatMap((hold) => leaseWarning(`healing-${hold.kind}`, REVOKED, hold)),
    ...(['planned', 'under-way', 'none'] as const).flatMap((rollout) =>
      leaseWarning(`rollout ${rollout}`, { rollout }),
    ),
    ...expiringPod('not checked', NOT_CHECKED),
    ...leaseWarning('revoked lease', { ...REVOKED, rollout: 'under-way' }),
  ],
};
