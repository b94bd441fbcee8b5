import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { hasFailed, renderJson, renderTable } from '../../../../src/cli/common/findings/report.ts';
import { about, type Finding, podHeadline } from '../../../../src/cli/doctor/finding.ts';

const OK = about('vault.sealed').ok('it is unsealed');
const WARNING = about('pods.waiting', 'shop/web').warning('it waits', 'look closer');
const FAILED = about('vault.role', 'web').failed('no such AppRole', 'make it');
const SKIPPED = about('vault.token').skipped('cannot query Vault');
const ALL: readonly Finding[] = [OK, WARNING, FAILED, SKIPPED];

test('a table has a line for each finding, and one for its remedy', () => {
  assert.equal(
    renderTable(ALL, { headline: undefined, colours: false }),
    [
      '✓ vault.sealed           it is unsealed',
      '! pods.waiting shop/web  it waits',
      '                         → look closer',
      '✗ vault.role web         no such AppRole',
      '                         → make it',
      '– vault.token            cannot query Vault',
      '',
      '1 failed, 1 warning, 1 ok, 1 skipped',
      '',
    ].join('\n'),
  );
});

test('a table has colours only if they are requested, and otherwise the same text', () => {
  const render = (colours: boolean) => renderTable(ALL, { headline: 'shop/web: first', colours });
  const [plain, coloured] = [render(false), render(true)];
  assert.ok(coloured.includes('\u001b[31m✗'));
  assert.equal(stripVTControlCharacters(coloured), plain);
  assert.match(plain, /^shop\/web: first\n\n✓/);
});

const FINE =
  'a/b: nothing is wrong with the delivery of its secrets (the app itself was not checked)';
const HEADLINES: readonly [what: string, readonly Finding[], headline: string][] = [
  ['what has failed first', ALL, 'a/b: vault.role web: no such AppRole\n  → make it'],
  [
    'else the first warning',
    [OK, WARNING],
    'a/b: warning: pods.waiting shop/web: it waits\n  → look closer',
  ],
  ['that nothing is wrong, for a served pod', [OK], FINE],
  [
    'to check the controller, for a waiting pod',
    [OK, about('pod.port').ok('ours')],
    `${FINE}; if it is still waiting, check that the controller is running, and read its log`,
  ],
  [
    'to check the log, for a waiting pod while there is a leader',
    [OK, about('kubernetes.election').ok('kv-1 leads'), about('pod.port').ok('ours')],
    `${FINE}; if it is still waiting, check the leader's log`,
  ],
];

for (const [what, findings, wanted] of HEADLINES) {
  test(`the headline is ${what}`, () => {
    assert.equal(podHeadline('a/b', findings), wanted);
  });
}

test('the JSON output has the same content', () => {
  assert.deepEqual(JSON.parse(renderJson(ALL)), {
    ok: false,
    counts: { ok: 1, warning: 1, failed: 1, skipped: 1 },
    findings: ALL,
  });
  assert.equal(hasFailed([OK, WARNING, SKIPPED]), false);
});
