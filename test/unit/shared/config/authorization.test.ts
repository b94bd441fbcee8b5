import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf } from '../../../support/config/load.ts';

function rule(lines: readonly string[]): string {
  return atTheEnd(['authorization:', '  rules:', `    - ${lines.join('\n      ')}`].join('\n'));
}

const RULE = ['approles: [web]', 'namespaces: [shop]'];

test('S9 an empty list of rules stays an empty list', () => {
  assert.deepEqual(settingsOf(atTheEnd('authorization: {rules: []}')).authorization, []);
});

test('S9 a rule keeps its patterns as written and compiled, and omits fields that are not set', () => {
  assert.deepEqual(settingsOf(rule(RULE)).authorization, [
    {
      approles: [{ source: 'web', matches: /^web$/su }],
      namespaces: [{ source: 'shop', matches: /^shop$/su }],
      hostNetwork: false,
    },
  ]);
  const full = [
    'approles: ["web-*", api]',
    'namespaces: ["team-?", "~eu-(a|b)"]',
    'serviceAccounts: ["web-*"]',
    'hostNetwork: true',
  ];
  assert.deepEqual(settingsOf(rule(full)).authorization, [
    {
      approles: [
        { source: 'web-*', matches: /^web-.*$/su },
        { source: 'api', matches: /^api$/su },
      ],
      namespaces: [
        { source: 'team-?', matches: /^team-.$/su },
        { source: '~eu-(a|b)', matches: /^(?:eu-(a|b))$/u },
      ],
      serviceAccounts: [{ source: 'web-*', matches: /^web-.*$/su }],
      hostNetwork: true,
    },
  ]);
});

test('S9 S16 a pattern for AppRoles is compared in lower case, as Vault stores their names', () => {
  const rules = settingsOf(rule(['approles: [My_Role-*]', 'namespaces: [shop]'])).authorization;
  const pattern = rules?.[0]?.approles[0];
  assert.equal(pattern?.source, 'My_Role-*');
  assert.equal(pattern.matches.test('my_role-1'), true);
});

test('S9 one value, or several separated by commas, is a list; a regular expression is kept whole', () => {
  const text = rule(['approles: web', 'namespaces: ~a{1,2}', 'serviceAccounts: "web, api-*"']);
  const [found] = settingsOf(text).authorization ?? [];
  const sources = (patterns: readonly { source: string }[] = []) =>
    patterns.map(({ source }) => source);
  assert.deepEqual(sources(found?.approles), ['web']);
  assert.deepEqual(sources(found?.namespaces), ['~a{1,2}']);
  assert.deepEqual(sources(found?.serviceAccounts), ['web', 'api-*']);
});

const WRITE_RULES = 'write `rules: [{approles: [web], namespaces: [shop]}]`';
const WRITE_ROLES = 'write `approles: [web, "web-*"]`';
const WRITE_NAMESPACES = 'write `namespaces: [shop, "team-*", "~shop-(eu|us)"]`';
const WRITE_ACCOUNTS = 'write `serviceAccounts: ["web-*"]`';
const WRITE_REGEX = 'write `- "~team-(eu|us)"`';
const REGEX = 'is not a supported regular expression';
const ROLE_GLOB =
  'is not a glob over AppRole names (letters, digits, `_`, `.`, `-`, with `*` and `?`)';
const WRITE_KEYS = 'write its keys below it, indented: rules';

for (const [value, problem] of [
  ['', `8:1 authorization: is empty; ${WRITE_KEYS}`],
  ['null', `8:16 authorization: is empty; ${WRITE_KEYS}`],
  ['""', `8:16 authorization: is empty; ${WRITE_KEYS}`],
  ['[]', `8:16 authorization: is empty; ${WRITE_KEYS}`],
  ['[{approles: [a]}]', `8:16 authorization: is a list, but must be a map; ${WRITE_KEYS}`],
  ['{}', `8:1 authorization.rules: is required; ${WRITE_RULES}`],
  ['{rules: }', `8:17 authorization.rules: is empty; ${WRITE_RULES}`],
  [
    '{rules: {approles: [a]}}',
    `8:24 authorization.rules: is a map, but must be a list; ${WRITE_RULES}`,
  ],
]) {
  test(`S9 refuses authorization: ${value}`, () => {
    assert.deepEqual(problemsOf(atTheEnd(`authorization: ${value}`)), [problem]);
  });
}

const NO_ROLES = `10:7 approles: is required; ${WRITE_ROLES}`;
const NO_NAMESPACES = `10:7 namespaces: is required; ${WRITE_NAMESPACES}`;

const withRoles = (value: string) => [`approles: ${value}`, 'namespaces: [shop]'];
const withNamespaces = (value: string) => ['approles: [web]', `namespaces: ${value}`];

/** The keys in the problems are those below `authorization.rules[0]`. */
const BAD_RULES: readonly [lines: readonly string[], ...problems: string[]][] = [
  [['{}'], NO_ROLES, NO_NAMESPACES],
  [['~'], NO_ROLES, NO_NAMESPACES],
  [['namespaces: [a]'], NO_ROLES],
  [['approles: [a]'], NO_NAMESPACES],
  [
    ['approles: []', 'namespaces:', 'serviceAccounts: []'],
    `10:17 approles: is empty; ${WRITE_ROLES}`,
    `11:7 namespaces: is empty; ${WRITE_NAMESPACES}`,
    `12:24 serviceAccounts: is empty; ${WRITE_ACCOUNTS}`,
  ],
  [[...RULE, 'serviceAccounts:'], `12:7 serviceAccounts: is empty; ${WRITE_ACCOUNTS}`],
  [[...RULE, 'hostNetwork:'], '12:7 hostNetwork: is empty; write `hostNetwork: true`'],
  [
    [...RULE, 'hostNetwork: maybe'],
    '12:20 hostNetwork: "maybe" is neither true nor false; write `hostNetwork: true`',
  ],
  [
    [...RULE, 'serviceAcounts: [a]'],
    '12:7 serviceAcounts: is not a known key; did you mean `serviceAccounts`?',
  ],
  [withRoles('web/x'), `10:17 approles: "web/x" ${ROLE_GLOB}; ${WRITE_ROLES}`],
  [withRoles('[~]'), '10:18 approles[0]: is empty; write `- "web-*"`'],
  [withRoles('["~web"]'), `10:18 approles[0]: "~web" ${ROLE_GLOB}; write \`- "web-*"\``],
  [withRoles('["web-[ab]"]'), `10:18 approles[0]: "web-[ab]" ${ROLE_GLOB}; write \`- "web-*"\``],
  [
    withNamespaces('[Shop]'),
    '11:20 namespaces[0]: "Shop" is not a glob over namespaces (lower-case letters, digits, `-`, with `*` and `?`); write `- "team-*"`',
  ],
  [
    withNamespaces('["~"]'),
    '11:20 namespaces[0]: has no regular expression after the ~; write `- "*"`',
  ],
  // It would break out of its anchors.
  [
    withNamespaces('["~a)|(b"]'),
    `11:20 namespaces[0]: "~a)|(b" ${REGEX}: unmatched ')'; ${WRITE_REGEX}`,
  ],
  [
    withNamespaces('["~(?i)a"]'),
    `11:20 namespaces[0]: "~(?i)a" ${REGEX}: names are compared case-sensitively here: remove (?i); ${WRITE_REGEX}`,
  ],
  [
    withNamespaces('["~[[:alpha:]]"]'),
    `11:20 namespaces[0]: "~[[:alpha:]]" ${REGEX}: POSIX classes such as [[:alpha:]] are not supported: write [a-z]; ${WRITE_REGEX}`,
  ],
  [
    [...RULE, 'serviceAccounts: [Web]'],
    '12:25 serviceAccounts[0]: "Web" is not a glob over service accounts (lower-case letters, digits, `-`, `.`, with `*` and `?`); write `- "web-*"`',
  ],
  [[...RULE, 'serviceAccounts: $EMPTY'], `12:24 serviceAccounts: is empty; ${WRITE_ACCOUNTS}`],
];

for (const [lines, ...problems] of BAD_RULES) {
  test(`S9 refuses the rule ${lines.join(', ')}`, () => {
    const expected = problems.map((problem) => problem.replace(' ', ' authorization.rules[0].'));
    assert.deepEqual(problemsOf(rule(lines), { VAULT_TOKEN: 't', EMPTY: '' }), expected);
  });
}
