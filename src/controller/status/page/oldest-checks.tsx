import type { VNode } from 'preact';
import { capitalized } from '../../../shared/base/explanation.ts';
import { checkSummary } from '../describe.ts';
import { Mark, Section, type StatusProps } from './sections.tsx';

export function OldestChecks({ status }: StatusProps): VNode | null {
  if (status.oldestChecks.length === 0) return null;
  return (
    <Section title="Checks">
      {status.oldestChecks.map((check) => {
        const { severity, message } = checkSummary(check, status.time);
        return (
          <p key={check.kind}>
            <Mark severity={severity} /> {capitalized(message)}.{' '}
            {check.remedy && <strong>What to do:</strong>} {check.remedy}
          </p>
        );
      })}
    </Section>
  );
}
