import type { WriterDeployment } from '../../src/controller/freshness/writers/deployments.ts';
import {
  absenceOf,
  absenceReporter,
  explainForTeam,
  secretReporter,
  subjectOf,
} from '../../src/controller/freshness/writers/report.ts';
import type { RunningProblem } from '../../src/shared/wire/problems/running-pods.ts';
import { keysOf, type Message, type Section, writtenBy } from './section.ts';

const WRITER: WriterDeployment = {
  uid: 'uid',
  namespace: 'shop',
  name: 'web-writer',
  isClusterWriter: false,
  release: 'web',
  instance: 'web',
  isScaledToZero: false,
  hasReadyPod: false,
  unavailableSince: undefined,
  refusal: undefined,
};

const CAUSES: Readonly<Record<string, Partial<WriterDeployment>>> = {
  'no-ready-pod': {},
  'pod-refused': {
    refusal:
      'pods "web-writer-7d4b9c6f5-x2k8p" is forbidden: exceeded quota: team, requested: pods=1, used: pods=10, limited: pods=10',
  },
  'scaled-to-zero': { isScaledToZero: true },
  'cluster-writer': {
    isClusterWriter: true,
    namespace: 'kubernetes-vault',
    name: 'kubernetes-vault-writer',
    release: 'kubernetes-vault',
    instance: 'kubernetes-vault',
  },
};

export const WRITERS: readonly Section[] = [
  {
    title: 'A writer of real Secrets is missing, and comes back',
    messages: [
      ...keysOf(CAUSES).flatMap((cause) => {
        const deployment = { ...WRITER, ...CAUSES[cause] };
        const writer = { deployment, absence: absenceOf(deployment, 0), downSince: 0, pods: [] };
        return eventsOf(cause, [[writer.absence]]).map((message) => ({ ...message, writer }));
      }),
      ...eventsOf('recovered', [[absenceOf(WRITER, 0)], []]).slice(1),
    ],
  },
  {
    title: 'On a Secret whose writer is in another namespace',
    messages: writtenBy('shared writer', (outputs) => {
      const pod = { uid: 'uid', namespace: 'vault-secrets', name: 'secrets-writer-1', role: '' };
      const entry = { key: 'shop.db' };
      const problem = {
        reason: 'vault-unavailable',
        names: ['Secret shop/db'],
        time: 0,
        entry,
      } as const;
      const reporter = secretReporter(outputs);
      for (const problems of [explainForTeam(pod, 'shop/db', [problem], 4), []]) {
        reporter.update(subjectOf('shop/db'), problems, 0);
        reporter.reportDue(0);
      }
    }),
  },
];

/** @param checks what the leader finds in each of its checks */
function eventsOf(sample: string, checks: readonly RunningProblem[][]): Message[] {
  return writtenBy(sample, (outputs) => {
    const reporter = absenceReporter(outputs);
    for (const absences of checks) {
      reporter.update({ ...WRITER, role: '' }, absences, 0);
      reporter.reportDue(0);
    }
  });
}
