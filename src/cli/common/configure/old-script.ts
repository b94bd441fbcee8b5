/**
 * Keeps an old script from undoing a later change, such as the removal of a grant. Each plan has the time at which it was
 * made, and a run that changes Vault records that time there. All times come from the API server, which everyone who makes
 * a plan can reach, so the clocks of the users' machines don't matter.
 */
import { TIME_MARK } from '../access/marks.ts';
import type { Step } from './change.ts';
import type { Objection } from './refusal.ts';
import type { Situation } from './situation.ts';

/**
 * The header has whole seconds. The local clock only orders the plans within that second.
 * @param date the header `Date` of an answer
 */
export function serverTime(date: string | undefined, localTime: number): string | undefined {
  const second = Date.parse(date ?? '');
  if (Number.isNaN(second)) return undefined;
  return new Date(Math.min(Math.max(localTime, second), second + 999)).toISOString();
}

export function recordedTime({ names, vault }: Situation): string | undefined {
  const policy = vault.policies.get(names.controllers) ?? '';
  return new RegExp(`^${TIME_MARK}(\\S+)$`, 'm').exec(policy)?.[1];
}

export function changesVault(steps: readonly Step[]): boolean {
  return steps.flat().some((change) => !('file' in change));
}

/** For a script that would change Vault. */
export function oldScriptObjections(situation: Situation): Objection[] {
  const [printed, recorded] = [situation.plan.madeAt, recordedTime(situation)];
  if (printed === undefined || recorded === undefined || printed >= recorded) return [];
  const lines = [
    `This script was printed at ${printed}, and Vault has since been changed with the access file of ${recorded}.`,
    'The script would undo that change, and could restore a grant or a signing key that was removed.',
    'Print a new script from the current access file: kubernetes-vault setup -f access.yaml > setup.sh',
  ];
  return [{ risk: 'version', lines }];
}

/** Adds the plan's time to the text of the controllers' policy. */
export function withTime({ plan: { madeAt } }: Situation, policy = ''): string {
  return madeAt === undefined ? policy : `${TIME_MARK}${madeAt}\n${policy}`;
}
