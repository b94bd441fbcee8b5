import { styleText } from 'node:util';
import * as say from '../../controller/status/describe.ts';
import * as sayOfControllers from '../../controller/status/describe-controllers.ts';
import * as sayOfRevisions from '../../controller/status/describe-revisions.ts';
import * as sayOfWriters from '../../controller/status/describe-writers.ts';
import {
  aged,
  ageOfData,
  headline,
  type Outdated,
  outdatedHeadline,
} from '../../controller/status/headline.ts';
import type {
  ControllerStatus,
  Failures,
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
type Line = string | say.Summary | null | undefined;

export interface View {
  readonly isFiltered: boolean;
  readonly colours: boolean;
  /** Set while `--watch` gets no newer status. */
  readonly outdated?: Outdated | undefined;
}

/** The status as text. Sections with problems come first, and those with nothing to say are left out. */
export function renderStatus(latest: Status, { isFiltered, colours, outdated }: View): string {
  const paint = (style: Parameters<typeof styleText>[0], text: string) =>
    colours ? styleText(style, text, { validateStream: false }) : text;
  const render = (line: Line) => {
    if (!line) return [];
    if (typeof line === 'string') return `  ${printable(line)}`;
    const severity = outdated && line.severity === 'ok' ? 'notice' : line.severity;
    return `${paint(COLOURS[severity], say.MARKS[severity])} ${printable(line.message)}`;
  };
  const top = outdated
    ? outdatedHeadline(latest, isFiltered, outdated.why)
    : headline(latest, isFiltered);
  const sections = Object.entries(sectionsOf(aged(latest, outdated?.ageMs ?? 0), isFiltered));
  const blocks = sections
    .sort(([, a], [, b]) => urgencyOf(b) - urgencyOf(a))
    .flatMap(([title, lines]) => {
      const shown = lines.flatMap(render);
      return shown.length === 0 ? [] : [paint('bold', title), ...shown].join('\n');
    });
  const age: Line = outdated && { severity: 'notice', message: ageOfData(latest, outdated.ageMs) };
  const first = [top, top.remedy && `→ ${top.remedy}`, ...top.more, age].flatMap(render);
  return `${[first.join('\n'), ...blocks].join('\n\n')}\n`;
}

function sectionsOf(status: Status, isFiltered: boolean): Record<string, Line[]> {
  const { expiring, failures, controllers, rotations, oldestChecks, time } = status;
  return {
    'Waiting pods': groupLines(say.waitingGroups(status), { advisesOnNotices: false }),
    'Failed pods': groupLines(say.failedGroups(status), { advisesOnNotices: false }),
    'Running pods': [
      ...groupLines(say.runningGroups(status), { advisesOnNotices: true }),
      ...say.otherPods(status, isFiltered),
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
      say.checkSummary(check, time),
      check.remedy && `→ ${check.remedy}`,
    ]),
    Controllers: controllers.flatMap((one) => controllerLines(one, status)),
    Deliveries: [say.deliveryTimes(status.deliveries), say.lateDeliveries(status)],
    [say.failuresTitle(status)]: failures.flatMap((row) => failureLines(row, time)),
  };
}

function failureLines(row: Failures, now: string): Line[] {
  const resolution = say.resolutionOf(row);
  const text = `${[row.namespace, ...say.withRole(row)].join(', ')}: ${say.counted(row.count, 'failure')} (${row.name}, ${say.between(row.time, now)} ago)`;
  const title = resolution ? { ...resolution, message: `${text}, ${resolution.message}` } : text;
  return [title, `  ${row.message}`];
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
      { severity, message: `${say.counted(count, unit ?? 'pod')}: ${message}` },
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
    const { severity, message } = sayOfWriters.summaryOf(writer, now);
    return [
      { severity, message: `${writer.namespace}/${writer.name}: ${message}` },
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
  const { summaryOf, stateOf, releaseOf, podsOf, versionsOf, waysBack } = sayOfRevisions;
  const { severity, message } = summaryOf(workload);
  return [
    { severity, message: `${workload.namespace}/${workload.name}: ${message}` },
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
  const { pod, unreachable, credentials } = controller;
  const { severity, message } = sayOfControllers.stateOf(controller, status);
  const takeover = sayOfControllers.takeover(pod, status);
  const details = [
    unreachable,
    ...sayOfControllers.fitnessOf(controller, status),
    ...sayOfControllers
      .checksOf(controller, status)
      .map((check) => (check.severity === 'ok' ? undefined : check.message)),
    ...credentials
      .filter(({ expiresSoon }) => expiresSoon || pod === status.source)
      .map(
        ({ name, expires, expiresSoon }) =>
          `${expiresSoon ? `${say.MARKS.warning} ` : ''}${name}: ${say.timeLeft(expires, status.time)}`,
      ),
  ];
  return [
    { severity, message: `${pod}  ${message}${takeover ? `, ${takeover}` : ''}` },
    ...details.map((detail) => detail && `  ${detail}`),
  ];
}

/** Controllers sanitise their texts, but any pod can have their label. */
function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, '?');
}
