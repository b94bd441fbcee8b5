import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkSecrets } from '../../../src/secrets/check.ts';

async function problems(environment: Readonly<Record<string, string>>): Promise<string> {
  const { text, isGood } = checkSecrets({ VAULT_SECRETS: 'a = b/data/c', ...environment });
  assert.equal(isGood, false, text);
  return text;
}

test('the check prints the files, and each line of the policy once', async () => {
  const secrets = `db.json = database/creds/shop
    url = {{with secret "database/creds/shop"}}{{.Data.username}}{{end}}
    tls.key = pki/issue/web#private_key common_name=a.test`;
  assert.deepEqual(checkSecrets({ VAULT_SECRETS: secrets }), {
    isGood: true,
    text: `Files:
  db.json  database/creds/shop
  url      database/creds/shop
  tls.key  pki/issue/web

The policy of the pod's AppRole needs:
  path "database/creds/shop" { capabilities = ["read"] }
  path "pki/issue/web" { capabilities = ["update"] }
`,
  });
  const { text } = checkSecrets({ VAULT_SECRETS: 'a = secret/shop' });
  assert.match(text, /KV version 2 paths have data\/ after the mount/);
});

test('the check keeps variables that only Kubernetes can replace', () => {
  const secrets = 'a = secret/data/$(POD_NAMESPACE)/$(APP)';
  const { text } = checkSecrets({ VAULT_SECRETS: secrets, APP: 'shop' });
  assert.match(text, /path "secret\/data\/<POD_NAMESPACE>\/shop" /);
});

test('the check reports all problems at once', async () => {
  assert.equal(
    await problems({
      VAULT_SECRETS: 'a\nb = {{if}}',
      SECRETS_REFRESH: 'x',
      RETRIEVE_TOKEN: 'false',
    }),
    `VAULT_SECRETS line 1: write FILE = PATH, such as db.json = database/creds/shop
VAULT_SECRETS b: column 1: a value is missing here
RETRIEVE_TOKEN is false, but reading secrets requires a token
SECRETS_REFRESH is not a positive duration, such as 5m or 1m30s
`,
  );
  assert.match(await problems({ VAULT_SECRETS: '# nothing' }), /names no file/);
  assert.match(await problems({ KEEP_RENEWING: 'false', SECRETS_REFRESH: '1m' }), /read only once/);
  assert.match(
    await problems({ CREDENTIALS_PATH: '/x', TOKEN_FILE: '/x/a' }),
    /TOKEN_FILE is also/,
  );
});

test('NOTIFY_URL can only be an address in the pod itself', async () => {
  for (const url of ['http://other/x', 'http://169.254.169.254/', 'x']) {
    assert.match(await problems({ NOTIFY_URL: url }), /^NOTIFY_URL is not an address in this pod/);
  }
  assert.match(await problems({ NOTIFY_URL: 'https://localhost/x' }), /only http, not https/);
  for (const url of ['http://localhost:8080/x', 'http://127.0.0.1/', 'http://[::1]:1/']) {
    const environment = { VAULT_SECRETS: 'a = b/data/c', NOTIFY_URL: url };
    assert.equal(checkSecrets(environment).isGood, true);
  }
});

test('each file of a folder is a template, and the delimiters can be chosen', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'templates-'));
  try {
    assert.match(await problems({ TEMPLATES_PATH: folder }), /names an empty folder/);
    mkdirSync(join(folder, '..data'));
    writeFileSync(join(folder, 'app.conf'), 'x = [[with secret "kv/data/app"]][[.Data.x]][[end]]');
    const environment = { TEMPLATES_PATH: folder, TEMPLATE_DELIMITERS: '[[ ]]' };
    const { text } = checkSecrets(environment);
    assert.match(text, /^ {2}app\.conf {2}kv\/data\/app$/m);
    const clash = { ...environment, VAULT_SECRETS: 'app.conf = a/b' };
    assert.match(await problems(clash), /TEMPLATES_PATH app.conf is written by VAULT_SECRETS, too/);
    assert.match(
      await problems({ ...environment, TEMPLATE_DELIMITERS: '[[' }),
      /is not two strings/,
    );
    writeFileSync(join(folder, 'app.conf'), 'a = é', 'latin1');
    assert.match(await problems(environment), /app.conf: line 1, column 5: this is not UTF-8/);
  } finally {
    rmSync(folder, { recursive: true });
  }
  assert.match(await problems({ TEMPLATES_PATH: folder }), /cannot be read: ENOENT/);
});
