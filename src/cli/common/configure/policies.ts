/** The policies. The rules above a policy's marker are rewritten, and those below it are kept. */

import { ownFolderPolicy } from '../access/grant-policies.ts';
import { EARLIER_MARK, POLICY_MARKER, SHARED_MARKS } from '../access/marks.ts';
import { isPolicyOfRole, type namesInVault } from '../access/plan.ts';
import { policiesOfRoles, setupPolicies } from '../access/policies.ts';
import { type Change, difference, linesOf } from './change.ts';
import { hasVersions } from './engines.ts';
import { carriedOver } from './inheritance.ts';
import { refuseTakenName } from './mounts.ts';
import { withTime } from './old-script.ts';
import { refuseLostRules, rulesLeftBehind } from './own-rules.ts';
import { hasMarker, pathOf, rulesAboveMarker, rulesIn, textBelowMarker } from './policy-text.ts';
import { Refusal, Stop } from './refusal.ts';
import type { Situation } from './situation.ts';
import type { AuthMounts } from './vault-state.ts';

const PLACEHOLDERS = { accountsAccessor: '<accounts-accessor>', podsAccessor: '<pods-accessor>' };

/** A mount that doesn't exist yet has no accessor, so its placeholder stays until the policy is written. */
export function withAccessors(
  text: string,
  mounts: AuthMounts,
  { accounts, pods }: ReturnType<typeof namesInVault>,
): string {
  return text
    .replaceAll(PLACEHOLDERS.accountsAccessor, (same) => mounts.get(accounts)?.accessor ?? same)
    .replaceAll(PLACEHOLDERS.podsAccessor, (same) => mounts.get(pods)?.accessor ?? same);
}

/** The policies of the roles that no grant or group names any more. */
export function formerGrants({ plan, names, vault }: Situation): string[] {
  const wanted = new Set(policiesOfRoles(plan));
  return [...vault.policies.keys()].filter(
    (name) => isPolicyOfRole(names, name) && !wanted.has(name),
  );
}

export function refuseUnmarkedPolicies({ plan, names, vault }: Situation): void {
  const shared = [names.ownRoleId, names.ownFolder, names.controllers];
  if (plan.realSecrets) shared.push(names.writer);
  for (const [name, text] of vault.policies) {
    if (hasMarker(text) || !(shared.includes(name) || isPolicyOfRole(names, name))) continue;
    if (!vault.mounts.has(names.accounts) && !vault.mounts.has(names.pods))
      refuseTakenName(`The policy ${name}`);
    throw new Stop(
      `The policy ${name} doesn't have the comment that marks the policies of kubernetes-vault, so nothing was changed. If it is someone else's, rename it.`,
      'Otherwise, put this comment back on a line of its own, below the generated rules and above yours:',
      POLICY_MARKER,
    );
  }
}

/** Also returns the text that the policy for the folders has after the run. */
export function planPolicies(situation: Situation): { changes: Change[]; folderPolicy: string } {
  const { plan, names, vault, run } = situation;
  const isVersion2 = hasVersions(vault.engines, plan);
  const known = {
    ...PLACEHOLDERS,
    dataPrefix: isVersion2 ? `${plan.kv}/data` : plan.kv,
    onMetadata: isVersion2 ? 'read' : 'deny',
  };
  const withOwnRules = (name: string, rules: string) =>
    `${withAccessors(rules, vault.mounts, names)}\n${POLICY_MARKER}\n${textBelowMarker(vault.policies.get(name))}`.trimEnd();
  const onFolders = withOwnRules(names.ownFolder, ownFolderPolicy(plan, known));
  const folderPolicy = [onFolders, ...rulesOfEarlierFolder(situation, onFolders)].join('\n');
  const generated = setupPolicies(plan, {
    ...known,
    carriedOver: (assigned) => carriedOver(situation, assigned, folderPolicy),
  });
  generated[names.controllers] = withTime(situation, generated[names.controllers]);
  const changes: Change[] = [];
  for (const name of formerGrants(situation)) {
    const stored = vault.policies.get(name);
    if (name.startsWith(names.grantsPrefix) && textBelowMarker(stored).trim() !== '') {
      generated[name] = '# This namespace has no grant any more.';
      continue;
    }
    refuseLostRules(situation, name, '');
    const details = difference(linesOf(stored), []);
    const summary = `delete the policy ${name}`;
    changes.push({
      kind: 'change-policy',
      name,
      before: stored,
      after: undefined,
      summary,
      details,
    });
  }

  const leftBehind: string[] = [];
  for (const [name, template] of Object.entries(generated)) {
    const stored = vault.policies.get(name);
    const rewritten = withOwnRules(name, template);
    if (rewritten === stored) continue;
    refuseLostRules(situation, name, rewritten);
    const rules = withAccessors(template, vault.mounts, names);
    leftBehind.push(...rulesLeftBehind(situation, name, rules));
    const text = name === names.ownFolder ? folderPolicy : rewritten;
    const details = worthShowing(situation, name, difference(linesOf(stored), linesOf(text)));
    const summary = `write the policy ${name}`;
    const after = `${text}\n`;
    changes.push({ kind: 'change-policy', name, before: stored, after, summary, details });
  }
  // One flag confirms them all, so the message has them all.
  if (leftBehind.length > 0 && !run.rulesChecked) refuseMovedPaths(leftBehind, run.thisRun);
  return { changes, folderPolicy };
}

/** A dry run shows everything. Otherwise, the output has every line that is lost, and every new access of a pod. */
function worthShowing({ names, vault, run }: Situation, name: string, lines: string[]): string[] {
  if (run.dryRun || name.startsWith(names.grantsPrefix)) return lines;
  // The first text of the other policies is the same for every cluster.
  if (name === names.writer && !vault.policies.has(name))
    return lines.filter((line) => /^ {2}> path "(?!auth\/)/.test(line));
  if (!vault.policies.has(name)) return name === names.ownFolder ? sharedGrantsIn(lines) : [];
  if (name !== names.controllers) return lines;
  const lost = lines.filter((line) => line.startsWith('  <'));
  const added = lines.length - lost.length;
  return added > 1 ? [...lost, `  > ${added} lines, which --dry-run shows`] : lines;
}

function sharedGrantsIn(lines: readonly string[]): string[] {
  return lines.slice(0, Math.max(0, lines.indexOf(`  > ${SHARED_MARKS.end}`)));
}

function refuseMovedPaths(lines: readonly string[], thisRun: string): never {
  throw new Refusal(
    ...lines,
    ...(lines.some((line) => line.includes('-accessor>'))
      ? ['Your rules can have the same placeholder for the new accessor, which is filled in later.']
      : []),
    `Below the marker, add the rules that the new paths need. Then run: ${thisRun} --rules-checked`,
  );
}

/** After a change of the folder, running pods still read the old one, so its rules move below the marker. */
function rulesOfEarlierFolder({ plan: { kv }, names, vault }: Situation, text: string): string[] {
  const accessor = vault.mounts.get(names.pods)?.accessor;
  if (accessor === undefined) return [];
  // A path that differs only by the data/ of KV version 2 is the same folder.
  const folderOf = (rule: string) => `/${pathOf(rule)}`.replace(`/${kv}/data/`, `/${kv}/`);
  const folders = new Set(rulesIn(text).map(folderOf));
  const isForDatabaseRoles = (rule: string) => pathOf(rule).endsWith('}}.*');
  return rulesAboveMarker(vault.policies.get(names.ownFolder))
    .filter(
      (rule) =>
        rule.includes(accessor) && !isForDatabaseRoles(rule) && !folders.has(folderOf(rule)),
    )
    .flatMap((rule) => [`${EARLIER_MARK}. Delete this rule when no pod reads it any more.`, rule]);
}
