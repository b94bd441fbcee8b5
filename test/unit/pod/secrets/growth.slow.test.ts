/** Lines, annotations and the values of secrets take linear time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAnnotation } from '../../../../src/pod/secrets/plan/annotations.ts';
import { parseLine } from '../../../../src/pod/secrets/plan/grammar.ts';
import { planSecrets } from '../../../../src/pod/secrets/plan/plan.ts';
import { volumesOf } from '../../../../src/pod/secrets/plan/volumes.ts';
import { renderSecret, UnusableSecretError } from '../../../../src/pod/secrets/write/render.ts';
import { assertLinear, type Stretched, stretch, times } from '../../../support/growth.ts';
import { pick, seededRandom } from '../../../support/seeded-random.ts';

const LENGTH = 60_000;

function parseAsEachAnnotation(text: string): void {
  for (const name of ['vault-env', 'vault-secrets'] as const) parseAnnotation(name, text, {});
}

const LINES: readonly Stretched[] = [
  ['a', ' ', 'b'],
  ['a =', ' ', 'b\rc'],
  ['a = a', '/', 'b#c'],
  ['', '/', '#'],
  ['a = {{1}}', ' a [', ''],
  ['a = {{1}}', ' A [', ''],
];

for (const line of LINES)
  test(`the line ${JSON.stringify(line)}`, () =>
    assertLinear('it', 2 * LENGTH, (length) => parseAsEachAnnotation(stretch(line, length))));

test('a line in which any short part is repeated', async () => {
  const random = seededRandom(Number(process.env['SEED'] ?? 1));
  const lines = [
    'A, B [optional 0400 only=a,b] = ./a/b?version=1',
    'A = pki/issue/web#/a/0 name="a b" ttl=$(POD_NAME)',
    'A = {{- with secret "a/b" | or `c` }}{{/* d */}} {{ $x := .Data.a }}{{ end -}} # e\r\n',
  ];
  for (let round = 0; round < 300; round += 1) {
    const line = pick(lines, random());
    const start = Math.floor(random() * line.length);
    const end = start + pick([1, 1, 2, 3, 5], random());
    const after = pick([line.slice(end), '', '\0'], random());
    const stretched = [line.slice(0, start), line.slice(start, end), after] as const;
    await assertLinear(JSON.stringify(stretched), LENGTH, (length) =>
      parseAsEachAnnotation(stretch(stretched, length)),
    );
  }
});

function renderLine(line: string, data: Record<string, string>): void {
  const { path, source } = parseLine(line, '{{');
  assert.ok(source.kind === 'secret');
  try {
    renderSecret(path, undefined, source, data);
  } catch (error) {
    if (!(error instanceof UnusableSecretError)) throw error;
  }
}

test('a value in base64 with many =', () =>
  assertLinear('it', LENGTH, (length) =>
    renderLine('a [base64] = a/b#c', { c: stretch(['', '=', 'a'], length) }),
  ));

test("a field's name in a .env file", () =>
  assertLinear('it', 3 * LENGTH, (length) =>
    renderLine('.env = a/b', { [stretch(['', 'JAVA_', ''], length)]: '' }),
  ));

function planTemplates(templates: Iterable<readonly [string, string]>): void {
  const settings = {
    mode: 'token',
    keepRenewing: true,
    statePath: undefined,
    credentialsPath: '',
    tokenFile: undefined,
  } as const;
  const files = new Map(Array.from(templates, ([name, text]) => [`/t/${name}`, text]));
  assert.deepEqual(planSecrets({ TEMPLATES_PATH: '/t' }, settings, volumesOf(files)).problems, []);
}

test('many templates', () =>
  assertLinear('it', 4_000, (count) =>
    planTemplates(Array.from({ length: count }, (_, index) => [`t${index}`, 'a'])),
  ));

test('many uses of a certificate with long arguments', () =>
  assertLinear('it', 5_000, (count) => {
    const call = `pkiCert "pki/issue/a" "a=${'a'.repeat(40 * count)}"`;
    planTemplates([['t', `{{with ${call}}}${times(count, () => '{{.Cert}}')}{{end}}`]]);
  }));

test('references in an annotation insert at most 16 MiB', () => {
  const withReferences = (count: number) =>
    parseAnnotation('vault-secrets', `a = {{1}}${'$(A)'.repeat(count)}`, {
      A: 'a'.repeat(2 ** 17),
    });
  assert.deepEqual(withReferences(128).problems, []);
  assert.match(withReferences(129).problems[0]?.problem ?? '', /insert more than 16 MiB/);
});
