import type { DeliveryReport } from '../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../src/controller/delivery/reporters/event-reporter.ts';
import type { Hold } from '../../src/controller/healing/next-step.ts';
import type { Miss, Replica } from '../../src/controller/healing/replica.ts';
import {
  describeReplacement,
  remedyFor,
  reportDeletion,
  reportNoReplacement,
} from '../../src/controller/healing/report.ts';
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

const HOLDS: readonly Hold[] = [
  { kind: 'in-progress' },
  { kind: 'not-ready', pod: 'web-7d4b9c-k5m2p' },
  { kind: 'no-replacement' },
  { kind: 'no-vault' },
  { kind: 'missed-again' },
  { kind: 'last-replica' },
  { kind: 'last-attempt' },
  { kind: 'budget', budget: 'web' },
  { kind: 'unguarded' },
  { kind: 'tainted-node' },
  { kind: 'refused', error: '403 pods "web" is forbidden: User "kubernetes-vault" cannot delete' },
  { kind: 'refused', error: '400 admission webhook "freeze.example" denied the request' },
];

/** The reasons that only a pod with an expiring secret can have. */
const EXPIRY_HOLDS: readonly Hold[] = [
  { kind: 'last-call', at: NOW },
  { kind: 'too-short' },
  { kind: 'other-release' },
  { kind: 'bad-version' },
  { kind: 'no-policy' },
  { kind: 'too-often' },
];

function replica(exempt?: Miss['exempt']): Replica {
  const request = { annotations: [], isAnnotatedLate: false };
  const times = { createdAt: 0, since: 0, endsAt: undefined };
  const state = { isRecreated: true, hasNode: true, isReady: true, hasSecrets: false };
  return {
    ...pod,
    ...times,
    ...state,
    owner,
    revision: '',
    resourceVersion: '',
    missed: { request, exempt },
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
    ...EXPIRY_HOLDS.flatMap((hold) => {
      const stateful = { ...replica(), name: 'db-0', owner: { ...owner, kind: 'StatefulSet' } };
      const isRevoked = hold.kind === 'too-often';
      return expiringPod(`healing-${hold.kind}`, {
        isRevoked,
        ...describeReplacement(stateful, hold),
      });
    }),
    ...expiringPod('revoked lease', { isRevoked: true, isExpected: true }),
  ],
};
