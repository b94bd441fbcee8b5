/** The commands take linear time for a manifest, or refuse it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodes } from '../../../src/cli/common/lint/unrendered/nodes.ts';
import {
  isBeyondRepair,
  seemsToRequest,
} from '../../../src/cli/common/lint/unrendered/templates.ts';
import { checkWorkloads } from '../../../src/cli/common/lint/workloads.ts';
import { parseForEditing, parseManifest } from '../../../src/cli/common/manifests/manifests.ts';
import { planApp } from '../../../src/cli/common/readers/plan-app.ts';
import { findUses } from '../../../src/cli/common/references/uses.ts';
import { translate } from '../../../src/cli/convert/template.ts';
import { chooseApp } from '../../../src/cli/run/choose.ts';
import { Expander } from '../../../src/cli/run/expander.ts';
import { variablesOf } from '../../../src/cli/run/variables.ts';
import type { Fields } from '../../../src/shared/base/json.ts';
import { webWith } from '../../support/check.ts';
import { assertLinear, type Stretched, stretch, times } from '../../support/growth.ts';

const LENGTH = 60_000;
const TOO_MANY_ALIASES = /has too many aliases: they expand to more than 64 MiB/;
const many = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));

test("the aliases of a file expand to at most 64 MiB, in all of the file's documents together", () => {
  const long = 'x'.repeat(2 ** 20);
  const aliases = (anchored: string, alias: string, count: number) =>
    `---\na: &a ${anchored}\nb: [${`${alias}, `.repeat(count)}]\n`;
  assert.equal(parseManifest(aliases(long, '*a', 60), 'f').objects.length, 1);
  for (const text of [
    aliases(long, '*a', 70),
    aliases(long, '{*a : 1}', 70),
    aliases(`{? ${long} : 1}`, '*a', 70),
    aliases(long, '*a', 35).repeat(2),
  ])
    assert.throws(() => parseManifest(text, 'f'), TOO_MANY_ALIASES);
});

test('fields that are merged again and again count each time', () => {
  const first = `a0: &a0 {${times(1_000, (index) => `k${index}: 1, `)}}\n`;
  const merges = times(100, (index) => `a${index + 1}: &a${index + 1} {<<: *a${index}}\n`);
  assert.throws(() => parseManifest(first + merges, 'f'), TOO_MANY_ALIASES);
});

test('a mapping as a key keeps its text, however deeply such keys are nested', () => {
  const key = `${'{'.repeat(20)}"a"${'}'.repeat(20)}`;
  assert.ok(Object.hasOwn(parseManifest(`{${key}}`, 'f').objects[0] ?? {}, key));
});

test('many errors in one line of YAML', () =>
  assertLinear('it', 3_000, (count) =>
    parseNodes(`[${`"a""${'b'.repeat(300)}",`.repeat(count)}]`, 'f'),
  ));

test('check: a text with many names of virtual Secrets', () =>
  assertLinear('it', 5_000, (count) => {
    const data = { a: times(count, (index) => `a: from-vault.a${index}\n`) };
    return findUses([{ kind: 'ConfigMap', data }], { namespace: 'shop' });
  }));

const ANNOTATIONS: readonly (readonly [string, Stretched])[] = [
  ['env', ['A = a', '/', 'b c']],
  ['secrets', ['a', ' ', 'b']],
  ['secrets', ['a = {{ ', ' .Chart.', '{']],
  ['secrets', ['a = {{1}}', ' #', '{']],
  ['evn', ['', '=', '']],
];

for (const [name, value] of ANNOTATIONS)
  test(`check: vault-${name} with ${JSON.stringify(value)}`, () =>
    assertLinear('it', 2 * LENGTH, (length) =>
      checkWorkloads([webWith({ [name]: stretch(value, length) })], { namespace: 'shop' }),
    ));

const UNRENDERED: readonly Stretched[] = [
  ['{ "', '\\"', ''],
  ['a: "', '{%', ''],
  ['a: "\nb:', ' ', 'c\u2028d'],
  ['a: "', 'a\u2028', ''],
];

for (const value of UNRENDERED)
  test(`check: a file with ${JSON.stringify(value)}`, () =>
    assertLinear('it', 2 * LENGTH, (length) => {
      const text = stretch(value, length);
      return [parseNodes(text, 'f'), isBeyondRepair(text), seemsToRequest(text)];
    }));

test('inject: a new item in a long list', () =>
  assertLinear('it', 3_000, (count) => {
    const manifest = parseForEditing(`a:\n${times(count, (index) => `- id: a${index}\n`)}`, 'f');
    const list = manifest.objects[0]?.['a'];
    assert.ok(Array.isArray(list));
    list.unshift(...many(count, (index) => ({ id: `b${index}` })));
    return manifest.print();
  }));

test('convert: a template with many variables and calls', () =>
  assertLinear('it', 8_000, (count) => {
    const source = times(count, (index) => `{{$a${index} := .}}{{coalesce .a .b}}`);
    return translate('k', source, {
      isText: true,
      fields: (names) => names,
      expression: () => '1',
    });
  }));

test('run: references insert at most 16 MiB', () => {
  const variables = new Map([['A', 'a']]);
  const expander = new Expander(variables);
  const double = () => variables.set('A', expander.expand('$(A)$(A)'));
  many(23, double);
  assert.throws(double, { name: 'InputError', message: /^\$\(A\) .* more than 16 MiB/ });
});

test('run: a reference that is not closed stays, and takes linear time', async () => {
  const expander = new Expander(new Map([['A', 'a']]));
  assert.equal(expander.expand('$(A)$$(A)$(B)$(A$$'), 'a$(A)$(B)$(A$');
  await assertLinear('it', LENGTH, (count) => expander.expand('$('.repeat(count)));
});

function variablesFrom(container: Fields, data: Fields): unknown[] {
  const configMap = { kind: 'ConfigMap', metadata: { name: 'c' }, data };
  const objects = [webWith({ secrets: 'a = ./a' }, container), configMap];
  return variablesOf(chooseApp(objects, { namespace: 'shop' }), []);
}

test('run: many keys of one ConfigMap', () =>
  assertLinear('it', 1_500, (count) => {
    const keys = many(count, (index) => `K${index}`);
    const env = keys.map((key) => ({
      name: key,
      valueFrom: { configMapKeyRef: { name: 'c', key } },
    }));
    return variablesFrom({ env }, Object.fromEntries(keys.map((key) => [key, 'a'])));
  }));

test('run: variables copy at most 16 MiB', () => {
  const envFrom = many(20, (index) => ({ prefix: `P${index}`, configMapRef: { name: 'c' } }));
  assert.throws(() => variablesFrom({ envFrom }, { A: 'a'.repeat(1e6) }), /copy more than 16 MiB/);
});

test("uses: a pod's variables that double each other don't end the search", () => {
  const env = [
    { name: 'A', value: 'a' },
    ...many(32, () => ({ name: 'A', value: '$(A)$(A)' })),
    { name: 'VAULT_ROLE', value: 'web' },
    { name: 'VAULT_SECRETS', value: 'a = kv/a' },
  ];
  const pod = { spec: { initContainers: [{ name: 'kubernetes-vault', env }], containers: [] } };
  const owner = { namespace: 'shop', kind: 'Pod', name: 'web' };
  const app = {
    owner,
    pod,
    isTemplate: false,
    rollouts: 'allowed',
    configMaps: new Map(),
  } as const;
  assert.deepEqual(
    planApp(app, [], { layout: 'secret/apps' }).files.map(({ path }) => path),
    ['a'],
  );
});
