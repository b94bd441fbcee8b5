import { type Finding, findingName } from '../../../src/cli/common/findings/report.ts';

/** `result check subject: reason → remedy`, as tests match it. */
export function inShort(finding: Finding): string {
  const { result, reason } = finding;
  const remedy = 'remedy' in finding ? ` → ${finding.remedy}` : '';
  return `${result} ${findingName(finding)}: ${reason}${remedy}`;
}
