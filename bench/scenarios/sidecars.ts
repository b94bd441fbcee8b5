import { until } from '../../test/support/until.ts';
import type { Values } from '../report/figure.ts';
import type { Lab } from '../rig/lab.ts';
import type { Rig } from '../rig/rig.ts';
import type { Subject } from '../subjects/subject.ts';
import { fill, fillSeconds, rest } from './idle.ts';
import { type Scenario, trialOn } from './scenario.ts';

/** By then the list of all pods is over, and so is the collection of its garbage. */
const QUESTIONS_BEFORE = 100;
const STARTED_WITHIN_MS = 120_000;

/** What the leader pays for asking healthy sidecars whether their secrets are current. */
export function sidecars({ count, seconds }: { count: number; seconds: number }): Scenario {
  const many = count.toLocaleString('en');
  return {
    name: 'sidecars',
    title: `Leading ${many} healthy sidecars`,
    method:
      `The controller starts among ${many} running pods with a sidecar. One process answers for all ` +
      'of them, with a new TLS connection for each question. After the first ' +
      `${QUESTIONS_BEFORE} questions, the controller's CPU time is measured over ${seconds} seconds, ` +
      'and its memory at the end.',
    figures: [
      { id: 'cpu', label: 'CPU', unit: 'ms/s', target: { kind: 'absolute', atMost: 50 } },
      { id: 'memory', label: 'memory', unit: 'MB' },
      { id: 'round', label: 'time until every sidecar has been asked, at that pace', unit: 's' },
    ],
    withoutFloor: true,
    runs: 1,
    runSeconds: 15 + seconds,
    prepareSeconds: fillSeconds(count),
    async prepare(lab) {
      const rig = await lab.startRig();
      const pods = lab.pods(count).map((pod) => ({ ...pod, hasSidecar: true }));
      const setUp = () => fill(rig, pods);
      return trialOn(rig, setUp, (subject) => measure(rig, lab, subject, { count, seconds }));
    },
  };
}

async function measure(
  rig: Rig,
  lab: Lab,
  subject: Subject,
  { count, seconds }: Parameters<typeof sidecars>[0],
): Promise<Values> {
  const receiver = await lab.receiver();
  const first = receiver.questions() + QUESTIONS_BEFORE;
  await using program = await subject.startController(await rig.environment(lab.folder()));
  await until('the sidecars are asked', () => receiver.questions() >= first, STARTED_WITHIN_MS);
  const before = receiver.questions();
  const usage = await rest(program, seconds);
  return { ...usage, round: (count * seconds) / (receiver.questions() - before) };
}
