import type { DeliveryReport } from '../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../src/controller/delivery/reporters/event-reporter.ts';
import type { Hold } from '../../src/controller/disruption/holds.ts';
import { NOT_CHECKED } from '../../src/controller/freshness/problems.ts';
import { describeReplacement } from '../../src/controller/healing/replacement.ts';
import {
  remedyFor,
  reportDeletion,
  reportNoReplacement,
} from '../../src/controller/healing/report.ts';
import type { Replica } from '../../src/controller/pods/replica.ts';
import type { Deadline } from '../../src/controller/rollouts/decide/deadlines.ts';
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
  { kind: 'in-progress' },
  { kind: 'not-ready', subject: 'web-7d4b9c-k5m2p' },
  { kind: 'no-replacement' },
  { kind: 'no-vault' },
  { kind: 'missed-again' },
  { kind: 'last-replica' },
  { kind: 'last-attempt' },
  { kind: 'restoring', subject: 'web-1' },
  { kind: 'budget', subject: 'web' },
  { kind: 'over-quota', subject: 'compute' },
  { kind: 'not-recreated' },
  { kind: 'job-started' },
  { kind: 'exempt' },
  { kind: 'unguarded' },
  { kind: 'tainted-node' },
  { kind: 'refused', missingRules: ['{apiGroups: [""], resources: [pods], verbs: [delete]}'] },
  { kind: 'refused', detail: '400 admission webhook "freeze.example" denied the request' },
];

/** Further reasons, as a pod with an expiring secret shows them. */
const EXPIRY_HOLDS: readonly Hold[] = [
  { kind: 'last-call', detail: formatTime(NOW) },
  { kind: 'too-short' },
  { kind: 'other-release' },
  { kind: 'bad-version' },
  { kind: 'no-policy' },
  { kind: 'stale-watch' },
  { kind: 'other-address', detail: 'https://valut.example.com:8200' },
  { kind: 'no-init-image', subject: 'report-29384750-x7k2p' },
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
  const usual = { revokedPaths: [], noticedAt: NOW, latestStopAt: NOW, rollout: 'none' } as const;
  const of = hold?.kind === 'recreate' ? replica() : member;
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
      missed.owner.kind === 'Deployment' && hold?.kind !== 'recreate',
    ),
  });
}

function obsoleteWarning(hold: Hold): Message[] {
  const { missed: _, ...obsolete } = replica();
  return eventOf(`obsolete, healing-${hold.kind}`, {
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
    ...obsoleteWarning({ kind: 'in-progress' }),
    ...obsoleteWarning({ kind: 'unguarded' }),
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
    ...HOLDS.flatMap((hold) => warning(hold.kind, replica(), hold)),
    ...(['missed-again', 'last-replica'] as const).flatMap((kind) =>
      warning(
        `${kind}, StatefulSet`,
        { ...replica(), name: 'db-0', owner: { ...owner, kind: 'StatefulSet' } },
        { kind },
      ),
    ),
    ...warning('recreate', replica(), { kind: 'recreate' }),
    ...warning('other-release', { ...replica(), ...member }, { kind: 'other-release' }),
    ...[false, true].flatMap((isRevoked) =>
      writtenBy(isRevoked ? 'revoked' : 'expiring', (outputs) =>
        reportDeletion(
          outputs,
          { cause: isRevoked ? 'revocation' : 'expiry', pod: replica(), life: lifeFrom(0, NOW) },
          { ...owner, uid: 'uid' },
        ),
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
