import { MARKS } from '../src/controller/status/describe.ts';
import type { Member } from './leadership.ts';
import type { Progress } from './progress.ts';
import type { Attempt } from './secrets.ts';
import type { Trouble } from './troubles.ts';
import { milliseconds, type Paint } from './view.ts';

/** What came of the pods, in lines. */
export function podSummary(pods: readonly Progress[], paint: Paint): string[] {
  const served = pods.filter(({ state }) => state === 'served');
  const times = served
    .flatMap(({ token }) => (token === undefined ? [] : [token]))
    .sort((a, b) => a - b);
  const [median, slowest] = [times[Math.floor((times.length - 1) / 2)], times.at(-1)];
  const count = `${served.length} of ${pods.length} pods have their token`;
  const all = served.length === pods.length;
  const figures = `p50 ${milliseconds(median)}, slowest ${milliseconds(slowest)}`;
  return [
    all ? paint('green', `✔ ${count}`) : paint('red', `✘ ${count}`),
    `  ${figures}, from the start of the init container to its token`,
    ...served
      .filter(({ corrected }) => corrected)
      .map(
        ({ part, token }) =>
          `  ${part.namespace}/${part.name} took ${milliseconds(token)}, because its annotation had to be corrected`,
      ),
  ];
}

/** Says which controller took over after the kill. */
export function takeoverSummary(members: readonly Member[], paint: Paint): string[] {
  const killed = members.find(({ state }) => state === 'killed')?.name ?? 'the leader';
  const heir = members.find(({ tookOverAfterMs }) => tookOverAfterMs !== undefined);
  if (heir === undefined) return [paint('red', `✘ no controller has taken over from ${killed}`)];
  const { name, tookOverAfterMs } = heir;
  return [
    paint('green', `✔ ${name} took over ${tookOverAfterMs} ms after ${killed} was killed`),
    '  from the SIGKILL to “this controller became the leader”',
  ];
}

/** What Vault has answered to each attempt, in lines. */
export function attemptSummary(attempts: readonly Attempt[], paint: Paint): string[] {
  return attempts.map(({ by, namespace, shouldWork, hasWorked }) => {
    const mark = hasWorked === shouldWork ? paint('green', '✔') : paint('red', '✘');
    const secret = `secret/apps/${namespace}/db`.padEnd(24);
    return `${mark} ${by.padEnd(30)}${secret}${hasWorked ? 'read' : 'permission denied'}`;
  });
}

/** Each trouble with the words of the status, in lines. */
export function troubleSummary(troubles: readonly Trouble[], paint: Paint): string[] {
  return troubles.flatMap(({ story, group: { severity, message, remedy } }) => [
    `${story}. The status says:`,
    paint('yellow', `  ${MARKS[severity]} ${message}`),
    ...(severity === 'notice' ? [] : [paint('dim', `  → ${remedy}`)]),
    '',
  ]);
}

/** Variables as they may be shown: their names, on one line. */
export function withoutValues(variables: Readonly<Record<string, string>>): string {
  return Object.keys(variables)
    .map((name) => `${name}=…`)
    .join(' ');
}

/** A token file as it may be shown: its secrets cut short. */
export function shortened(tokenFile: string): string {
  const { clientToken, accessor, ...rest } = JSON.parse(tokenFile);
  const short = {
    clientToken: `${String(clientToken).slice(0, 6)}…`,
    accessor: `${String(accessor).slice(0, 6)}…`,
    ...rest,
  };
  return JSON.stringify(short, undefined, 2);
}
