// biome-ignore-all lint/suspicious/noTemplateCurlyInString: a shell's notation
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  parseAuthMount,
  parseMountPath,
  readVaultAddress,
} from '../../../../src/shared/wire/vault-address.ts';

for (const [written, text] of [
  ['https://vault.example:8200', 'https://vault.example:8200'],
  ['HTTP://Vault/', 'HTTP://Vault'],
  ['https://proxy/vault//', 'https://proxy/vault'],
  [' "https://vault:8200"\r\n', 'https://vault:8200'],
  ['https://vault:8200/v1', 'https://vault:8200'],
  ['https://vault:8200/ui/vault/secrets?page=1', 'https://vault:8200'],
  ['https://proxy/vault', 'https://proxy/vault'],
  ['https://proxy/vault/v1', 'https://proxy/vault/v1'],
  ['https://10.0.0.1:8200', 'https://10.0.0.1:8200'],
  ['https://[fd00::1]:8200', 'https://[fd00::1]:8200'],
  ['https://vault_1.team-a.svc.', 'https://vault_1.team-a.svc.'],
  ['https://bücher.example', 'https://bücher.example'],
] as const) {
  test(`${JSON.stringify(written)} is the address ${text}`, () => {
    const address = readVaultAddress(written);
    assert.ok('text' in address, JSON.stringify(address));
    assert.equal(address.text, text);
  });
}

for (const [written, message] of [
  ['', /^is not a URL that starts with https/],
  ['vault:8200', /^is not a URL/],
  ['https:/vault.example', /^is not a URL/],
  ['https:vault.example', /^is not a URL/],
  ['https:///vault.example', /^is not a URL/],
  ['https:\\\\vault.example', /^is not a URL/],
  ['https://vault:99999', /^is not a single URL/],
  ['https://me:secret@vault', /^holds a user name or password/],
  ['https://vault/?a=b', /^holds a space, a query/],
  ['https://vault\n.example', /^holds a space/],
  ['https://a:8200,https://b:8200', /^is not a single URL/],
  ['https://a,b', /^names a host that is neither/],
  ['https://$(HOST_IP):8200', /^names a host that is neither/],
  ['https://${HOST_IP}:8200', /^names a host that is neither/],
] as const) {
  test(`${JSON.stringify(written)} is refused`, () => {
    const address = readVaultAddress(written);
    assert.ok('message' in address);
    assert.match(address.message, message);
    assert.doesNotMatch(address.message, /secret/);
  });
}

for (const [text, mount] of [
  ['approle', 'approle'],
  ['/approle/', 'approle'],
  ['/v1/pki', 'pki'],
  ['v1/pki', 'v1/pki'],
  ['team-a/approle', 'team-a/approle'],
  ['k8s.prod_1', 'k8s.prod_1'],
] as const) {
  test(`the mount path ${JSON.stringify(text)} is ${mount}`, () => {
    assert.equal(parseMountPath(text), mount);
  });
}

for (const text of [
  '',
  '/',
  '..',
  '../sys',
  'a/../b',
  'a//b',
  './a',
  'a b',
  'a?b',
  'a#b',
  'a%2fb',
  'ä',
  'a\n',
]) {
  test(`S23 ${JSON.stringify(text)} is not a mount path`, () => {
    assert.equal(parseMountPath(text), undefined);
  });
}

for (const text of ['approle', 'auth/approle/', '/v1/auth/approle', 'v1/auth/approle']) {
  test(`the auth method at ${text} is mounted at approle`, () => {
    assert.equal(parseAuthMount(text), 'approle');
  });
}
