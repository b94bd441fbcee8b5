import { styleText } from 'node:util';
import * as say from '../../controller/status/describe.ts';
import * as sayOfRevisions from '../../controller/status/describe-revisions.ts';
import * as sayOfWriters from '../../controller/status/describe-writers.ts';
import { headline } from '../../controller/status/headline.ts';
import type {
  ControllerStatus,
  RevisionList,
  Status,
  WorkloadRevisions,
  Writers,
} from '../../controller/status/status.ts';

const COLOURS = { ok: 'green', notice: 'gray', warning: 'yellow', problem: 'red' } as const;
/** Notices come and go. If they moved their sections, `--watch` would jump. */
const URGENCY = { ok: 0, notice: 0, warning: 1, problem: 2 } as const;
const PODS_IN_GROUP = 3;

/** A line, with a mark before it if it has a severity. */
type Line = string | say.Verdict | null | undefined;

/** The status as text. Sections with problems come first, and those with nothing to say are left out. */
export function renderStatus(
  status: Status,
  view: { isFiltered: boolean; colours: boolean },
): string {
  const { expiring, failures, controllers, rotations, oldestChecks, time } = status;
  const paint = (style: Parameters<typeof styleText>[0], text: string) =>
    view.colours ? styleText(style, text, { validateStream: false }) : text;
  const render = (line: NonNullable<Line>) =>
    typeof line === 'string'
      ? `  ${printable(line)}`
      : `${paint(COLOURS[line.severity], say.MARKS[line.severity])} ${printable(line.text)}`;
  const sections: Record<string, Line[]> = {
    'Waiting pods': groupLines(say.waitingGroups(status), { advisesOnNotices: false }),
    'Running pods': [
      ...groupLines(say.runningGroups(status), { advisesOnNotices: true }),
      expiring.gap,
    ],
    'Writers of real Secrets': writerLines(status.writers, time),
    Rollouts: [
      ...groupLines(say.rolloutGroups(status), { advisesOnNotices: false }),
      say.rolloutQueue(status),
    ],
    Revisions: status.revisions ? revisionLines(status.revisions) : [],
    Rotations: rotations ? sayOfRevisions.rotationLines(rotations, time) : [],
    Checks: oldestChecks.flatMap((check) => [
      say.checkVerdict(check, time),
      check.remedy && `→ ${check.remedy}`,
    ]),
    Controllers: controllers.flatMap((one) => controllerLines(one, status)),
    Deliveries: [say.deliveryTimes(status.deliveries)],
    [say.failuresTitle(status)]: failures.flatMap((row) => [
      `${[row.namespace, ...say.withRole(row)].join(', ')}: ${say.counted(row.count, 'failure')}, the latest ${say.between(row.time, time)} ago (${row.name})`,
      `  ${row.message}`,
    ]),
  };
  const worstFirst = Object.entries(sections).sort(([, a], [, b]) => urgencyOf(b) - urgencyOf(a));
  const blocks = worstFirst.flatMap(([title, lines]) => {
    const shown = lines.flatMap((line) => (line ? render(line) : []));
    return shown.length === 0 ? [] : [paint('bold', title), ...shown].join('\n');
  });
  return `${[render(headline(status, view.isFiltered)), ...blocks].join('\n\n')}\n`;
}

function urgencyOf(lines: readonly Line[]): number {
  return Math.max(0, ...lines.map((line) => (line instanceof Object ? URGENCY[line.severity] : 0)));
}

function groupLines(
  all: say.ShownGroups,
  { advisesOnNotices }: { advisesOnNotices: boolean },
): Line[] {
  const lines = all.groups.flatMap(
    ({ severity, count, message, remedy, pods, when, unit }): Line[] => [
      { severity, text: `${say.counted(count, unit ?? 'pod')}: ${message}` },
      severity === 'notice' && !advisesOnNotices ? undefined : `→ ${remedy}`,
      ...pods
        .slice(0, PODS_IN_GROUP)
        .map(
          (pod) =>
            `  ${pod.namespace}/${pod.name}, ${say.withRole(pod, when(pod.time)).join(', ')}`,
        ),
      count > PODS_IN_GROUP ? `  and ${say.number(count - PODS_IN_GROUP)} more` : undefined,
    ],
  );
  return [...lines, say.omitted(all)];
}

function writerLines(list: Writers, now: string): Line[] {
  const { entries, notes } = sayOfWriters.shownWriters(list);
  const lines = entries.flatMap((writer): Line[] => {
    const { severity, text } = sayOfWriters.verdictOf(writer, now);
    return [
      { severity, text: `${writer.namespace}/${writer.name}: ${text}` },
      ...writer.problems.flatMap(({ message, remedy }) => [`  ${message}`, `  → ${remedy}`]),
    ];
  });
  return [...lines, ...notes, list.gap];
}

function revisionLines(list: RevisionList): Line[] {
  const { entries, notes } = sayOfRevisions.shownRevisions(list);
  return [...entries.flatMap(workloadLines), ...notes];
}

function workloadLines(workload: WorkloadRevisions): Line[] {
  const { verdictOf, stateOf, releaseOf, podsOf, versionsOf, waysBack } = sayOfRevisions;
  const { severity, text } = verdictOf(workload);
  return [
    { severity, text: `${workload.namespace}/${workload.name}: ${text}` },
    ...workload.revisions.flatMap((one) => [
      `  ${one.hash}  ${stateOf(one)}, ${releaseOf(one)}, ${podsOf(one)}`,
      ...versionsOf(one).map(({ text }) => `    ${text}`),
    ]),
    ...waysBack(workload).flatMap(({ label, commands }) => [
      `→ ${label}`,
      ...commands.map((command) => `  ${command}`),
    ]),
  ];
}

function controllerLines(controller: ControllerStatus, status: Status): Line[] {
  const { pod, unreachable, checks, credentials } = controller;
  const { severity, text } = say.stateOf(controller, status);
  const takeover = say.takeover(pod, status);
  const details = [
    unreachable,
    ...say.fitnessOf(controller, status),
    ...checks.map(({ name, problem }) => problem && `${name}: ${problem}`),
    ...credentials
      .filter(({ expiresSoon }) => expiresSoon || pod === status.source)
      .map(
        ({ name, expires, expiresSoon }) =>
          `${expiresSoon ? `${say.MARKS.warning} ` : ''}${name}: ${say.timeLeft(expires, status.time)}`,
      ),
  ];
  return [
    { severity, text: `${pod}  ${text}${takeover ? `, ${takeover}` : ''}` },
    ...details.map((detail) => detail && `  ${detail}`),
  ];
}

/** Controllers sanitise their texts, but any pod can have their label. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, '?');
}
