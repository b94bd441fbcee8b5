import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseTemplate, renderTemplate } from '../../src/pod/secrets/template/template.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { startPki } from '../support/real/pki.ts';
import { CASES, inData, SECRETS } from '../support/secrets/template-cases.ts';
import { renderWithAgent } from '../support/secrets/vault-agent.ts';

/** Typical templates in the Agent Injector's annotations. */
const TYPICAL: Readonly<Record<string, string>> = {
  'variables for a shell': `
{{- with secret "secret/data/shop" -}}
export DB_USER="{{ .Data.data.username }}"
export DB_PASSWORD='{{ .Data.data.password }}'
{{- end }}
`,
  'an env file of all fields': `{{ with secret "secret/data/shop" }}
{{- range $key, $value := .Data.data }}
{{ $key | toUpper | replaceAll "-" "_" }}={{ $value }}
{{- end }}
{{- end }}
`,
  "the injector's own default": `{{ with secret "kv/app" }}{{ range $k, $v := .Data }}{{ $k }}: {{ $v }}
{{ end }}{{ end }}`,
  'a JSON configuration': `{
  {{- with secret "secret/data/shop" }}
  "user": {{ .Data.data.username | toJSON }},
  "password": {{ .Data.data.password | toJSON }},
  "port": {{ .Data.data.port }},
  "hosts": {{ .Data.data.hosts | toJSON }}
  {{- end }}
}`,
  'all fields as JSON':
    '{{ with secret "secret/data/shop" }}{{ .Data.data | toJSONPretty }}{{ end }}',
  'the URL of a database': `{{ with secret "database/creds/shop" -}}
postgresql://{{ .Data.username }}:{{ .Data.password | urlquery }}@db:5432/shop?sslmode=disable
{{- end }}`,
  'a certificate and its key': `
{{- with secret "pki/issue/web" "common_name=a.test" "ttl=30m" -}}
{{ .Data.certificate }}
{{ .Data.issuing_ca }}
{{ range .Data.ca_chain }}{{ . }}
{{ end }}{{ .Data.private_key }}
{{- end }}`,
  'a certificate by pkiCert':
    '{{ with pkiCert "pki/issue/web" "common_name=b.test" }}{{ .Key }}{{ .Cert }}{{ .CA }}{{ end }}',
  'a certificate in YAML': `tls:
  key: |
{{ with secret "pki/issue/web" "common_name=c.test" }}{{ .Data.private_key | indent 4 }}{{ end }}
`,
  'two secrets, one in the other': `{{- with secret "database/creds/shop" -}}
{{- $db := .Data -}}
{{- with secret "secret/data/shop" -}}
spring.datasource.username={{ $db.username }}
spring.datasource.password={{ $db.password }}
spring.mail.password={{ .Data.data.password }}
{{ end -}}
{{- end -}}`,
  'defaults and choices': `{{ with secret "secret/data/shop" }}{{ with .Data.data -}}
level={{ or .level "info" }}
{{ if .debug }}debug=on{{ else }}debug=off{{ end }}
{{ if eq .mode "live" }}pool=50{{ else if eq .mode "test" }}pool=5{{ else }}pool=1{{ end }}
{{- end }}{{ end }}`,
  'a list with commas': `{{ with secret "secret/data/shop" }}hosts=
{{- range $i, $host := .Data.data.hosts }}{{ if $i }},{{ end }}{{ $host }}{{ end }}
{{- end }}`,
  'a keystore, which is no text':
    '{{ with secret "secret/data/shop" }}{{ .Data.data.keystore | base64Decode }}{{ end }}',
  'an old version, and a path without data/': `{{ with secret "secret/data/shop?version=1" }}{{ .Data.data.password }}{{ end }}
{{ with secret "/secret/shop" }}{{ .Data.data.password }} {{ .Data.metadata.version }}{{ end }}`,
  'paths with an empty part or a dot': `{{ with secret "secret//shop" }}{{ .Data.data.port }}{{ end }}
{{ with secret "secret/././/shop" }}{{ .Data.data.port }}{{ end }}`,
  'a token of its own': `{{ with secret "auth/token/create" "policies=default" "ttl=1h" -}}
{{ .Auth.ClientToken }} {{ .Auth.Policies }} {{ .Auth.LeaseDuration }} {{ .Auth.Renewable }}
{{- end }}`,
  'a decrypted text':
    '{{ with secret "transit/decrypt/shop" "ciphertext=CIPHERTEXT" }}{{ .Data.plaintext | base64Decode }}{{ end }}',
};

const SHOP = {
  username: 'shop',
  password: `a"b'c$d&e<f>\\`,
  port: 5432,
  hosts: ['db-0', 'db-1'],
  mode: 'test',
  'api-key': 'é😀',
  keystore: Buffer.from([0xfe, 0xed, 0, 0xff, 0x0a, 0x80]).toString('base64'),
};

const bao = await shared(startOpenBao());
const mounts = { secret: '2', kv: '1', database: '1' };
for (const [mount, version] of Object.entries(mounts)) {
  await bao.request('POST', `sys/mounts/${mount}`, { type: 'kv', options: { version } });
}
for (const [path, data] of Object.entries(SECRETS)) {
  await bao.request('POST', path, path.startsWith('secret/') ? { data } : data);
}
await bao.request('POST', 'secret/data/shop', { data: { password: 'the first' } });
await bao.request('POST', 'secret/data/shop', { data: SHOP });
await bao.request('POST', 'database/creds/shop', { username: 'v-shop-1', password: 'a+b/c&d=' });
await (await startPki(bao, 'pki')).makeRole('web', '1h');

test('typical templates of the Agent Injector are rendered byte for byte as by Vault Agent', async () => {
  await bao.request('POST', 'sys/mounts/transit', { type: 'transit' });
  await bao.request('POST', 'transit/keys/shop');
  const plaintext = Buffer.from('a secret').toString('base64');
  type Encrypted = { data: { ciphertext: string } };
  const { data } = await bao.request<Encrypted>('POST', 'transit/encrypt/shop', { plaintext });
  const sources = Object.values(TYPICAL).map((source) =>
    source.replace('CIPHERTEXT', data.ciphertext),
  );
  const { files, read } = await renderWithAgent(bao, sources);
  for (const [index, name] of Object.keys(TYPICAL).entries()) {
    const ours = await renderTemplate(parseTemplate(sources[index] ?? ''), read);
    assert.equal(ours.toString('latin1'), files[index]?.toString('latin1'), name);
    assert.ok(ours.length > 0, name);
  }
});

test('Vault Agent renders each construct as the unit tests expect', async () => {
  const cases = Object.values(CASES).flat();
  const { files } = await renderWithAgent(
    bao,
    cases.map(([source]) => inData(source)),
  );
  for (const [index, [source, expected]] of cases.entries()) {
    assert.equal(files[index]?.toString(), expected, source);
  }
});

test('other delimiters', async () => {
  const source = '{{ Helm }} [[ with secret "kv/app" -]] [[ .Data.user ]] [[- end ]]';
  const { files, read } = await renderWithAgent(bao, [source], { left: '[[', right: ']]' });
  const ours = await renderTemplate(parseTemplate(source, { left: '[[', right: ']]' }), read);
  assert.equal(ours.toString(), '{{ Helm }} bob');
  assert.equal(files[0]?.toString(), '{{ Helm }} bob');
});
