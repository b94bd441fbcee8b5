/** Lines of vault-env, vault-secrets and vault-as-secret, and a generator of further ones. */
import * as fc from 'fast-check';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { podAskingFor, withApp, workload } from './pods.ts';
import { mounting } from './references.ts';

export const KEYS = ['env', 'secrets', 'as-secret'] as const;
export type Key = (typeof KEYS)[number];

/** The app mounts the Secret db, so that the pod reads vault-as-secret. */
export function webWithLines(key: Key, lines: string, more: object = {}): KubeObject {
  const spec = key === 'as-secret' ? mounting({ secret: { secretName: 'db' } }) : withApp({});
  const annotations = { [key]: lines, 'on-expiry': 'ignore', ...more };
  return workload('Deployment', podAskingFor(annotations, spec));
}

const TEMPLATE = '{{ with secret "./db" }}{{ .Data.data.a }}{{ end }}';

/** Each works as its author means it, however much it resembles an error. */
export const WORKING: Readonly<Record<Key, readonly string[]>> = {
  env: [
    'A = ./db#a',
    'A=kv/db?version=2#/a/0',
    'A [optional base64] = /secret/apps/$(POD_NAMESPACE)/db/#a',
    'A, B [optional] = ./db',
    'A = "./db#a"',
    'A = ./a..b/.c#d;e',
    'A = ./schlüssel#größe',
    'A = pki/issue/web#certificate common_name=web ou="a = b # c"',
    `A = ssh/sign/web#signed_key public_key="ssh-rsa ${'a b '.repeat(150)}"`,
    'A = secret/pki/issue/web#certificate common_name=web #ttl=1h',
    `A = ${TEMPLATE}`,
    `A = color: #fff; password = ${TEMPLATE} dir = ./data`,
    `A = ../bin/app --password=${TEMPLATE}`,
    'A = {{ env "VAULT_ADDR" }}',
    'A = {{`{{ $labels.instance }} has no secret "db"`}}',
    'A = {{`{{ if eq $labels.secret "db" }}`}}',
    'A = {{ "{{" }} .Value }}',
    `A = {{ print \`${TEMPLATE}\` }}`,
  ],
  secrets: [
    'a = ./db',
    `a = ${'x'.repeat(400)}/db`,
    'a/ [0440 only=a,b] = ./db',
    '.a/b.p12 [base64 400] = ./db#a',
    '"a = ./db#a"',
    "'a' = './db'",
    'vault-token.txt = auth/token/lookup-self#id',
    `a [0400] = ${TEMPLATE}`,
    `a = db/password = ${TEMPLATE}`,
  ],
  'as-secret': [
    'db/ = ./db',
    '"db/" = ./db',
    'db/$(POD_NAME) [optional] = ./db#a',
    `db/a = ${TEMPLATE}`,
  ],
};

const FOLDED = 'give each its own line';
const OPTIONS = 'the options are optional, base64, only=A,B and a mode';
const ONE_LINE = 'write the whole template on one line';
const ESCAPED = 'still escaped for Helm';

/** Lines that the API server denies, a part of its advice, and the lines after following that. */
export const DENIED_LINES: readonly (readonly [Key, string, string, string])[] = [
  ['env', 'A = ./db#a # the main database', 'give a comment its own line', '# main\nA = ./db#a'],
  ['env', 'A = "./$(POD_NAME)#a" # für alle', 'its own line', '# für alle\nA = "./$(POD_NAME)#a"'],
  ['secrets', 'a = ./db #a', 'write #FIELD without a space', 'a = ./db#a'],
  ['env', 'A [optinal] = ./db#a', OPTIONS, 'A [optional] = ./db#a'],
  ['secrets', 'a [0400, optional] = ./db', OPTIONS, 'a [0400 optional] = ./db'],
  ['secrets', 'a [0755] = ./db', 'such as 0400, 0440 or 0444', 'a [0444] = ./db'],
  ['as-secret', 'db/ [0400] = ./db', 'remove the mode', 'db/ = ./db'],
  ['env', `A [optional] = ${TEMPLATE}`, 'a template accepts only a mode', `A = ${TEMPLATE}`],
  ['env', 'A [only=A,B] = ./db#a', 'remove only=', 'A, B = ./db'],
  ['env', 'A = ../db#a', "a path can't have ..", 'A = secret/apps/db#a'],
  ['as-secret', 'db/ = ./a/../db', 'write the full path', 'db/ = secret/apps/shop/db'],
  ['env', `A = ${TEMPLATE.replace('./', '../')}`, 'write the full path', `A = ${TEMPLATE}`],
  ['env', 'A = secret//db#a', 'remove the empty part', 'A = secret/db#a'],
  ['env', 'A = vault:secret/db#a', 'write only the path', 'A = secret/db#a'],
  ['secrets', 'a = https://vault.test/v1/secret/db', 'write only the path', 'a = secret/db'],
  ['secrets', 'a = /v1/secret/db', 'write only the path', 'a = secret/db'],
  ['env', 'A = "./db#a', 'remove the quote', 'A = ./db#a'],
  ['env', `A = ${TEMPLATE.replaceAll('"', "'")}`, 'in double quotes', `A = ${TEMPLATE}`],
  ['secrets', 'a = ./db#', 'write FILE = PATH', 'a = ./db'],
  [
    'env',
    'A = ./db#Client Secret',
    'use a template with index',
    'A = {{ with secret "./db" }}{{ index .Data.data "Client Secret" }}{{ end }}',
  ],
  ['env', 'A = ./db#a version=3', 'write PATH?version=3#FIELD', 'A = ./db?version=3#a'],
  ['secrets', 'a/ = ./db#a', 'remove #FIELD', 'a/ = ./db'],
  ['secrets', 'a [only=a] = ./db#a', 'remove #FIELD', 'a [only=a] = ./db'],
  ['secrets', 'a [base64] = ./db', 'add #FIELD', 'a [base64] = ./db#a'],
  ['secrets', '/etc/a = ./db', 'name the file relative to', 'a = ./db'],
  ['secrets', '../a = ./db', 'name the file relative to', 'a = ./db'],
  ['secrets', 'vault-token = ./db#a', 'reserves that name', 'token = ./db#a'],
  ['env', 'A = ./db#a;B=./db#b', FOLDED, 'A = ./db#a\nB=./db#b'],
  ['env', 'A = ./db#a B = ./db#b', FOLDED, 'A = ./db#a\nB = ./db#b'],
  ['env', 'A=./db#a B=./db#b', FOLDED, 'A=./db#a\nB=./db#b'],
  ['env', `A = ${TEMPLATE} B = ./db#b`, FOLDED, `A = ${TEMPLATE}\nB = ./db#b`],
  ['env', `A = ./db#a B = ${TEMPLATE}`, FOLDED, `A = ./db#a\nB = ${TEMPLATE}`],
  ['env', 'A = ./db#a\nB, A = ./api', 'defines A more than once', 'A = ./db#a\nB, C = ./api'],
  ['secrets', 'a = ./db\na [0400] = ./api', 'defines a more than once', 'a = ./db\nb = ./api'],
  ['env', `A, B = ${TEMPLATE}`, 'write A, B = PATH', 'A, B = ./db'],
  ['as-secret', `db/ = ${TEMPLATE}`, 'a file or key after the slash', `db/a = ${TEMPLATE}`],
  ['env', `A = ${TEMPLATE.replace('{{ end }}', '')}`, ONE_LINE, `A = ${TEMPLATE}`],
  ['secrets', `a = |\n  ${TEMPLATE}`, ONE_LINE, `a = ${TEMPLATE}`],
  ['env', 'A = secret/apps/{{ .Release.Namespace }}/db#a', 'write its value', 'A = ./db#a'],
  ['env', 'A = {{ .Data.data.a }}', 'requires {{ with secret', `A = ${TEMPLATE}`],
  ['env', `A = {{\`${TEMPLATE}\`}}`, ESCAPED, `A = ${TEMPLATE}`],
  ['env', `A = {{ printf \`${TEMPLATE}\` }}`, ESCAPED, `A = ${TEMPLATE}`],
  [
    'env',
    'A = {{ with secret "./db" }}{{`{{ .Data.data.a }}`}}{{ end }}',
    ESCAPED,
    `A = ${TEMPLATE}`,
  ],
  ['secrets', `a = {{ ${JSON.stringify(TEMPLATE)} }}`, ESCAPED, `a = ${TEMPLATE}`],
  [
    'secrets',
    'a = {{ "{{" }} secret "./db" }}',
    'make print the only word before its opening quote',
    'a = {{ print "{{" }} secret "./db" }}',
  ],
];

const FRAGMENTS = [
  ...[
    ' ',
    '\t',
    '\r',
    '\n',
    '\u00a0',
    '\u200b',
    'é',
    '😀',
    '"',
    "'",
    '“',
    '`',
    '=',
    ' = ',
    '#',
    ' # a',
  ],
  ...[
    '/',
    '.',
    '..',
    '../',
    './',
    ',',
    ', B',
    '*',
    ':',
    ';',
    '?',
    '[',
    ']',
    '{{',
    '}}',
    '$(POD_NAME)',
  ],
  ...[
    '[optional]',
    ' [0400] ',
    'only=a',
    '0',
    '7',
    'a',
    'v1/',
    'b/c',
    '#d',
    ' e=f',
    ' g="h = i/j #k"',
  ],
  ...['?version=1', '{{ "x" }}', 'x'.repeat(400)],
];

/** A working or denied line, with up to three places at which something is inserted, removed or replaced. */
export function mutatedLines(key: Key): fc.Arbitrary<string> {
  const denied = DENIED_LINES.filter(([one]) => one === key).map(([, lines]) => lines);
  const sample = fc.oneof(fc.constantFrom(...WORKING[key]), fc.constantFrom(...denied));
  const edit = fc.record({
    position: fc.nat(),
    removed: fc.constantFrom(0, 0, 1, 3),
    inserted: fc.constantFrom('', '', '', ...FRAGMENTS),
  });
  return fc.tuple(sample, fc.array(edit, { minLength: 1, maxLength: 3 })).map(([first, edits]) =>
    edits.reduce((text, { position, removed, inserted }) => {
      const characters = Array.from(text);
      return characters.toSpliced(position % (characters.length + 1), removed, inserted).join('');
    }, first),
  );
}
