/** The tables that are written by hand list the names that the programs have. What they say about a name is not tested. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { USAGE } from '../../../src/pod/settings/usage.ts';
import { REPORTED_BY_PODS } from '../../../src/shared/wire/problems/reported-by-pods.ts';
import { FOUND_BY_LEADER } from '../../../src/shared/wire/problems/running-pods.ts';
import { FEATURES } from '../../../tools/tests/table.ts';
import { sectionOf } from '../../support/docs/markdown.ts';
import { alertRules } from '../../support/telemetry/monitoring-files.ts';

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const events = read('docs/reference/events.md');

function found(text: string, pattern: RegExp): string[] {
  return [...new Set([...text.matchAll(pattern)].map(([, one = '']) => one))].toSorted();
}

/** The names in the first column of the tables. */
function firstColumn(text: string): string[] {
  return found(found(text, /^\| (`.*?) \|/gm).join(), /`([^`]+)`/g);
}

const staleReasons = Object.keys({ ...REPORTED_BY_PODS, ...FOUND_BY_LEADER }).toSorted();

test('the reference lists every reason for a stale secret, and no others', () => {
  const tables = ['Reported by the pod', 'Found by the leader'].map((it) => sectionOf(events, it));
  assert.deepEqual(firstColumn(tables.join('\n')), staleReasons);
});

test('the reference lists every alert with its severity, and no others', () => {
  const alerts = alertRules().map(({ alert, labels }) => `\`${alert}\` | ${labels['severity']}`);
  const section = sectionOf(read('docs/reference/metrics.md'), 'Alerts');
  assert.deepEqual(found(section, /^\| (`\w+` \| \w+) \|/gm), alerts.toSorted());
});

test('the reference lists every variable that users can give the init container, and no others', () => {
  const section = sectionOf(read('docs/reference/init-container.md'), 'Variables');
  const forUsers = USAGE.replace(/^Set by the admission policy:\n( .*\n)+/m, '');
  const variables = found(forUsers, /^ {2}([A-Z][A-Z_]+) {2,}/gm);
  assert.ok(variables.includes('VAULT_ROLE_ID'));
  assert.deepEqual(found(section, /^\| `([A-Z_]+)` \|/gm), variables);
});

test('test/README.md says when to run the long tests of each feature', () => {
  const table = sectionOf(read('test/README.md'), 'The long tests');
  assert.deepEqual(firstColumn(table), Object.keys(FEATURES).sort());
});
