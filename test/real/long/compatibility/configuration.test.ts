import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ControllerSettings } from '../../../../src/shared/config/settings.ts';
import { load, problemsOf, settingsOf } from '../../../support/config/load.ts';
import { quoting } from '../../../support/quoting.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { type OldManifest, podOf, readManifest } from './manifest.ts';

const ca = await createTestCa();
const { certPem, keyPem } = await ca.issue('kubernetes-vault', ['kubernetes-vault']);
const FILES: Readonly<Record<string, string>> = {
  '/certificates/ca.pem': ca.caPem,
  '/certificates/cert.pem': certPem,
  '/certificates/cert.key': keyPem,
};

/** The configuration and the environment of a controller in an original manifest. */
function startedWith(manifest: OldManifest) {
  const objects = readManifest(manifest, { token: 'hvs.of-the-original', roleId: '' });
  const { environment } = podOf(objects, 'kubernetes-vault');
  const mounted = objects.find(({ kind }) => kind === 'ConfigMap')?.data?.['kubernetes-vault.yml'];
  return { text: mounted ?? environment['KUBERNETES_VAULT_LOCAL_CONFIG'] ?? '', environment };
}

interface Expected {
  readonly manifest: OldManifest;
  readonly prometheus: ControllerSettings['prometheus'];
  readonly vault: Partial<ControllerSettings['vault']>;
  readonly kubernetes: ControllerSettings['kubernetes'];
  readonly warnings: readonly string[];
}

const EXPECTED: readonly Expected[] = [
  {
    manifest: 'quick-start',
    prometheus: {
      address: undefined,
      port: 443,
      certificate: { kind: 'vault', mount: 'intermediate-ca', role: 'kubernetes-vault' },
      clients: { kind: 'anyone' },
    },
    vault: { address: 'http://vault:8200', wrappingTtlSeconds: 60, ca: { kind: 'system' } },
    kubernetes: {
      watch: { kind: 'one', name: 'default' },
      podSelector: undefined,
      serviceNamespace: 'default',
      service: 'kubernetes-vault',
    },
    warnings: ['vault.addr', 'authorization'],
  },
  {
    manifest: 'secured-external-ca',
    prometheus: {
      address: undefined,
      port: 443,
      certificate: {
        kind: 'files',
        certFile: '/certificates/cert.pem',
        keyFile: '/certificates/cert.key',
      },
      clients: { kind: 'signed-by-file', file: '/certificates/ca.pem' },
    },
    vault: {
      address: 'https://vault.security:8200',
      wrappingTtlSeconds: 90,
      ca: { kind: 'file', path: '/certificates/ca.pem', pem: `${ca.caPem.trim()}\n` },
    },
    kubernetes: {
      watch: { kind: 'matching', regex: /^(shop|garden)$/iu },
      podSelector: undefined,
      serviceNamespace: 'security',
      service: 'kubernetes-vault',
    },
    warnings: ['authorization'],
  },
];

for (const { manifest, prometheus, vault, kubernetes, warnings } of EXPECTED) {
  test(`the configuration of ${manifest} still has its meaning, with the original's ports`, () => {
    const { text, environment } = startedWith(manifest);
    const loaded = load(text, environment, FILES);
    if (!loaded.ok) assert.fail(JSON.stringify(loaded.problems));
    const { settings } = loaded;
    assert.deepEqual(settings.prometheus, prometheus);
    assert.partialDeepStrictEqual(settings.vault, vault);
    assert.deepEqual(settings.kubernetes, kubernetes);
    assert.equal(settings.vault.ownToken.kind, 'token');
    assert.deepEqual(settings.election, { kind: 'lease' });
    assert.deepEqual([settings.health.port, settings.peerPort], [8080, 45_680]);
    assert.equal(settings.authorization, undefined);
    assert.deepEqual(
      loaded.warnings.map(({ key }) => key),
      warnings,
    );
  });
}

test('without prometheus, metrics are on port 80, as in the original', () => {
  const { text, environment } = startedWith('quick-start');
  const plain = text.slice(0, text.indexOf('prometheus:'));
  assert.equal(settingsOf(plain, environment, FILES).prometheus.port, 80);
});

/** What the original accepted and ours refuses, as listed in README.md. */
const REFUSED: readonly [what: string, line: RegExp, instead: string, problem: RegExp][] = [
  [
    'a key in other letters',
    /addr:/,
    'Addr:',
    quoting(
      'src/shared/config/schema/check-values.ts',
      /vault\.Addr: /,
      'is not a known key',
      /.*`addr`/,
    ),
  ],
  [
    'an unknown key',
    /^/,
    'verbose: 1\n',
    quoting('src/shared/config/schema/check-values.ts', /verbose: /, 'is not a known key'),
  ],
  [
    'a variable that is not set',
    /watchNamespace: .*/,
    'watchNamespace: $NAMESPACE',
    quoting('src/shared/config/yaml/expand.ts', /NAMESPACE /, 'is not set'),
  ],
  [
    'a TTL in days',
    /addr:/,
    'wrappingTTL: 1d\n  addr:',
    quoting('src/shared/config/schema/value-types.ts', /wrappingTTL: "1d" /, 'is not a duration'),
  ],
  [
    'an address without its scheme',
    /http:\/\/vault/,
    'vault',
    quoting('src/shared/wire/vault-address.ts', 'is not a URL that starts with'),
  ],
  [
    'a character class of Go',
    /watchNamespace: .*/,
    'watchNamespace: "~^[[:alpha:]]+$"',
    /\[\[:alpha:\]\]/,
  ],
  [
    'a key that is there twice',
    /addr:/,
    'addr: http://v\n  addr:',
    quoting('src/shared/config/yaml/tree.ts', /vault\.addr: /, 'is set a second time'),
  ],
];

for (const [what, line, instead, problem] of REFUSED) {
  test(`${what} is refused at the start, and the error names its key`, () => {
    const { text, environment } = startedWith('quick-start');
    assert.match(text, line);
    const changed = text.replace(line, () => instead);
    assert.match(problemsOf(changed, environment, FILES).join('\n'), problem);
  });
}
