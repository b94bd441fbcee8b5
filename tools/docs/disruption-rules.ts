import { type Case, RULES, type Rule } from '../../src/controller/disruption/rules.ts';
import { replacePart } from './replace-part.ts';

const CASES: Readonly<Record<Case, string>> = {
  missed: 'a missed pod',
  expiry: 'an expiring secret',
  revocation: 'a revocation',
  obsolete: 'an obsolete pod',
  change: 'a changed value',
  correction: 'a corrected value',
  rollout: 'a rollout',
  'paced-rollout': 'a rollout (except that of a parallel StatefulSet)',
  'planned-rotation': 'a rollout for an expiring secret',
  down: 'a pod that is down',
  expired: 'a pod whose secret has expired',
};

/** The page with the table of rules from the current code. */
export function withDisruptionRules(page: string): string {
  const rows = RULES.map((rule) => {
    const reasons = rule.reasons.map((reason) => `\`${reason}\``).join(', ');
    return `| ${reasons} | ${rule.when} | ${exceptionsOf(rule)} |\n`;
  });
  const head = '| Reason | The pod is kept because | Exceptions |\n|---|---|---|\n';
  return replacePart(page, 'rules', head + rows.join(''));
}

function exceptionsOf({ except = {} }: Rule): string {
  const list = new Intl.ListFormat('en', { type: 'disjunction' });
  return [...Map.groupBy(Object.keys(except) as Case[], (one) => except[one])]
    .map(
      ([why, cases]) =>
        `Doesn't apply to ${list.format(cases.map((one) => CASES[one]))}, because ${why}`,
    )
    .join('. ');
}
