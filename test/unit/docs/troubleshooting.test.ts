import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ELLIPSIS } from '../../support/docs/event-texts.ts';
import { linesIn, sectionOf } from '../../support/docs/markdown.ts';
import { sources, spokenText } from '../../support/docs/source-text.ts';
import { alertExpressions } from '../../support/telemetry/monitoring-files.ts';

const read = (name: string) =>
  readFileSync(new URL(`../../../docs/guide/${name}.md`, import.meta.url), 'utf8');

const troubleshooting = read('troubleshooting');
const messages = sectionOf(troubleshooting, 'Messages');
const doctor = read('doctor');

/** The messages that the pages explain: code in the first column of a table, and output. */
const quotes = [
  ...[...messages.matchAll(/^\| (`.*?`) \|/gm)].flatMap(([, cell = '']) => codeIn(cell)),
  ...linesIn(troubleshooting, 'text'),
];

function codeIn(text: string): string[] {
  return [...text.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code);
}

function inSources(pattern: string, text: RegExp): string[] {
  const found = [...sources(pattern).values()].flatMap((source) => [...source.matchAll(text)]);
  return [...new Set(found.map(([, name = '']) => name))].toSorted();
}

/** The readiness checks are made where their types are imported. */
const checks = [...sources('src/**/*.ts').values()]
  .filter((source) => /\bCheck\b.* from '.*\/telemetry\/health\.ts'/.test(source))
  .flatMap((source) => [...source.matchAll(/\bname: '([\w-]+)'/g)].map(([, name = '']) => name));

const FINDING = /'(config|pods|(?:kubernetes|raft|vault|pods?)\.[a-z-]+)'/g;
const findings = inSources('src/doctor/**/*.ts', FINDING);

test('the page explains every readiness check', () => {
  assert.deepEqual(checks.toSorted(), ['config', 'election', 'pods', 'vault-token']);
  const section = sectionOf(troubleshooting, 'A controller is not ready');
  assert.deepEqual(
    checks.filter((name) => !section.includes(`]${name} `)),
    [],
  );
});

test('the guide of the doctor explains every check', () => {
  for (const known of ['config', 'kubernetes.rights', 'vault.role', 'pods.waiting', 'pod.port']) {
    assert.ok(findings.includes(known), known);
  }
  const table = sectionOf(doctor, 'The checks');
  assert.deepEqual(
    findings.filter((name) => !table.includes(`\`${name}\``)),
    [],
  );
});

test('the page explains every alert', () => {
  const alerts = alertExpressions().map(({ name }) => name);
  const table = sectionOf(troubleshooting, 'Alerts');
  assert.deepEqual(
    alerts.filter((name) => !table.includes(`\`${name}\``)),
    [],
  );
});

/** The parts of a quote that are the same in each case, in lower case. */
function fixedParts(quote: string): string[] {
  const parts = quote.replace(/^\[[+-]\]\S+ /, '').split(new RegExp(`${ELLIPSIS}|: `, 'u'));
  return parts.map((part) => part.replace(/^\W+|\W+$/g, '').toLowerCase());
}

test('the pages quote only messages that exist in the source', () => {
  const spoken = spokenText();
  assert.ok(quotes.length > 20);
  const gone = quotes.flatMap((quote) =>
    fixedParts(quote)
      .filter((part) => !spoken.includes(part))
      .map((part) => `${quote}\n   no source says: ${part}`),
  );
  assert.deepEqual(gone, []);
});
