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
    .map(([reason, { type, meaning }]) => `| \`${reason}\` | ${type} | ${meaning} |\n`);
  return `| Reason | Type | When |\n|---|---|---|\n${rows.join('')}`;
}
