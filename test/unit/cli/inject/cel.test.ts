import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Environment } from '@marcbachmann/cel-js';
import { evaluate, toCelValue, withVariables } from '../../../../src/cli/common/admission/cel.ts';

const VALUES = [
  '',
  'a',
  ' a,😀 ',
  0n,
  -1n,
  1n,
  1,
  true,
  false,
  [],
  ['a', 'b'],
  [1n, 2n],
  {},
  { a: 'b' },
  { a: { b: 1n } },
];

/** Each is tried with every pair of values for `x` and `y`. */
const STANDARD = [
  ...['==', '!=', '<', '>', '+', '-', 'in', '&&', '||'].map((operator) => `x ${operator} y`),
  ...['split', 'join', 'contains', 'startsWith', 'endsWith'].map((name) => `x.${name}(y)`),
  ...['!x', '-x', 'size(x)', 'x.size()', 'string(x)', 'int(x)', 'x.trim()', 'type(x) == string'],
  ...['x.a', 'x.a.b', 'x.toString', 'x.length', 'has(x.a)', 'has(x.a.b)', 'has(x.valueOf)'],
  ...['x.?a.b.orValue(y)', 'x.?a.?b.hasValue()', 'x.?b.or(y.?a).orValue(0)', 'x[?0].orValue(y.a)'],
  ...['x[0]', 'x[2]', "x['__proto__']", "x[?'a'].orValue(y)", 'optional.of(x).value()'],
  ...['x ? y : y.a', 'x.a == 1 || y', 'x.a == 1 && y', 'y || x.a == 1', '[x, dyn(y)]', "{'k': x}"],
  ...['all', 'exists', 'exists_one', 'filter'].map((name) => `[x, y].${name}(one, one.a == 'b')`),
  'x.map(one, [one, y])',
  'x.map(one, one != y, x.map(one, one))',
  'cel.bind(x, [x], [x, y])',
];

function outcomeOf(run: () => unknown): unknown {
  try {
    return run();
  } catch {
    return 'an error';
  }
}

test('the standard operations give the results of the interpreter of cel-js', () => {
  const library = new Environment({
    unlistedVariablesAreDyn: true,
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
  });
  for (const expression of STANDARD) {
    const program = library.parse(expression);
    for (const x of VALUES) {
      for (const y of /\by\b/.test(expression) ? VALUES : ['']) {
        const expected = outcomeOf(() => program({ x, y }));
        const result = outcomeOf(() => evaluate(expression, { x, y }));
        assert.deepEqual({ expression, x, y, result }, { expression, x, y, result: expected });
      }
    }
  }
});

test('the functions and macros of Kubernetes work', () => {
  const results = {
    "['a', 'b'].transformList(i, one, [i, one]).flatten()": [0n, 'a', 1n, 'b'],
    "['a', 'b'].transformList(i, one, i > 0, one)": ['b'],
    "{'a': 'b'}.transformMapEntry(key, value, {value: key})": { b: 'a' },
    '[0, 1].all(i, one, i == one) && [1].exists(i, one, i < one)': true,
    "['b', 'a', 'b', 'c'].distinct().sort().slice(0, 2)": ['a', 'b'],
    '[[2, 10].max(), [2, 10].min()]': [10n, 2n],
    "'a1b2c3'.findAll('[0-9]', 2) + 'a1'.findAll('.')": ['1', '2', 'a', '1'],
    "'A'.matches('(?i)^[[:lower:]]$')": true,
    "strings.quote('a\"')": '"a\\""',
    "{'constructor': 1}.constructor": 1n,
  };
  for (const [expression, result] of Object.entries(results))
    assert.deepEqual(evaluate(expression, {}), result, expression);
  assert.throws(() => evaluate("1.matches('a')", {}), /overload for 'int.matches\(string\)'/);
});

test('an unknown function is an error even where it is not reached', () => {
  assert.throws(() => evaluate("true || 'a'.unknown()", {}), /unknown/);
});

test('a variable is evaluated when it is read, with the inputs and settings of its own request', () => {
  const expressions = { a: 'variables.b + object', b: "'default '", broken: '(' };
  const read = (name: string, object: string, settings = {}) =>
    evaluate(`variables.${name}`, withVariables({ object }, expressions, settings, 'Pod a/b'));
  assert.equal(read('a', 'first', { b: 'set ' }), 'set first');
  assert.equal(read('a', 'second'), 'default second');
  assert.throws(() => read('broken', ''), /cannot read Pod a\/b/);
  assert.throws(() => read('toString', ''), /No such key: toString/);
});

test('an object loses its null fields, and its whole numbers become integers', () => {
  const object = { a: null, b: [1, 1.5, { c: null }], d: JSON.rawJSON(String(2n ** 60n)) };
  assert.deepEqual(toCelValue(object), { b: [1n, 1.5, {}], d: 2n ** 60n });
});
