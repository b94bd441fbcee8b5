import { globSync, readFileSync } from 'node:fs';
import { EVENT_REASONS, type EventDescription } from '../../src/shared/kube/events/reasons.ts';
import { replacePart } from './replace-part.ts';

/** The page with its tables from the current code. */
export function withEventTables(page: string): string {
  const withPods = replacePart(page, 'pod events', tableOf('pod'));
  return replacePart(withPods, 'workload events', tableOf('workload'));
}

function tableOf(object: EventDescription['object']): string {
  const rows = Object.entries(EVENT_REASONS)
    .filter(([, event]) => event.object === object)
    .map(([reason, { type, meaning, advice = 'Nothing' }]) => {
      return `| \`${reason}\` | ${type} | ${meaning} | ${advice} |\n`;
    });
  return `| Reason | Type | When | What to do |\n|---|---|---|---|\n${rows.join('')}`;
}

/** A sentence for each reason that the manual would list although the controller's source never names it. */
export function unwrittenReasonProblems(): string[] {
  const source = globSync('src/controller/**/*.ts').map((path) => readFileSync(path, 'utf8'));
  return Object.keys(EVENT_REASONS)
    .filter((reason) => !source.some((text) => text.includes(`'${reason}'`)))
    .map(
      (reason) =>
        `nothing in src/controller writes the Event ${reason}: write it, or remove it from src/shared/kube/events/reasons.ts`,
    );
}
