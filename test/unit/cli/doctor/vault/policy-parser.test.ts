import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parsePolicy } from '../../../../../src/cli/common/access/policy-parser.ts';

const accessIn = (policy: string) =>
  parsePolicy(policy).map(({ path, capabilities }) => ({ path, capabilities }));

const READ = '{ capabilities = ["read"] }';
const SPELLINGS: Readonly<Record<string, string>> = {
  'a leading slash': `path "/a" ${READ}`,
  'an escape': `path "\\u0061" ${READ}`,
  'no quotes': `path a ${READ}`,
  'an assignment': `path = { "a" = ${READ} }`,
  'a name for the policy': `name = "path"\npath "a" ${READ}`,
  'rules in comments': `# path "b" ${READ}\n// path "c" ${READ}\n/* path "d"\n${READ} */ path "a" ${READ}`,
  'a rule in a heredoc': `path "a" {\n comment = <<-END\n}\npath "b" ${READ}\n END\n capabilities = ["read",]\n}`,
  'line ends of Windows': `# a\r\npath "a" {\r\n comment = <<END\r\n}\r\nEND\r\n capabilities = ["read"]\r\n}`,
  'a nested block': `path "a" { control_group = { factor "b" { capabilities = ["sudo"] } } capabilities = ["read"] }`,
  'lists of objects in JSON': '{"path": [{"a": [{"capabilities": ["read"]}]}]}',
};

for (const [what, policy] of Object.entries(SPELLINGS)) {
  test(`a policy with ${what} has the same rule`, () => {
    assert.deepEqual(accessIn(policy), [{ path: 'a', capabilities: ['read'] }]);
  });
}

test('the older attribute adds to the capabilities', () => {
  assert.deepEqual(accessIn('path "a" { policy = "read" capabilities = ["update"] }'), [
    { path: 'a', capabilities: ['update', 'read', 'list'] },
  ]);
});

test('the names of parameters are in lower case, and an empty text differs from an empty list', () => {
  const [rule] = parsePolicy(`path "a" {
    required_parameters = ["TTL"]
    allowed_parameters = { "TTL" = ["10m", 600], any = [] }
    denied_parameters { ttl = ["", []] }
  }`);
  assert.deepEqual(rule?.requiredParameters, ['ttl']);
  assert.deepEqual(Object.fromEntries(rule.allowedParameters), { ttl: ['10m', 600], any: [] });
  assert.deepEqual(Object.fromEntries(rule.deniedParameters), { ttl: ['', []] });
});

const SYNTAX = [
  'path',
  ' ',
  '\n',
  '#',
  '//',
  '/*',
  '*/',
  '{',
  '}',
  '[',
  ']',
  '=',
  '"',
  '\\',
  ',',
  ':',
  '<<A\n',
  'A',
];
const syntax = fc.string({ unit: fc.constantFrom(...SYNTAX), maxLength: 30 });

test('rules read the same from HCL and from JSON, whatever their paths contain', async () => {
  const rule = fc.record(
    {
      path: syntax.map((rest) => `a${rest}`),
      capabilities: fc.subarray(['create', 'read', 'update', 'deny']),
    },
    { noNullPrototype: true },
  );
  const { stringify } = JSON;
  await fc.assert(
    fc.property(fc.array(rule), (rules) => {
      const hcl = rules.map(
        ({ path, capabilities }) =>
          `path ${stringify(path)} { capabilities = ${stringify(capabilities)} }`,
      );
      const json = { path: rules.map(({ path, capabilities }) => ({ [path]: { capabilities } })) };
      assert.deepEqual(accessIn(hcl.join('\n')), rules);
      assert.deepEqual(accessIn(stringify(json)), rules);
    }),
  );
});

test('text that is no policy does not make the parser throw', async () => {
  await fc.assert(fc.property(syntax, (text) => void parsePolicy(`path "a" ${text}`)));
});
