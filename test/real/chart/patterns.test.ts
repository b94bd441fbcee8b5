import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { policiesIn, policyForNamespace } from '../../../src/cli/common/admission/policy.ts';
import { compileGoRegex } from '../../../src/shared/config/go-regex.ts';
import { CHART, helm } from '../../support/chart/helm.ts';
import { VALUES_FILES } from '../../support/chart/rendered-chart.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('patterns');

function render(enabled: boolean, watchNamespace: unknown, rules: readonly object[] = []) {
  const file = folder.file('values.json');
  const values = { injection: { enabled }, watchNamespace, authorization: { rules } };
  writeFileSync(file, JSON.stringify(values));
  return helm(
    'template',
    'kv',
    CHART,
    '--values',
    VALUES_FILES.get('injection') ?? '',
    '--values',
    file,
  );
}

const rule = (namespaces: unknown, roleIds?: object) => ({
  approles: ['web'],
  namespaces,
  roleIds,
});
const ROLE_IDS = { web: 'an-id' };

/** The start of each line that refuses a pattern. */
const refusals = (stderr: string) =>
  stderr.match(/(?<=^ {2})\S+: the admission policy .*?; \S+ \S+/gm);
const refusal = (key: string, pattern: string, why: string) =>
  `${key}: the admission policy (injection.enabled) cannot use ${pattern}; ${why}`;

const INVALID = [
  '^(?!kube-)',
  'a(?=b)',
  '(?<!non)prod',
  '(?<=a)b',
  '(a)\\1',
  '(?<n>a)\\k<n>',
  '\\u0061',
  '\\u{61}',
  '\\cA',
  '[\\b]',
  '\\p{Script=Latin}',
  'a{1001}',
  '(a{100}){100}',
  'a[^]',
].map((regex) => [`~${regex}`, 'it is'] as const);
const AMBIGUOUS = ['[^]+[a]', 'a{01}', 'a{1,02}'].map(
  (regex) => [`~${regex}`, 'RE2 gives'] as const,
);
const ONLY_JAVASCRIPT = [...INVALID, ...AMBIGUOUS];
const PATTERNS = ONLY_JAVASCRIPT.map(([pattern]) => pattern);

test('each pattern that the controllers accept and RE2 does not is refused on its way into the policy', async () => {
  for (const pattern of PATTERNS)
    assert.ok(compileGoRegex(pattern.slice(1)) instanceof RegExp, pattern);
  const { stderr } = await render(true, PATTERNS, [
    rule(['shop'], ROLE_IDS),
    rule(PATTERNS, ROLE_IDS),
  ]);
  assert.deepEqual(
    refusals(stderr),
    ['authorization.rules[1].namespaces', 'watchNamespace'].flatMap((key) =>
      ONLY_JAVASCRIPT.map(([pattern, why]) => refusal(key, pattern, why)),
    ),
  );
});

test('a single pattern is refused, too, and so is a variable of the controllers', async () => {
  const { stderr } = await render(true, '~^(?!kube-)', [rule('~shop-$STAGE', ROLE_IDS)]);
  assert.deepEqual(refusals(stderr), [
    refusal('authorization.rules[0].namespaces', '~shop-$STAGE', 'only the'),
    refusal('watchNamespace', '~^(?!kube-)', 'it is'),
  ]);
});

test('the same patterns work without the policy, and in rules without roleIds', async () => {
  assert.equal((await render(false, PATTERNS, [rule(PATTERNS, ROLE_IDS)])).stderr, '');
  assert.equal((await render(true, 'shop', [rule(PATTERNS)])).stderr, '');
});

test('patterns that both understand reach the policy, where `inject` can evaluate them', async () => {
  const patterns = ['~(?i)^prod$', '~^(?:a|b){2,10}$', '~^team\\-\\d+$', '~^\\[\\]$', 'web-*', 7];
  const { stdout, stderr } = await render(true, patterns);
  assert.equal(stderr, '');
  const { native: own } = policiesIn(parseAllDocuments(stdout).map((document) => document.toJS()));
  const isWatched = (namespace: string) => policyForNamespace(own, namespace) !== undefined;
  const watched = ['prod', 'ab', 'team-1', 'web-a', '7'];
  assert.deepEqual([...watched, 'nonprod', 'a'].filter(isWatched), watched);
});
