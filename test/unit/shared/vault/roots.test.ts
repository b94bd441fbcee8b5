import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCACertificates, rootCertificates, setDefaultCACertificates } from 'node:tls';
import {
  routesOf,
  systemRoots,
  vaultAgents,
} from '../../../../src/shared/vault/client/http-agents.ts';

// An image without its own certificates. Node reads these variables when it first needs them.
Object.assign(process.env, { SSL_CERT_FILE: '/dev/null', SSL_CERT_DIR: '' });

/** Whether all public roots are among these. Line breaks do not count: Node sets them differently in its own roots. */
function havePublicRoots(certificates: readonly string[]): boolean {
  const joined = (pem: string) => pem.replace(/\s/g, '');
  const known = new Set(certificates.map(joined));
  return rootCertificates.every((root) => known.has(joined(root)));
}

test('Vault and an https proxy are verified by public CAs, although the init image starts without any', () => {
  setDefaultCACertificates([]);
  assert.ok(havePublicRoots(systemRoots()));
  const agents = vaultAgents({ routes: routesOf({ HTTPS_PROXY: 'https://proxy.example' }) });
  agents.requestOptions(new URL('http://vault.example'));
  assert.ok(!havePublicRoots(getCACertificates('default')));
  agents.requestOptions(new URL('https://vault.example'));
  assert.ok(havePublicRoots(getCACertificates('default')));
  agents.destroy();
});
