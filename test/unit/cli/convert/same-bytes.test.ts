/** The real writer makes each Secret from the converted entry. What is expected follows from the operators' sources. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { fewerIfBrief } from '../../../support/brief.ts';
import { converted, externalSecret, ofVso, staticSecret, store } from '../../../support/convert.ts';
import { WriterWorld } from '../../../support/writer/writer-world.ts';

const DB = { user: 'shop', password: 'a<b "c"', port: 5_432, tls: false, 'ca.crt': 'one\n\ntwo' };
const DB_AS_TEXT = { ...DB, port: '5432', tls: 'false' };
const MAIL = { user: 'mail', token: '', encoded: btoa('bytes'), nested: { host: 'smtp' } };
const SETTINGS = { json: '{"id":12345678,"rate":1.10}' };
const TYPED = { none: null, zero: 0, off: false, map: { b: [1, null], a: '<' }, list: ['a', 1] };

async function secretOf(...objects: object[]) {
  const { code, printed, specsIn } = await converted(objects);
  assert.equal(code, 0, printed);
  const { takeOver, from = [], ...entry } = specsIn('shop').app;
  using world = new WriterWorld();
  for (const [path, data] of Object.entries({
    db: DB,
    mail: MAIL,
    typed: TYPED,
    settings: SETTINGS,
  }))
    world.vault.kv.set(path, data as never);
  const pod = await world.start({ app: { ...entry, from: [from].flat() } });
  assert.equal(takeOver, 'if-equal');
  return world.valuesOf('app') ?? assert.fail(pod.log);
}

const extract = (key: string, more = {}) => ({ extract: { key, ...more } });
const field = (secretKey: string, key: string, property?: string, more = {}) => ({
  secretKey,
  remoteRef: { key, property, ...more },
});
const prefixed = (key: string, target: string) => ({
  ...extract(key),
  rewrite: [{ regexp: { source: '(.*)', target } }],
});
const templated = (data: object, more = {}) => ({ target: { template: { data, ...more } } });

for (const [what, spec, expected] of [
  ['extracts all fields', { dataFrom: [extract('db')] }, DB_AS_TEXT],
  [
    'lets data override dataFrom',
    { dataFrom: [extract('db')], data: [field('user', 'mail', 'user')] },
    { ...DB_AS_TEXT, user: 'mail' },
  ],
  [
    'extracts a property',
    { dataFrom: [extract('mail', { property: 'nested' })] },
    { host: 'smtp' },
  ],
  [
    'takes a dotted field, base64, and a whole secret',
    {
      data: [
        field('ca', 'db', 'ca.crt'),
        field('raw', 'mail', 'encoded', { decodingStrategy: 'Base64' }),
        field('all', 'mail'),
      ],
    },
    {
      ca: DB['ca.crt'],
      raw: 'bytes',
      all: '{"encoded":"Ynl0ZXM=","nested":{"host":"smtp"},"token":"","user":"mail"}',
    },
  ],
  [
    'adds a prefix',
    { dataFrom: [{ ...prefixed('mail', 'mail_$1'), ...extract('mail', { property: 'nested' }) }] },
    { mail_host: 'smtp' },
  ],
  [
    'replaces the fetched keys with those of a template',
    { dataFrom: [extract('db')], ...templated({ a: '{{ .user | toString }}', b: 'yes', c: '' }) },
    { a: 'shop', b: 'yes', c: '' },
  ],
  [
    'rounds the numbers of fromJson',
    { dataFrom: [extract('settings')], ...templated({ a: '{{ (fromJson .json).id }}' }) },
    { a: '1.2345678e+07' },
  ],
  [
    'rounds the numbers in an extracted property',
    {
      dataFrom: [{ ...prefixed('settings', 'a_$1'), ...extract('settings', { property: 'json' }) }],
    },
    { a_id: '12345678', a_rate: '1.1' },
  ],
  [
    'merges them',
    {
      data: [field('a', 'db', 'user'), field('b', 'db', 'port')],
      ...templated({ b: '{{ .a }}:{{ .b }}' }, { mergePolicy: 'Merge' }),
    },
    { a: 'shop', b: 'shop:5432' },
  ],
  [
    'keeps them if the template has only a type',
    { data: [field('a', 'db', 'user')], target: { template: { type: 'example.com/a' } } },
    { a: 'shop' },
  ],
  [
    'finds a key in the last of several secrets that has it',
    {
      dataFrom: [extract('db'), extract('mail'), prefixed('db', 'db_$1')],
      ...templated({ a: '{{ .user }}', b: '{{ .port }}', c: '{{ .db_user }}' }),
    },
    { a: 'mail', b: '5432', c: 'shop' },
  ],
  [
    'ranges over all keys',
    {
      data: [
        field('b', 'db', 'tls'),
        field('a', 'mail', 'encoded', { decodingStrategy: 'Base64' }),
      ],
      ...templated({
        env: '{{- range $k, $v := . }}\n{{ upper $k }}={{ $v }}{{ $.a }}\n{{- end }}',
      }),
    },
    { env: '\nA=bytesbytes\nB=falsebytes' },
  ],
] as const) {
  test(`an ExternalSecret ${what}`, async () => {
    assert.deepEqual(await secretOf(store(), externalSecret(spec)), expected);
  });
}

test("an ExternalSecret's templates give what they give with Sprig, where every value is text", async () => {
  const cases = {
    'Basic {{ printf "%s:%s" .user .port | b64enc }}': `Basic ${btoa('shop:5432')}`,
    '{{ if .tls }}text{{ else }}false{{ end }} {{ .port | toJson }}': 'text "5432"',
    '{{ .password | quote }} {{ .user | squote }}': '"a<b \\"c\\"" \'shop\'',
    '{{ dict "z" (list .user 1) "a" .password | toJson }}':
      '{"a":"a\\u003cb \\"c\\"","z":["shop",1]}',
    '{{ toRawJson .password }}': '"a<b \\"c\\""',
    'ca:{{ index . "ca.crt" | nindent 2 }}': 'ca:\n  one\n  \n  two',
    '{{ indent 1 (index . "ca.crt") | replace "one" "1" }}': ' 1\n \n two',
    '{{ " a " | trim }}{{ "-a-" | trimAll "-" }}{{ "" | default "é\\t" }}': 'aaé\t',
    '{ {{- .user | quote }}:1}': '{"shop":1}',
    '{ {{- /* apart */ -}} { {{- .user }}': '{{shop',
    '{{ with .user }}{{ . }}{{ else }}{{ .port }}{{ end }}': 'shop',
    '{{ $a := .user }}{{ if eq $a "x" }}1{{ else if contains "ho" $a }}{{ $a = 2 }}{{ end }}{{ $a }}':
      '2',
    '{{ `{{ text }}` }}': '{{ text }}',
    '{{ .password | splitList " " | first }} {{ splitList "," " a,, " | toJson }}':
      'a<b [" a",""," "]',
    '{{ splitList "," "" | toJson }} {{ splitList "" "aé" | toJson }} {{ first list | toJson }}':
      '[""] ["a","é"] null',
  };
  await assertResults(cases, (data) =>
    externalSecret({ dataFrom: [extract('db')], ...templated(data) }),
  );
});

/** Gives each template a key, and compares the Secret with the results. */
async function assertResults(
  cases: Readonly<Record<string, string>>,
  objectWith: (templates: Record<string, string>) => object,
): Promise<void> {
  const keyed = (texts: string[]) => Object.fromEntries(texts.map((text, n) => [`k${n}`, text]));
  const secret = await secretOf(store(), objectWith(keyed(Object.keys(cases))));
  const bytes = Object.values(cases).map((text) => Buffer.from(text).toString('latin1'));
  assert.deepEqual(secret, keyed(bytes));
}

test('in an ExternalSecret, index gives an empty string for an absent key', async () => {
  await assertResults(
    {
      '{{ index . "absent" }}': '',
      '{{ index . "absent" | quote }}{{ "absent" | index . | len }}': '""0',
      '{{ if eq (index . "absent") "" }}none{{ end }}': 'none',
      '{{ range list "user" "absent" }}<{{ index $ . }}>{{ end }}': '<shop><>',
      '{{ $all := . }}{{ with .user }}{{ index $all "absent" | toJson }}{{ end }}': '""',
      '{{ index . "user" 0 }}{{ range $v := . }}{{ index $v 0 }}{{ break }}{{ end }}': '115111',
      '{{ $a := . }}{{ $a = list .user }}{{ index $a 0 }}': 'shop',
      '{{ $a := list 1 }}{{ if .user }}{{ $a := . }}{{ end }}{{ index $a 0 }}': '1',
      '{{ coalesce (index . "absent") .user }} {{ empty (index . "absent") }}': 'shop true',
      '{{ coalesce "" "" | toJson }} {{ atoi .port | toJson }}': 'null 5432',
    },
    (data) => externalSecret({ dataFrom: [extract('db')], ...templated(data) }),
  );
  await assertResults({ '{{ .a }}{{ index . "absent" }}': 'shop' }, (data) =>
    externalSecret({ data: [field('a', 'db', 'user')], ...templated(data) }),
  );
});

test("a VaultStaticSecret's templates treat absent fields and JSON's types as Go does", async () => {
  await assertResults(
    {
      '{{ get .Secrets "absent" }}': '',
      '{{ get .Secrets "absent" | toJson }}{{ get .Secrets.absent "a" | quote }}': '""""',
      '{{ eq (get .Secrets "absent") "" }} {{ get .Secrets "none" | toJson }}': 'true null',
      '{{ get .Secrets "map" }}': 'map[a:< b:[1 <nil>]]',
      '{{ .Secrets.list }}': '[a 1]',
      '{{ get .Secrets "none" }} {{ .Secrets.absent }}': '<no value> <no value>',
      '{{ get .Secrets "off" }} {{ get .Secrets "zero" }}': 'false 0',
      '{{ .Secrets.absent | default 1 }}{{ .Secrets.none | default 2 }}': '12',
      '{{ .Secrets.off | default 1 }}{{ .Secrets.zero | default 2 }}': '10',
      '{{ if index .Secrets "absent" }}a{{ else if .Secrets.zero }}b{{ end }}': 'b',
    },
    (texts) => {
      const templates = Object.entries(texts).map(([key, text]) => [key, { text }]);
      return staticSecret(
        { excludeRaw: true, excludes: ['.*'], templates: Object.fromEntries(templates) },
        { path: 'typed' },
      );
    },
  );
});

test("a VaultStaticSecret's fields that are not strings become Go's JSON", async () => {
  const map = '{"a":"\\u003c","b":[1,null]}';
  const fieldsWith = (filter: object) =>
    secretOf(staticSecret({ excludeRaw: true, ...filter }, { path: 'typed' }));
  assert.deepEqual(await fieldsWith({}), {
    none: 'null',
    zero: '0',
    off: 'false',
    map,
    list: '["a",1]',
  });
  assert.deepEqual(await fieldsWith({ includes: ['^(none|map)$'] }), { none: 'null', map });
});

test('a template keeps its lines, comments and trim markers in a block', async () => {
  const lines = [
    '{{- /* the login */ -}}',
    '{{- if eq .a "x" -}}',
    '  none',
    '{{- else if .b -}}',
    '  {{ .a }}: ',
    '  {{ printf "%s"',
    '    .b }}',
    '{{- end }}',
  ];
  const object = externalSecret({
    data: [field('a', 'db', 'user'), field('b', 'mail', 'user')],
    ...templated({ login: `${lines.join('\n')}\n`, indented: ' {{ .a }}\n{{ indent 1 (.b) }}{' }),
  });
  const block = [
    'login: |-',
    '{{ with textFields (dict',
    '  "a" (secret "secret/data/db").Data.data.user',
    '  "b" (secret "secret/data/mail").Data.data.user) -}}',
    ...lines,
    '{{ end }}',
  ].join('\n      ');
  const text = (await converted([store(), object])).textOf('vaultsecrets/shop.yaml');
  assert.ok(text.includes(block), text);
  assert.deepEqual(await secretOf(store(), object), {
    login: 'shop: \n  mail\n',
    indented: ' shop\n mail{',
  });
});

test('a template that only prints a key which must exist becomes a line', async () => {
  const { specsIn } = await converted([
    store(),
    externalSecret({
      dataFrom: [extract('db')],
      data: [field('a-b', 'mail', 'token')],
      ...templated({ a: '{{ .user }}', b: '{{ index . "a-b" }}' }),
    }),
  ]);
  assert.deepEqual(specsIn('shop').app.keys, {
    a: 'secret/db#user',
    b: 'secret/mail#token',
  });
});

test('a template comes from a ConfigMap, unless data has its key', async () => {
  const data = { a: '{{ .user }}!', b: 'overridden' };
  const configMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 't', namespace: 'shop' },
    data,
  };
  const templateFrom = [{ configMap: { name: 't', items: [{ key: 'a' }, { key: 'b' }] } }];
  const object = externalSecret({
    dataFrom: [extract('db')],
    ...templated({ b: 'b' }, { templateFrom }),
  });
  assert.deepEqual(await secretOf(store(), configMap, object), { a: 'shop!', b: 'b' });
});

const RAW =
  '{"data":{"ca.crt":"one\\n\\ntwo","password":"a\\u003cb \\"c\\"","port":5432,"tls":false,"user":"shop"},"metadata":{"version":1}}';

for (const [what, transformation, expected] of [
  ['has all fields and _raw', {}, { ...DB_AS_TEXT, _raw: RAW }],
  [
    'has the included fields that are not excluded',
    { excludeRaw: true, includes: ['^(user|port)$', '^ca\\.crt$'], excludes: ['^port$'] },
    { user: 'shop', 'ca.crt': DB['ca.crt'] },
  ],
  [
    'has templates, whose values keep their types',
    {
      excludeRaw: true,
      excludes: ['.*'],
      templates: {
        a: { text: '{{ get .Secrets "user" }}' },
        b: { text: '{{ dict "port" .Secrets.port "v" .Metadata.version | mustToJson }}' },
        c: { text: '{{ with .Secrets.user }}{{ . }}{{ $.Secrets.tls }}{{ end }}' },
      },
    },
    { a: 'shop', b: '{"port":5432,"v":1}', c: 'shopfalse' },
  ],
  [
    'shares a transformation',
    {
      excludeRaw: true,
      transformationRefs: [{ name: 'shared', templateRefs: [{ name: 'a', keyOverride: 'b' }] }],
    },
    { user: 'shop', b: 'SHOP' },
  ],
] as const) {
  test(`a VaultStaticSecret ${what}`, async () => {
    const templates = { a: { text: '{{ upper .Secrets.user }}' }, unused: { text: 'x' } };
    const shared = ofVso(
      'SecretTransformation',
      { includes: ['^user$'], templates },
      { name: 'shared' },
    );
    assert.deepEqual(await secretOf(shared, staticSecret(transformation)), expected);
  });
}

test('any constant stays the same text in the VaultSecret, as kubectl reads it', async () => {
  const tricky = fc.constantFrom(
    'yes',
    'n',
    '0400',
    '1e3',
    '~',
    '<<',
    '1_000',
    '2026-01-01',
    '\n',
    ' ',
    '\t',
    '#',
    '\u2028',
    '\x85',
    ': ',
    '\r',
    'a',
  );
  const texts = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.array(tricky, { maxLength: 4 }).map((parts) => parts.join('')),
  );
  const samples = await fc.sample(texts, { numRuns: fewerIfBrief(2_000), seed: 1 });
  const constants = Object.fromEntries(
    samples.flatMap((text, n) => (text.includes('{{') ? [] : [[`${n}`, text]])),
  );
  const { specsIn } = await converted([store(), externalSecret(templated(constants))]);
  assert.deepEqual(specsIn('shop').app.constants, constants);
});
