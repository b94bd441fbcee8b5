import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkSecrets } from '../../../../../src/pod/secrets/plan/check.ts';
import { kubeletLine } from '../../../../../src/pod/secrets/write/render.ts';
import { messageFor } from '../../../../support/messages.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

function problems(environment: Readonly<Record<string, string>>): string {
  const { text, isGood } = checkSecrets({ VAULT_SECRETS: 'a = b/data/c', ...environment });
  assert.equal(isGood, false, text);
  return text;
}

test('the check prints the files, and each path once in the policy and in the grant', () => {
  const secrets = `db.json = database/creds/shop
    url = {{with secret "database/creds/shop"}}{{.Data.username}}{{end}}
    tls.key = pki/issue/web#private_key common_name=a.test`;
  assert.deepEqual(checkSecrets({ VAULT_SECRETS: secrets }), {
    isGood: true,
    text: `Files:
  db.json  database/creds/shop
  url      database/creds/shop
  tls.key  pki/issue/web

With a role of the app's own, its policy needs:
  path "database/creds/shop" { capabilities = ["read"] }
  path "pki/issue/web" { capabilities = ["update"] }

With the namespace's role, change no policy. For paths outside its folder, add this grant and run kubernetes-vault apply -f access.yaml:
  - {namespaces: [NAMESPACE], service-accounts: [ACCOUNT], read: [database/creds/shop], write: [pki/issue/web]}
`,
  });
  const { text } = checkSecrets({ VAULT_SECRETS: 'a = secret/shop' });
  assert.match(text, /KV version 2 paths have data\/ after the mount/);
});

test('the grant names the pod’s namespace, and has neither data/ nor a path that no grant can allow', () => {
  const check = (VAULT_SECRETS: string) =>
    checkSecrets({ VAULT_SECRETS, POD_NAMESPACE: 'shop' }).text;
  const random = 'b = sys/policies/password/a/generate';
  assert.match(
    check(`a = secret/data/shared/mail\n${random}`),
    /^ {2}- \{namespaces: \[shop\], service-accounts: \[ACCOUNT\], read: \[secret\/shared\/mail\]\}$/m,
  );
  assert.doesNotMatch(check(random), /grant/);
});

test('the check warns about a path from the UI, and a write without arguments', () => {
  const lastLine = (path: string) => {
    const { text, isGood } = checkSecrets({ VAULT_SECRETS: `a = ${path}#key` });
    assert.ok(isGood);
    return text.trim().split('\n').at(-1) ?? '';
  };
  for (const path of [
    'secret/show/shop/app',
    'secret/metadata/shop/app',
    'secret/kv/shop%2Fapp/details',
    'vault/secrets/secret/show/shop/app',
  ]) {
    assert.equal(lastLine(path), `${path}: did you mean secret/shop/app?`);
  }
  assert.match(lastLine('pki/issue/web'), /takes only writes: add an argument/);
  assert.doesNotMatch(lastLine('secret/data/show/issue/web'), /did you mean|only writes/);
});

test('the check keeps variables that only Kubernetes can replace', () => {
  const secrets = 'a = secret/data/$(POD_NAMESPACE)/$(APP)';
  const { text } = checkSecrets({ VAULT_SECRETS: secrets, APP: 'shop' });
  assert.match(text, /path "secret\/data\/<POD_NAMESPACE>\/shop" /);
});

test('the check reports all problems at once', () => {
  assert.equal(
    problems({
      VAULT_SECRETS: 'a\nb = {{if}}',
      SECRETS_REFRESH: 'x',
      RETRIEVE_TOKEN: 'false',
    }),
    `VAULT_SECRETS line 1: write FILE = PATH, such as db.json = secret/apps/NAMESPACE/db
VAULT_SECRETS b: column 1: a value is missing here
RETRIEVE_TOKEN is false, but reading secrets requires a token
SECRETS_REFRESH is not a positive duration, such as 5m or 1m30s
`,
  );
  assert.match(problems({ VAULT_SECRETS: '# nothing' }), /names no file/);
  assert.match(problems({ KEEP_RENEWING: 'false', SECRETS_REFRESH: '1m' }), /read only once/);
  assert.match(problems({ CREDENTIALS_PATH: '/x', TOKEN_FILE: '/x/a' }), /TOKEN_FILE is also/);
});

test('NOTIFY_URL can only be an address in the pod itself', () => {
  for (const url of ['http://other/x', 'http://169.254.169.254/', 'x']) {
    assert.match(problems({ NOTIFY_URL: url }), /^NOTIFY_URL is not an address in this pod/);
  }
  assert.match(problems({ NOTIFY_URL: 'https://localhost/x' }), /only http, not https/);
  for (const url of ['http://localhost:8080/x', 'http://127.0.0.1/', 'http://[::1]:1/']) {
    const environment = { VAULT_SECRETS: 'a = b/data/c', NOTIFY_URL: url };
    assert.equal(checkSecrets(environment).isGood, true);
  }
});

test('each file of a folder is a template, and the delimiters can be chosen', () => {
  const folder = new ScratchFolder('templates').path;
  assert.match(problems({ TEMPLATES_PATH: folder }), /names an empty folder/);
  mkdirSync(join(folder, '..data'));
  writeFileSync(join(folder, 'app.conf'), 'x = [[with secret "kv/data/app"]][[.Data.x]][[end]]');
  const environment = { TEMPLATES_PATH: folder, TEMPLATE_DELIMITERS: '[[ ]]' };
  const { text } = checkSecrets(environment);
  assert.match(text, /^ {2}app\.conf {2}kv\/data\/app$/m);
  const clash = { ...environment, VAULT_SECRETS: 'app.conf = a/b' };
  assert.match(problems(clash), /TEMPLATES_PATH app.conf is written by VAULT_SECRETS, too/);
  assert.match(problems({ ...environment, TEMPLATE_DELIMITERS: '[[' }), /is not two strings/);
  writeFileSync(join(folder, 'app.conf'), 'a = é', 'latin1');
  assert.match(problems(environment), /app.conf: line 1, column 5: this is not UTF-8/);
  writeFileSync(join(folder, 'app.conf'), 'a = b', 'utf16le');
  assert.match(problems(environment), /app.conf: line 1, column 2: this is not UTF-8/);
  rmSync(folder, { recursive: true });
  assert.match(problems({ TEMPLATES_PATH: folder }), /cannot be read: ENOENT/);
});

test('a line of vault-env that would give no variable is refused, without its text', () => {
  const folder = new ScratchFolder('annotations');
  mkdirSync(folder.file('pod.boostport.com'));
  for (const [lines, problem] of [
    ['A = a/b#c\n"B" = a/b#hunter2', /^the annotation vault-env line 2: write NAME = PATH#FIELD/],
    ['A = a/b#c\n\u00a0B = a/b#hunter2', /line 2: write NAME/],
    ['A: hunter2', /line 1: write NAME/],
    ['A = hunter2', /line 1: /],
    ['A = a/b', /names no field for A/],
    ...['*', '* = a/b', 'DB_* = a/b', 'a/b', 'A = a/b#*'].map(
      (line) => [line, /must be listed by name: .*A, B = PATH.*\.env file/] as const,
    ),
    ...['A, B = a/b#A', 'A, B = {{ "hunter2" }}'].map(
      (line) => [line, /line 1: write A, B = PATH, without #FIELD/] as const,
    ),
    ['DB_$(POD_NAME) = a/b#c', /line 1: write NAME/],
    ['A, = a/b', /line 1: write NAME/],
    ['A,\u00a0B = a/b', /line 1: write NAME/],
    ['A, B = a/b\nB = a/b#c', /line 2: the variable B is a duplicate/],
    [
      `X = a/b#c\n${Array.from({ length: 100 }, (_, n) => `V${n}`).join()} = a/b`,
      /more than 100 variables/,
    ],
    ['A = a/b#c\nA = a/b#d', /line 2: .* another line writes A/],
    ['A = a/b#c B = a/b#d', /write \| instead of >/],
    ['A = a/$(NAMESPACE)#c', /\$\(NAMESPACE\), which is unknown: use .*POD_NAMESPACE/],
    ['A = {{ nothing }}', /^the template for A: /],
  ] as const) {
    writeFileSync(folder.file('pod.boostport.com/vault-env'), lines);
    const { text } = checkSecrets({ ANNOTATIONS_PATH: folder.path, POD_NAME: 'web' });
    assert.match(text, problem);
    assert.doesNotMatch(text, /hunter2/);
  }
});

test('an annotated pod can have templates, alone or beside its lines', () => {
  const [annotations, templates] = [
    new ScratchFolder('annotations'),
    new ScratchFolder('templates'),
  ];
  const environment = { ANNOTATIONS_PATH: annotations.path, TEMPLATES_PATH: templates.path };
  assert.match(
    checkSecrets(environment).text,
    /^the ConfigMap named in the annotation vault-templates is missing or empty/,
  );
  templates.write('ca.crt', '{{ end }}');
  assert.match(
    checkSecrets(environment).text,
    /^in the ConfigMap named in the annotation vault-templates, ca\.crt: line 1/,
  );
  templates.write('ca.crt', '{{with secret "kv/data/ca"}}{{.Data.data.pem}}{{end}}');
  assert.match(checkSecrets(environment).text, /^Files:\n {2}ca\.crt {2}kv\/data\/ca\n\n/);
  mkdirSync(annotations.file('pod.boostport.com'));
  annotations.write('pod.boostport.com/vault-env', 'A = kv/data/a#a');
  assert.match(checkSecrets(environment).text, /\.vault-env +kv\/data\/a\n +ca\.crt +kv/);
  annotations.write('pod.boostport.com/vault-secrets', 'ca.crt = kv/data/a#a');
  templates.write('.vault-env', '');
  const { text } = checkSecrets(environment);
  assert.match(text, /vault-templates, ca.crt is written by vault-secrets, too/);
  assert.match(text, /\.vault-env has the name of a file that the init container writes/);
});

test('values that the kubelet would misread are refused', () => {
  for (const [content, problem] of [
    ["x'\nPATH='/tmp", messageFor('VaultSecretFailed', 'value-with-quote')],
    ['a\r\nb', messageFor('VaultSecretFailed', 'value-with-crlf')],
    ['a\0', messageFor('VaultSecretFailed', 'value-binary')],
    [Buffer.from([0xff]), messageFor('VaultSecretFailed', 'value-binary')],
    ['é'.repeat(32 * 1024), messageFor('VaultSecretFailed', 'value-too-large')],
  ] as const) {
    assert.throws(() => kubeletLine({ path: 'A', mode: undefined, content }), problem);
  }
});
