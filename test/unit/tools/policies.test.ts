import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { policyFrom } from '../../../tools/policies/assemble.ts';

/** Assembles a policy whose validation reads the variable `result` of this piece. */
function assembled(piece: string, { include = 'piece.yaml', header = '' } = {}): string {
  const files: Record<string, string> = {
    'piece.yaml': piece,
    'policy.yaml': `spec:
  ${header}
  variables:
    # include ${include}
  validations:
    - expression: variables.result`,
  };
  return policyFrom('policy.yaml', (file) => files[file]);
}

const variable = (name: string, expression = 'true') =>
  `# About ${name}.\n- name: ${name}\n  expression: |-\n    ${expression}\n`;
const namesIn = (policy: string) =>
  parse(policy).spec.variables.map(({ name }: { name: string }) => name);

const PIECE = [
  variable('needed'),
  variable('helper'),
  variable('spare', 'variables.helper'),
  variable('result', 'variables.needed'),
].join('');

test('a policy holds only the variables that it uses, with their comments', () => {
  const policy = assembled(PIECE);
  assert.deepEqual(namesIn(policy), ['needed', 'result']);
  assert.deepEqual(policy.match(/(?<=About )\w+/g), ['needed', 'result']);
});

test('a variable stays if a line keeps it, or if its piece is included whole', () => {
  for (const options of [{ header: '# keep spare' }, { include: 'piece.yaml whole' }]) {
    assert.deepEqual(namesIn(assembled(PIECE, options)), ['needed', 'helper', 'spare', 'result']);
  }
});

test('for oldObject, only the variables that depend on the object are copied', () => {
  const files: Record<string, string> = {
    'piece.yaml': [
      variable('setting'),
      variable('kind', 'dyn(object).kind'),
      variable('result', 'variables.setting && variables.kind'),
    ].join(''),
    'policy.yaml': `spec:
  variables:
    # include piece.yaml
    # include piece.yaml for oldObject
  validations:
    - expression: variables.result == variables.old_result`,
  };
  const { variables } = parse(policyFrom('policy.yaml', (file) => files[file])).spec;
  assert.deepEqual(variables.slice(3), [
    { name: 'old_kind', expression: 'dyn(oldObject).kind' },
    { name: 'old_result', expression: 'variables.setting && variables.old_kind' },
  ]);
});

test('a list of annotations is filled in', () => {
  const policy = assembled(variable('result', `'env' in \${askForSecrets}`));
  assert.match(policy, /'env' in \['env', 'secrets', 'templates'/);
});

test('a mistake in the sources is reported in one line, with its file and line', () => {
  const result = variable('result');
  for (const [piece, options, message] of [
    [variable('result', 'variables.typo'), {}, 'piece.yaml:4: the variable typo is not defined'],
    [variable('a', 'variables.result') + result, {}, 'piece.yaml:4: the variable result is not'],
    [variable('other'), {}, 'policy.yaml:6: the variable result is not defined'],
    [result, { header: '# keep gone' }, 'policy.yaml:2: the variable gone is not defined'],
    [result + result, {}, 'piece.yaml:6: the variable result is already defined'],
    [variable('result', '(1 +'), {}, 'piece.yaml:2: the variable result is malformed'],
    [variable('result', `\${typo}`), {}, 'piece.yaml:4: .* has no list typo'],
    [result, { include: 'gone.yaml' }, 'policy.yaml:4: there is no file gone.yaml'],
  ] as const) {
    const pattern = new RegExp(`^deploy/policies/${message}[^\\n]*$`);
    assert.throws(() => assembled(piece, options), { message: pattern });
  }
});
