/** Whatever the API server denies fails the check, even if no rule knows that error. */

import { isTestHook } from '../../references/mentions.ts';
import { findUses } from '../../references/uses.ts';
import { type Finding, mistake } from '../finding.ts';
import { type Excerpt, linesOf, type PlannedPod, withOwnExample } from './rule.ts';

const ABOUT_LINES = ['invalid-line', 'invalid-template', 'helm-expression'];

/** @param findings those of all other rules */
export function unreportedDenials(planned: PlannedPod, findings: readonly Finding[]): Finding[] {
  const { policy, warnings, folder } = planned;
  if (warnings.errors.length === 0) return [];
  const mistakes = findings.filter(({ severity }) => severity === 'mistake');
  const hasMistake = (...names: string[]) => mistakes.some(({ name = '' }) => names.includes(name));

  // A rule can report these errors in its own words. If it hasn't, they get the name that the rule would have given them.
  const reworded = [
    ['misplaced-annotation', warnings.misplacedRequests, hasMistake('misplaced-annotation')],
    ['unknown-annotation', warnings.misspeltRequests, hasMistake('unknown-annotation')],
    ['helm-escape', warnings.helmEscapes, hasMistake('helm-escape')],
    ['invalid-line', warnings.malformedLines, hasMistake(...ABOUT_LINES)],
    ['invalid-reference', policy.referenceProblems, hasVerdictOnReferences(planned)],
  ] as const;
  return warnings.errors.flatMap((error) => {
    const message = withOwnExample(error, folder);
    const [name = 'invalid-annotation', , isReworded] =
      reworded.find(([, errors]) => errors.includes(error)) ?? [];
    const isRepeated = mistakes.some((one) => [error, message].includes(one.message));
    return isReworded || isRepeated ? [] : mistake(name, message, lineOf(error, planned)?.origin());
  });
}

/** Whether the verdict on one of the pod's virtual Secrets says that the pod can't have it. For a test hook, that is a note. */
function hasVerdictOnReferences({ policy, original, target, scope }: PlannedPod): boolean {
  if (policy.referenceProblems.length === 0) return false;
  return (
    isTestHook(original) ||
    findUses([original], target, scope).some(({ obstacle, excess }) => obstacle ?? excess)
  );
}

function lineOf(error: string, planned: PlannedPod): Excerpt | undefined {
  const line = planned.warnings.lineParts.find(({ subject }) => error.startsWith(subject))?.line;
  return linesOf(planned).find(({ content }) => content === line);
}
