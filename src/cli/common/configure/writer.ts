/** Removes the role and the policy of the cluster's writer, once the access file no longer has `real-secrets`. */
import { WRITER_MARK } from '../access/marks.ts';
import { writerRolePath } from '../access/plan.ts';
import { type Change, difference, linesOf, type Step } from './change.ts';
import { refuseLostRules } from './own-rules.ts';
import { fromMarker, hasMarker, textBelowMarker } from './policy-text.ts';
import type { Situation } from './situation.ts';

/** Whether an earlier run has set the writer up. A role and a policy of the same names may also be the user's own. */
export function hasWriterInVault({ names, vault }: Pick<Situation, 'names' | 'vault'>): boolean {
  const policy = vault.policies.get(names.writer) ?? '';
  return hasMarker(policy) && policy.includes(WRITER_MARK);
}

/** The role goes first, because only the policy shows the next run that the role is ours. */
export function writerRemoval(situation: Situation): Step[] {
  const { plan, names, vault } = situation;
  if (plan.realSecrets || !hasWriterInVault(situation)) return [];
  refuseLostRules(situation, names.writer, '');
  const path = writerRolePath(names);
  const before = vault.policies.get(names.writer) ?? '';
  // The user's own rules may be limits, which have to apply again if the writer returns.
  const after = textBelowMarker(before).trim() === '' ? undefined : `${fromMarker(before)}\n`;
  const ofRole: Change = { kind: 'delete', path, summary: `delete ${path}` };
  const ofPolicy: Change = {
    kind: 'change-policy',
    name: names.writer,
    before,
    after,
    summary: `${after ? 'leave only your own rules in' : 'delete'} the policy ${names.writer}`,
    details: situation.run.dryRun ? difference(linesOf(before), linesOf(after)) : [],
  };
  return [...(vault.roles.has(path) ? [ofRole] : []), ofPolicy].map((change) => [
    { ...change, waitsForHelm: true },
  ]);
}
