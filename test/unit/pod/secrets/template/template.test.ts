import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import type { SecretRequest } from '../../../../../src/pod/secrets/read/request.ts';
import {
  parseTemplate,
  type ReadSecret,
  renderTemplate,
} from '../../../../../src/pod/secrets/template/template.ts';
import { CASES, inData, SECRETS } from '../../../../support/secrets/template-cases.ts';

const answers = new Map<string, object>([
  ['secret/data/app', { data: { data: SECRETS['secret/data/app'], metadata: {} } }],
  ['kv/app', { data: SECRETS['kv/app'] }],
]);

for (const [construct, cases] of Object.entries(CASES)) {
  test(`${construct} is rendered as by Vault Agent`, async () => {
    for (const [source, expected] of cases) {
      const template = { ...parseTemplate(inData(source)), roundsNumbers: true };
      const text = await renderTemplate(template, async ({ path }) => ({ ...answers.get(path) }));
      assert.equal(text.toString(), expected, source);
    }
  });
}

const read: ReadSecret = async ({ path }) => {
  if (path === 'kv/app') return { lease_duration: 60, data: { user: 'ada', port: 5432, a: null } };
  const data = { user: 'ada', port: 5432, list: ['a'], 'api-key': 'k', nothing: null };
  return { data: { data, metadata: { version: 1 } } };
};

const aRead = (path: string, query = ''): SecretRequest => ({ path, query, args: undefined });

async function render(source: string): Promise<string> {
  return (await renderTemplate(parseTemplate(source), read)).toString();
}

/** The error and its remedy, by template. */
const MISTAKES: Readonly<Record<string, string>> = {
  'a\nb {{mustEnv "HOME"}}': 'line 2, column 5: mustEnv needs this variable in the init container',
  '{{if 0}}{{secret "old/a" "version=1"}}{{end}}':
    'line 1, column 11: secret is refused, because arguments would overwrite this KV secret: remove them, and write PATH?version=3 to read an older version',
  '{{range 10001}}{{end}}': 'line 1, column 9: range counts at most 10000 numbers',
  '{{slice "ab" 1 3}}': 'line 1, column 3: slice takes a start and an end within the value',
  '{{file "/etc/passwd"}}':
    'line 1, column 3: there is no function file here: a template cannot read files: write the text into it',
  '{{plugin "ls"}}':
    'line 1, column 3: there is no function plugin here: a template cannot start programs',
  '{{"a" | writeToFile "b" "" "" "0644"}}':
    'line 1, column 9: there is no function writeToFile here: a template writes only its own file: make a template for each file',
  '{{b64enc}}': 'line 1, column 3: there is no function b64enc here: use base64Encode instead',
  '{{sprig_b64dec}}':
    'line 1, column 3: there is no function sprig_b64dec here: use base64Decode instead',
  '{{constructor}}': 'line 1, column 3: there is no function constructor here',
  '{{if 1}}{{end valueOf}}': 'line 1, column 15: valueOf is not expected here',
  '{{ .user': 'line 1, column 1: this action is not closed: write }}',
  '{{ "a }}': 'line 1, column 4: this string has no closing quote',
  '{{/* a }}': 'line 1, column 3: this comment is not closed: write */',
  '{{}}': 'line 1, column 1: this action is empty',
  '{{if}}{{end}}': 'line 1, column 1: a value is missing here',
  'é{{if true}}': 'line 1, column 2: this if has no end',
  '{{end}}': 'line 1, column 1: there is no if, with or range for this end',
  '{{if 1}}{{else}}{{else}}{{end}}': 'line 1, column 17: this else comes after another else',
  '{{break}}': 'line 1, column 1: break is only allowed inside range',
  '{{$x}}': 'line 1, column 3: $x does not exist here: declare it with $x := …',
  '{{if 1}}{{$x := 1}}{{end}}{{$x}}':
    'line 1, column 29: $x does not exist here: declare it with $x := …',
  '{{"a" | "b"}}': 'line 1, column 9: only a function can follow "|"',
  '{{(print 1}}': 'line 1, column 3: this parenthesis is not closed',
  '{{.user .port}}': 'line 1, column 9: only a function can be followed by values',
  '{{"\\q"}}':
    'line 1, column 3: write \\\\ for a backslash in a string, or put the string into `…`',
  '{{12a}}': 'line 1, column 3: 12a is not a number: write a string as "…"',
  '{{if .a == .b}}': 'line 1, column 9: = is not expected here: write eq A B',
  '{{secret kv/app}}': 'line 1, column 12: / is not expected here: write a string as "…"',
  "{{secret 'kv/app'}}": `line 1, column 10: ' is not expected here: write a string as "…"`,
  '{{secret "pki/issue/web" "a.test"}}':
    'line 1, column 3: secret takes "NAME=VALUE" after the path',
  '{{.Data.user}}':
    'line 1, column 3: there is no secret here: put {{with secret "PATH"}} … {{end}} around it',
  '{{with secret "secret/data/app"}}{{.Data.user}}{{end}}':
    'line 1, column 36: there is no field user here: write .Data.data.user',
  '{{with secret "secret/data/app"}}{{.Data.data.api-key}}{{end}}':
    'line 1, column 50: a name with "-" needs index: write (index .Data.data "api-key")',
  '{{with secret "kv/app"}}{{.Data.data.user}}{{end}}':
    'line 1, column 27: there is no field data here',
  '{{with secret "kv/app"}}{{.user}}{{end}}':
    'line 1, column 27: there is no field user here: write .Data.user',
  '{{with secret "kv/app"}}{{.Data.User}}{{end}}':
    'line 1, column 27: there is no field User here: write .user',
  '{{with secret "kv/app"}}{{.Data.a}}{{end}}':
    'line 1, column 27: this is null in the secret: use {{if …}}, or {{or … "default"}}',
  '{{with secret "kv/app"}}{{.Data.x | toJSON}}{{end}}':
    'line 1, column 37: there is no field x here',
  '{{with secret "kv/app"}}{{eq .Data.port 5432}}{{end}}':
    'line 1, column 27: eq cannot compare a string with a number: write "5432", not 5432, because numbers in a secret are strings here',
  '{{printf "%d" "a"}}':
    'line 1, column 3: printf cannot print value 1, a string, like this: write %v or %s or %q or %x',
  '{{printf "%s"}}': 'line 1, column 3: printf has no value 1 to print',
  '{{toUpper 1 2}}': 'line 1, column 3: toUpper takes 1 value, not 2',
  '{{range "a"}}{{end}}': 'line 1, column 9: range takes a map or a list, not a string',
};

test('a mistake is reported with its line and column, and what to write instead', async () => {
  for (const [source, message] of Object.entries(MISTAKES)) {
    await assert.rejects(render(source), { name: 'TemplateError', message }, source);
  }
});

test('the dot at the top level is never a value, as it is for External Secrets', async () => {
  for (const source of [
    '{{ range $k, $v := . }}{{ $k }}={{ $v }}{{ end }}',
    '{{ range $ }}a{{ end }}',
    '{{ with . }}a{{ end }}',
    '{{ with .x }}a{{ end }}',
    '{{ if . }}a{{ end }}',
    '{{ if .x }}a{{ end }}',
    '{{ if not . }}a{{ end }}',
    '{{ if eq . "a" }}a{{ end }}',
    '{{ $ }}',
    '{{ . | toJSON }}',
    '{{ . | sprig_default "a" }}',
    '{{ .x | sprig_default "a" }}',
    '{{ or . "a" }}',
    '{{ $all := . }}{{ range $all }}a{{ end }}',
    '{{ with secret "kv/app" }}{{ range $ }}a{{ end }}{{ end }}',
    '{{ with "" }}{{ else }}{{ range . }}a{{ end }}{{ end }}',
  ]) {
    await assert.rejects(render(source), /: there is no secret here: put/, source);
  }
  assert.equal(await render('{{ $ = secret "kv/app" }}{{ $.Data.user }}'), 'ada');
});

test('an error names the line and the column', () => {
  assert.throws(() => parseTemplate('a\n\n é{{end}}'), {
    name: 'TemplateError',
    message: /^line 3, column 3: /,
  });
});

test('a template can test whether a field exists', async () => {
  const source = '{{with secret "kv/app"}}{{if .Data.x}}a{{else}}{{or .Data.x "b"}}{{end}}{{end}}';
  assert.equal(await render(source), 'b');
});

test('the requests that are known in advance are listed for each template', () => {
  const requests = (source: string) => parseTemplate(source).requests;
  assert.deepEqual(
    requests(`{{with secret "/a/"}}{{with pkiCert "pki/issue/web" "ttl=1h" "common_name= a=b "}}
      {{.Key}}{{(secret "b?version=2").Data.x}}{{end}}{{end}}`),
    [
      { ...aRead('a'), hadTrailingSlash: true },
      { path: 'pki/issue/web', query: '', args: { common_name: 'a=b', ttl: '1h' } },
      aRead('b', 'version=2'),
    ],
  );
  const unknown = `{{if 1}}{{secret "a"}}{{end}}{{range secret "b"}}{{secret "c"}}{{end}}
    {{or 1 (secret "d")}}{{secret (print "e")}}{{with 0}}{{secret "f"}}{{end}}`;
  assert.deepEqual(requests(unknown), [aRead('b')]);
});

test('each request is sent once, and only when it is needed', async () => {
  const asked: SecretRequest[] = [];
  const source = `{{with secret "a"}}{{.Data.next}}{{with secret .Data.next "x=1"}}{{.LeaseID}}{{end}}{{end}}
{{- if false}}{{secret "never"}}{{end}}{{(secret "a").Data.next}}`;
  const text = await renderTemplate(parseTemplate(source), async (request) => {
    asked.push(request);
    return { lease_id: 'lease', data: { next: 'b' } };
  });
  assert.equal(text.toString(), 'bleaseb');
  assert.deepEqual(asked, [aRead('a'), { path: 'b', query: '', args: { x: '1' } }]);
});

test('pkiCert returns each part as PEM with a line break at its end', async () => {
  const source =
    '{{with pkiCert "pki/issue/web" "ttl=1h"}}{{.Key}}{{.Cert}}{{.CA}}{{range .CAChain}}{{.}}{{end}}{{.Data.CA}}{{end}}';
  const data = { certificate: 'C', private_key: 'K\n', issuing_ca: 'I', ca_chain: ['I', 'R\n'] };
  const text = await renderTemplate(parseTemplate(source), async () => ({ data }));
  assert.equal(text.toString(), 'K\nC\nI\nI\nR\nI\n');
});

test('an error from Vault is passed on unchanged', async () => {
  const error = new Error('sealed');
  const rendering = renderTemplate(parseTemplate('{{secret "a"}}'), () => Promise.reject(error));
  await assert.rejects(rendering, error);
});

test('numbers keep the digits that JavaScript would lose', async () => {
  const data = { id: JSON.rawJSON('12345678901234567891'), price: JSON.rawJSON('1.50') };
  const template = parseTemplate('{{with secret "a"}}{{.Data.id}} {{.Data | toJSON}}{{end}}');
  const text = await renderTemplate(template, async () => ({ data }));
  assert.equal(text.toString(), '12345678901234567891 {"id":12345678901234567891,"price":1.50}');
});

/** Templates that would use up all memory or time. */
const EXCESSES: Readonly<Record<string, RegExp>> = {
  ['x'.repeat(1024 * 1024 + 1)]: /a template cannot exceed 1 MiB/,
  ['{{if 1}}'.repeat(51)]: /column 401: more than 50 levels are nested/,
  [`{{${'('.repeat(100_000)}}}`]: /more than 50 levels are nested/,
  [`{{$x := "${'a'.repeat(2000)}"}}{{replaceAll "a" $x $x}}`]: /handles at most 1 MiB/,
  [`{{$x := "${'a\\n'.repeat(2000)}"}}{{indent 1000 $x}}`]: /handles at most 1 MiB/,
  [`{{$x := "${'a'.repeat(2000)}"}}${'{{$x = print $x $x}}'.repeat(60)}`]:
    /print handles at most 1 MiB/,
  [`{{print${' 1'.repeat(100_000)}}}`]: /too many values/,
  [`{{${'a'.repeat(101)}}}`]: /this name is too long/,
  '{{printf "%9999999999s" "a"}}': /cannot print value 1/,
  [`{{range split "" "${'a'.repeat(200)}"}}${'x'.repeat(6000)}{{end}}`]:
    /the file would be larger than 1 MiB/,
  [`{{$x := split "" "${'a'.repeat(2000)}"}}{{range $x}}{{range $x}}{{end}}{{end}}`]:
    /this template takes too many steps/,
  [`{{parseJSON "${'['.repeat(200)}${']'.repeat(200)}"}}`]: /nested more than 100 levels deep/,
  [Array.from({ length: 101 }, (_, i) => `{{secret "${i}" | len}}`).join('')]:
    /secret is used for more than 100 secrets/,
};

test('sizes and depths are limited', async () => {
  for (const [source, message] of Object.entries(EXCESSES)) {
    await assert.rejects(async () => render(source), { name: 'TemplateError', message });
  }
});

test('a secret that is nested too deeply is a TemplateError, which a sidecar survives', async () => {
  const data = { a: JSON.parse(`${'['.repeat(101)}${']'.repeat(101)}`) };
  const rendering = renderTemplate(parseTemplate('{{secret "a"}}'), async () => ({ data }));
  await assert.rejects(rendering, { name: 'TemplateError', message: /more than 100 levels deep/ });
});

test('a YAML parser reads from toYAML what the secret holds', async () => {
  const template = parseTemplate('{{(secret "a").Data | toYAML}}\n');
  const unit = fc.constantFrom(
    ...Array.from('an01 \n\t\r:#-?\'"\\|&*~,[{à😀\x85\u2028'),
    'null',
    '1.5',
  );
  const text = fc.string({ unit, maxLength: 5 });
  const data = fc.object({ key: text, values: [text, fc.integer(), fc.constant(null)] });
  const isKept = fc.asyncProperty(data, async (data) => {
    const yaml = String(await renderTemplate(template, async () => ({ data })));
    assert.deepEqual(parse(yaml, { version: '1.1' }), structuredClone(data));
  });
  await fc.assert(isKept, { numRuns: 300, seed: 1 });
});

test('a template that looks for a field of KV version 2 only in the place of version 1 gets a warning', async () => {
  for (const [path, text, warnings] of [
    ['secret/app', '{{or .Data.user "default"}}', 1],
    ['secret/app', '{{if index .Data "user"}}yes{{end}}', 1],
    ['secret/app', '{{or .Data.user .Data.data.user}}', 0],
    ['secret/app', '{{or .Data.other "default"}}{{.Data.metadata.version}}', 0],
    ['kv/app', '{{or .Data.other .Data.user}}', 0],
  ] as const) {
    const warned: string[] = [];
    const template = parseTemplate(`{{with secret "${path}"}}${text}{{end}}`);
    await renderTemplate(template, read, {}, (request) => warned.push(request.path));
    assert.deepEqual(warned, Array(warnings).fill(path), text);
  }
});
