/** The words about controllers that the page and the terminal share. */

import { between, type Summary } from './describe.ts';
import { controllerProblems, VAULT_CHECK, vaultOutage } from './problems.ts';
import type { ControllerStatus, Status } from './status.ts';

const LABELS: Readonly<Record<string, string>> = {
  'not-ready': ', not ready',
  unfit: ', unfit to lead',
  'low-memory': ', low on memory',
};

export function stateOf(controller: ControllerStatus, status: Status): Summary {
  if (controller.unreachable !== null) return { severity: 'warning', message: 'no answer' };
  const role = controller.pod === status.leader?.pod ? 'leader' : 'standby';
  const [first] = controllerProblems(controller, status);
  if (first) return { severity: first.severity, message: role + (LABELS[first.reason] ?? '') };
  return { severity: vaultOutage(status) ? 'notice' : 'ok', message: role };
}

/** A token stays valid while Vault is away, and a standby may not have noticed the outage, or not have been asked. */
export function checksOf({ checks, unfit }: ControllerStatus, status: Status): Summary[] {
  return checks.map(({ name, problem }) => {
    if (problem !== null) return { severity: 'problem', message: `${name}: ${problem}` };
    if (name === VAULT_CHECK && unfit?.reason === 'vault')
      return { severity: 'problem', message: `${name}: cannot be used` };
    if (name === VAULT_CHECK && vaultOutage(status))
      return { severity: 'notice', message: `${name}: not confirmed` };
    return { severity: 'ok', message: name };
  });
}

/** When a controller has stepped down, why it is unfit to lead, and whether it is low on memory. */
export function fitnessOf(
  { unfit, steppedAside: aside, memory = [] }: ControllerStatus,
  { time }: Status,
): string[] {
  return [
    ...(aside
      ? [`stepped down ${between(aside.time, time)} ago, because it ${aside.message}`]
      : []),
    ...[unfit, ...memory.map(({ warning }) => warning)].flatMap((one) =>
      one ? [one.message, `→ ${one.remedy}`] : [],
    ),
  ];
}

/** Undefined unless this controller has taken over from another. */
export function takeover(pod: string, { leader, time }: Status): string | undefined {
  if (leader?.pod !== pod || leader.previous === null) return undefined;
  return `took over ${between(leader.since, time)} ago from ${leader.previous}`;
}
