/** A flag or a variable that is left out must not take away what it has brought. */
import { text } from '../../../shared/base/json.ts';
import { COMMAND_MARK, connectionVariables, VARIABLES_MARK } from '../access/marks.ts';
import { linesOf } from './change.ts';
import { formerGrants } from './policies.ts';
import { rulesAboveMarker } from './policy-text.ts';
import type { Objection } from './refusal.ts';
import type { Situation } from './situation.ts';
import { lastValues, valueAt } from './values-files.ts';

export function omissionObjections(situation: Situation): Objection[] {
  const { plan, names, vault } = situation;
  const command = remembered(situation, COMMAND_MARK) ?? commandFromTraces(situation);
  const variables = remembered(situation, VARIABLES_MARK) ?? variablesFromValues(situation);
  const before = `${command} ${variables}`.split(' ');
  const omitted = new Set([
    ...(plan.invocation?.omitted ?? []),
    ...connectionVariables(plan).omitted,
  ]);
  // The mounts and the role role-id show whether any other flag is missing. If they are gone, every flag counts.
  const now = plan.invocation?.command.split(' ') ?? [];
  const countsEveryFlag = !vault.roles.has(`auth/${names.accounts}/role/role-id`);
  const lacking = before
    .filter(
      (word) =>
        omitted.has(word) || (countsEveryFlag && word.startsWith('--') && !now.includes(word)),
    )
    .join(' and ');
  if (lacking === '') return [];
  const lines = [
    `The last run had ${lacking}, unlike this one, which could take away grants or settings. Last time, it was:`,
    `  ${command}`,
    `Run the command again with ${lacking}.`,
  ];
  return [{ risk: 'settings', lines }];
}

/** The controllers' policy records the last run in its comments. */
function remembered({ names, vault }: Situation, mark: string): string | undefined {
  const comment = linesOf(vault.policies.get(names.controllers)).find((one) =>
    one.startsWith(mark),
  );
  return comment?.slice(mark.length) || undefined;
}

/** The oldest stored policies don't have those comments. */
function commandFromTraces(situation: Situation): string {
  const { names, vault, files } = situation;
  const hadGrants = formerGrants(situation).some(
    (name) => rulesAboveMarker(vault.policies.get(name)).length > 0,
  );
  const registry =
    vault.mounts.has(names.pods) && text(valueAt(files.legacy?.values, 'global.imageRegistry'));
  return `kubernetes-vault setup${hadGrants ? ' -f YOUR_ACCESS_FILE' : ''}${registry ? ` --registry ${registry}` : ''}`;
}

function variablesFromValues(situation: Situation): string {
  const values = lastValues(situation);
  return Object.entries({
    VAULT_CACERT: 'vault.ca.pem',
    VAULT_TLS_SERVER_NAME: 'vault.tlsServerName',
  })
    .flatMap(([name, key]) => (valueAt(values, key) ? name : []))
    .join(' ');
}
