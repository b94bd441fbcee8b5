import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selfSignedCertificate } from '../../../../src/pod/server/self-signed-certificate.ts';
import { readSettings, type Settings } from '../../../../src/pod/settings/settings.ts';
import { USAGE } from '../../../../src/pod/settings/usage.ts';
import type { Environment } from '../../../../src/shared/base/user-text.ts';

const SHORT = { addresses: [], now: 0, validForMs: 1 };
const [CA, OWN] = [selfSignedCertificate(SHORT).certificate, selfSignedCertificate(SHORT)];
const CLIENT = { VAULT_CLIENT_CERT: '/client.crt', VAULT_CLIENT_KEY: '/client.key' };
const FILES: Readonly<Record<string, string>> = {
  '/ca.pem': CA,
  '/empty.pem': '',
  '/client.crt': OWN.certificate,
  '/client.key': OWN.key,
  '/other.key': selfSignedCertificate(SHORT).key,
};

function readFile(path: string): string {
  return FILES[path] ?? assert.fail(`ENOENT: no such file, '${path}'`);
}

function read(environment: Environment) {
  return readSettings({ VAULT_ROLE_ID: 'role-id', ...environment }, readFile, {
    isDirectory: (path) => path === '/home/app',
    isSameDirectory: (one, other) => one.replace(/^\/run/, '/var/run') === other,
  });
}

function good(environment: Environment): { settings: Settings; warnings: readonly string[] } {
  const result = read(environment);
  assert.deepEqual(result.problems, []);
  return result;
}

function problems(environment: Environment): string[] {
  const result = read(environment);
  assert.ok(result.problems.length > 0, 'it is accepted');
  return result.problems.map(({ variable, problem }) => `${variable} ${problem}`);
}

const PINNED = { VAULT_ADDR: 'https://vault:8200' };

test('with only a role_id, everything else is as in the original', () => {
  assert.deepEqual(good({}).settings, {
    roleId: 'role-id',
    serviceAccountLogin: undefined,
    revokeOnExit: true,
    livenessPeriodMs: undefined,
    startupGraceMs: undefined,
    mode: 'token',
    credentialsPath: '/var/run/secrets/boostport.com',
    credentialsMode: 0o444,
    subPathCopy: false,
    tokenFile: undefined,
    writeToken: true,
    waitForSecrets: false,
    writeCa: true,
    reportVersions: false,
    revision: undefined,
    refreshMs: 300_000,
    minRefreshMs: 30_000,
    statePath: undefined,
    keepRenewing: false,
    timeoutMs: 300_000,
    logLevel: 'debug',
    listenAddress: undefined,
    listenPort: 50_000,
    controllers: [],
    fixedVault: undefined,
    clientCertificate: undefined,
  });
});

test('an empty variable counts as unset', () => {
  const names = USAGE.match(/(?<=^ {2})[A-Z_]+(?= {2})/gm) ?? assert.fail();
  const empty = Object.fromEntries(names.map((name) => [name, '']));
  assert.deepEqual(good({ ...empty, VAULT_ROLE_ID: 'role-id' }), good({}));
});

for (const [name, advice] of [
  ['VAULT_CA_CERT', 'write VAULT_CACERT'],
  ['BAO_NAMESPACE', 'write VAULT_NAMESPACE'],
  ['LOGLEVEL', 'write LOG_LEVEL'],
  ['VAULT_APROLE', 'did you mean VAULT_APPROLE?'],
  ['VAULT_ROLE', 'did you mean VAULT_APPROLE?'],
  ['VAULT_CACRT', 'did you mean VAULT_CACERT?'],
  ['VAULT_SECRET', 'did you mean VAULT_SECRETS?'],
  ['VAULT_CAPATH', 'put the certificates into one file'],
  ['VAULT_SKIP_VERIFY', 'Vault is always verified'],
  ['VAULT_FORMAT', '`kubernetes-vault-init --help` lists'],
] as const) {
  test(`S24 ${name} gets a warning: ${advice}`, () => {
    const warnings = good({ ...PINNED, [name]: 'x' }).warnings.join();
    assert.ok(warnings.startsWith(`${name} has no effect: ${advice}`), warnings);
  });
}

test('the variables that Kubernetes sets for Services get no warning', () => {
  const ends = ['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_HTTPS', 'PORT', 'PORT_8200_TCP_ADDR'];
  for (const name of ends.flatMap((end) => [`VAULT_${end}`, `VAULT_ACTIVE_${end}`])) {
    assert.deepEqual(good({ ...PINNED, [name]: 'x' }).warnings, []);
  }
});

test('a misspelt name is also reported beside the problem that it causes', () => {
  const { problems, warnings } = read({ VAULT_ADR: 'https://vault', VAULT_APPROLE: 'web' });
  assert.deepEqual(
    [problems.length, ...warnings],
    [1, 'VAULT_ADR has no effect: did you mean VAULT_ADDR?'],
  );
});

test('pins that the Go program ignores get only a warning without VAULT_ADDR', () => {
  const { warnings } = good({ VAULT_CACERT_BYTES: 'x', VAULT_TLS_SERVER_NAME: 'vault' });
  assert.match(warnings.join(), /BYTES is set without VAULT_ADDR.*NAME is set without VAULT_ADDR/);
});

test('a switch that is neither true nor false causes a warning', () => {
  const { settings, warnings } = good({ RETRIEVE_TOKEN: 'no' });
  assert.equal(settings.mode, 'token');
  assert.match(warnings.join(), /RETRIEVE_TOKEN is neither .* write false to switch it off/);
});

for (const text of ['5', '0', '0s', '-1m', 'five minutes', '5 m', '1d', '2562048h', '1e3s', 'm']) {
  test(`S28 a TIMEOUT of ${JSON.stringify(text)} is refused`, () => {
    assert.deepEqual(problems({ TIMEOUT: text }), [
      'TIMEOUT is not a positive duration, such as 5m or 1m30s',
    ]);
  });
}

for (const text of ['0666', '0777', '0044', '0244', '04444', '4', '999', 'rw-r--r--']) {
  test(`CREDENTIALS_MODE ${JSON.stringify(text)} is refused`, () => {
    assert.match(
      problems({ CREDENTIALS_MODE: text }).join(),
      /^CREDENTIALS_MODE is not an octal mode/,
    );
  });
}

for (const [environment, problem] of [
  [{ VAULT_ROLE_ID: '' }, /^VAULT_ROLE_ID is not set/],
  [{ UNWRAP_SECRET: 'false' }, /^UNWRAP_SECRET is false, so RETRIEVE_TOKEN must be false too$/],
  [{ RETRIEVE_TOKEN: 'false', TOKEN_FILE: '/x/token' }, /^TOKEN_FILE is set, but no token/],
  [
    { TOKEN_FILE: '/home/app' },
    /^TOKEN_FILE names a directory: set it to a file's path, such as \/home\/app\/token$/,
  ],
  [{ TOKEN_FILE: '/home/app/new/' }, /^TOKEN_FILE names a directory: .* \/home\/app\/new\/token$/],
  [{ LOG_LEVEL: 'trace' }, /^LOG_LEVEL is not one of debug, info, warn, error$/],
  [{ LISTEN_ADDRESS: 'localhost' }, /^LISTEN_ADDRESS is not an IP address$/],
  [{ LISTEN_ADDRESS: 'fe80::1%eth0' }, /^LISTEN_ADDRESS/],
  [{ LISTEN_PORT: '0' }, /^LISTEN_PORT is not a port/],
  [{ LISTEN_PORT: '65536' }, /^LISTEN_PORT/],
  [{ LISTEN_PORT: '80a' }, /^LISTEN_PORT/],
  [
    { VAULT_ADDR: 'vault:8200' },
    /^VAULT_ADDR is not a URL that starts with https:.* write it as https:/,
  ],
  [{ VAULT_ADDR: 'https://fd00::12:8200' }, /without brackets: .* https:\/\/\[fd00::12\]:8200$/],
  [{ VAULT_ADDR: 'https://fd00::8200/a' }, /without brackets: .* https:\/\/\[fd00::8200\]\/a$/],
  [{ ...PINNED, VAULT_CACERT_BYTES: '/ca.pem' }, /^VAULT_CACERT_BYTES holds no PEM/],
  [{ ...PINNED, VAULT_TLS_SERVER_NAME: 'vault:8200' }, /^VAULT_TLS_SERVER_NAME is not a host/],
  [{ VAULT_ADDR: 'https://user:pass@vault' }, /^VAULT_ADDR holds a user name/],
  [
    { ...PINNED, VAULT_CACERT: '/none.pem' },
    /^VAULT_CACERT names a file that cannot be read: ENOENT/,
  ],
  [{ ...PINNED, VAULT_CACERT: '/empty.pem' }, /^VAULT_CACERT names a file that holds no PEM/],
  [{ ...PINNED, VAULT_NAMESPACE: 'a b' }, /^VAULT_NAMESPACE is not a name/],
  [{ ...PINNED, VAULT_APPROLE: 'a/b' }, /^VAULT_APPROLE is not the name of a role/],
  [{ ...PINNED, VAULT_APPROLE_MOUNT: '../sys' }, /^VAULT_APPROLE_MOUNT is not the path/],
  [{ VAULT_ADDR: 'https://$(HOST_IP):8200' }, /^VAULT_ADDR holds \$\(HOST_IP\), .*define/],
  [{ VAULT_ROLE_ID: '$(ROLE_ID)' }, /^VAULT_ROLE_ID holds \$\(ROLE_ID\)/],
  [{ CREDENTIALS_PATH: '/secrets/$(POD_NAME)' }, /^CREDENTIALS_PATH holds \$\(POD_NAME\)/],
  [{ VAULT_ROLE_ID: '{"role_id": "1-2-3"}' }, /^VAULT_ROLE_ID holds JSON: write only/],
  [{ VAULT_ROLE_ID: 'Key  Value\nrole_id  1-2-3' }, /^VAULT_ROLE_ID holds several lines/],
  [{ ...PINNED, VAULT_CACERT: CA }, /^VAULT_CACERT holds the content of a file: mount/],
  [{ ...PINNED, VAULT_CACERT: CA.replaceAll('\n', ' ') }, /^VAULT_CACERT holds the content/],
  [{ TOKEN_FILE: '/run/secrets/boostport.com/ca.crt' }, /^TOKEN_FILE names the file of the CA/],
  [{ KEEP_RENEWING: 'yess' }, /^KEEP_RENEWING is neither true nor false: use one of the two$/],
  [{ KEEP_RENEWING: 'true', RETRIEVE_TOKEN: 'false' }, /^KEEP_RENEWING is true, but no token/],
] satisfies [Environment, RegExp][]) {
  test(`S28 ${JSON.stringify(environment)} is refused, and the error names only that variable`, () => {
    const found = problems(environment);
    assert.equal(found.length, 1);
    assert.match(found[0] ?? '', problem);
  });
}

test('S28 all problems are reported at once', () => {
  const bad = {
    VAULT_ROLE_ID: '',
    TIMEOUT: 'x',
    LISTEN_PORT: 'x',
    LOG_LEVEL: 'x',
    VAULT_ADDR: 'x',
  };
  assert.deepEqual(
    problems(bad).map((text) => text.split(' ')[0]),
    ['VAULT_ROLE_ID', 'VAULT_ADDR', 'TIMEOUT', 'LOG_LEVEL', 'LISTEN_PORT'],
  );
});

test('S24 with VAULT_ADDR alone, there is no namespace, the mount is approle, the system’s CAs count, and any role is accepted', () => {
  assert.deepEqual(good(PINNED).settings.fixedVault, {
    address: 'https://vault:8200',
    ca: undefined,
    caFile: undefined,
    serverName: undefined,
    namespace: undefined,
    mount: 'approle',
    role: undefined,
  });
});

test('S24 every pin is accepted, and the role is spelled as in Vault', () => {
  const fixedVault = {
    VAULT_CACERT: '/ca.pem',
    VAULT_NAMESPACE: 'team/a',
    VAULT_APPROLE: 'MyRole',
    VAULT_APPROLE_MOUNT: '/team/approle/',
  };
  assert.deepEqual(good({ ...PINNED, ...fixedVault }).settings.fixedVault, {
    address: 'https://vault:8200',
    ca: CA,
    caFile: '/ca.pem',
    serverName: undefined,
    namespace: 'team/a',
    mount: 'team/approle',
    role: 'myrole',
  });
});

for (const [variable, value] of [
  ['VAULT_CACERT', '/ca.pem'],
  ['VAULT_NAMESPACE', 'team'],
  ['VAULT_APPROLE', 'web'],
  ['VAULT_APPROLE_MOUNT', 'approle'],
] as const) {
  test(`S24 ${variable} without VAULT_ADDR is refused`, () => {
    assert.deepEqual(problems({ [variable]: value }), [
      `${variable} is set without VAULT_ADDR: it applies only with a fixed address for Vault`,
    ]);
  });
}

test('S24 missing pins and a pinned http address cause a warning, https does not', () => {
  assert.match(good({}).warnings.join(), /VAULT_ADDR is not set: anyone who can reach this port/);
  assert.match(good({ VAULT_ADDR: 'HTTP://vault' }).warnings.join(), /VAULT_ADDR is http/);
  assert.deepEqual(good(PINNED).warnings, []);
});

const WRITTEN: readonly [Environment, Partial<Settings>][] = [
  [{ RETRIEVE_TOKEN: 'true', UNWRAP_SECRET: 'true' }, { mode: 'token' }],
  [{ RETRIEVE_TOKEN: 'anything' }, { mode: 'token' }],
  [{ RETRIEVE_TOKEN: 'false' }, { mode: 'secret-id' }],
  [{ RETRIEVE_TOKEN: 'False', UNWRAP_SECRET: 'TRUE' }, { mode: 'secret-id' }],
  [{ RETRIEVE_TOKEN: 'FALSE', UNWRAP_SECRET: 'fAlse' }, { mode: 'wrapped-secret-id' }],
  [{ KEEP_RENEWING: 'True' }, { keepRenewing: true }],
  [{ KEEP_RENEWING: 'false' }, { keepRenewing: false }],
  [{ TIMEOUT: '1h2m3.5s' }, { timeoutMs: 3_723_500 }],
  [{ TIMEOUT: '90s' }, { timeoutMs: 90_000 }],
  [{ TIMEOUT: '1ms' }, { timeoutMs: 1 }],
  [{ TIMEOUT: '2562047h' }, { timeoutMs: 2_562_047 * 3_600_000 }],
  [{ CREDENTIALS_MODE: '0444' }, { credentialsMode: 0o444 }],
  [{ CREDENTIALS_MODE: '0400' }, { credentialsMode: 0o400 }],
  [{ CREDENTIALS_MODE: '640' }, { credentialsMode: 0o640 }],
  [{ CREDENTIALS_MODE: '0o640' }, { credentialsMode: 0o640 }],
  [{ CREDENTIALS_MODE: '416' }, { credentialsMode: 0o640 }],
  [{ CREDENTIALS_MODE: '292' }, { credentialsMode: 0o444 }],
  [{ CREDENTIALS_MODE: '0664' }, { credentialsMode: 0o664 }],
  // As written by people, Compose files, and editors of Secrets.
  [{ VAULT_ROLE_ID: ' 1-2-3\r\n' }, { roleId: '1-2-3' }],
  [{ VAULT_ROLE_ID: '\u{feff}"1-2-3"' }, { roleId: '1-2-3' }],
  [{ CREDENTIALS_PATH: "'/secrets'\n" }, { credentialsPath: '/secrets' }],
  [{ CREDENTIALS_MODE: '444 ' }, { credentialsMode: 0o444 }],
  [{ TIMEOUT: '"90s"\n' }, { timeoutMs: 90_000 }],
  [{ LOG_LEVEL: 'WARN\n' }, { logLevel: 'warn' }],
  [{ LISTEN_PORT: '"50001"' }, { listenPort: 50_001 }],
  [{ LISTEN_ADDRESS: '[::1]' }, { listenAddress: '::1' }],
  [{ KEEP_RENEWING: 'yes\n' }, { keepRenewing: true }],
  [{ KEEP_RENEWING: '0' }, { keepRenewing: false }],
  [{ RETRIEVE_TOKEN: 'false\n' }, { mode: 'secret-id' }],
  [{ TOKEN_FILE: '/home/app/token\n' }, { tokenFile: '/home/app/token' }],
];

for (const [environment, expected] of WRITTEN) {
  test(`${JSON.stringify(environment)} means ${JSON.stringify(expected)}`, () => {
    assert.partialDeepStrictEqual(good(environment).settings, expected);
  });
}

const PINS: readonly [Environment, object][] = [
  [{ VAULT_ADDR: 'https://vault:8200/v1/' }, { address: 'https://vault:8200' }],
  [{ VAULT_APPROLE_MOUNT: 'auth/team/approle/' }, { mount: 'team/approle' }],
  [{ VAULT_APPROLE: 'Web\n' }, { role: 'web' }],
  [{ VAULT_NAMESPACE: ' team/a' }, { namespace: 'team/a' }],
  [{ VAULT_CACERT: '/ca.pem\n' }, { ca: CA }],
  [{ VAULT_CACERT: '/ca.pem', VAULT_CACERT_BYTES: 'x' }, { ca: CA }],
];

for (const [environment, expected] of PINS) {
  test(`S24 the pin ${JSON.stringify(environment)} is corrected`, () => {
    const { fixedVault } = good({ ...PINNED, ...environment }).settings;
    assert.deepEqual({ ...fixedVault, ...expected }, fixedVault);
  });
}

test('a CREDENTIALS_MODE of 420 keeps its meaning, with a warning that explains 0644', () => {
  const { settings, warnings } = good({ CREDENTIALS_MODE: '420' });
  assert.equal(settings.credentialsMode, 0o420);
  assert.match(warnings.join(), /CREDENTIALS_MODE is read as octal, .*write 0644/);
  assert.doesNotMatch(good({ CREDENTIALS_MODE: '0420' }).warnings.join(), /CREDENTIALS_MODE/);
});

test('a TOKEN_FILE with the path of vault-token keeps the JSON there, and causes a warning', () => {
  for (const folder of ['/run', '/var/run']) {
    const tokenFile = `${folder}/secrets/boostport.com/vault-token`;
    const { settings, warnings } = good({ TOKEN_FILE: tokenFile });
    assert.equal(settings.tokenFile, undefined);
    assert.match(warnings.join(), /^TOKEN_FILE names vault-token, .*boostport.com\/token/);
  }
});

test('an address that ends in /v1 is kept, with a warning', () => {
  const { settings, warnings } = good({ VAULT_ADDR: 'https://proxy/vault/v1' });
  assert.equal(settings.fixedVault?.address, 'https://proxy/vault/v1');
  assert.match(warnings.join(), /^VAULT_ADDR ends in \/v1/);
});

test('a client certificate is read with its key, without VAULT_ADDR, too', () => {
  const { clientCertificate } = good(CLIENT).settings;
  const { first, ...names } = clientCertificate ?? assert.fail('there is none');
  assert.deepEqual(names, { certFile: '/client.crt', keyFile: '/client.key' });
  assert.deepEqual([first.chain.trim(), first.key.reveal()], [OWN.certificate.trim(), OWN.key]);
});

test('a client certificate without its key, or with another one, is refused', () => {
  const { VAULT_CLIENT_CERT, VAULT_CLIENT_KEY } = CLIENT;
  assert.deepEqual(problems({ VAULT_CLIENT_CERT }), [
    'VAULT_CLIENT_CERT is set without VAULT_CLIENT_KEY: set both, or neither',
  ]);
  assert.deepEqual(problems({ VAULT_CLIENT_KEY }), [
    'VAULT_CLIENT_KEY is set without VAULT_CLIENT_CERT: set both, or neither',
  ]);
  assert.deepEqual(problems({ ...CLIENT, VAULT_CLIENT_KEY: '/other.key' }), [
    'VAULT_CLIENT_KEY names a file that holds the key of another certificate',
  ]);
  assert.deepEqual(problems({ ...CLIENT, VAULT_CLIENT_CERT: '/empty.pem' }), [
    'VAULT_CLIENT_CERT names a file that holds no PEM certificate',
  ]);
});

test('STATE_PATH needs a token, a pinned Vault, and a folder that the app does not get', () => {
  const sidecar = { ...PINNED, KEEP_RENEWING: 'true', STATE_PATH: '/state' };
  assert.equal(good(sidecar).settings.statePath, '/state');
  assert.equal(good({ ...sidecar, KEEP_RENEWING: '' }).settings.statePath, '/state');
  const withoutToken = { ...sidecar, KEEP_RENEWING: '', RETRIEVE_TOKEN: 'false' };
  assert.match(problems(withoutToken).join(), /^STATE_PATH.*no token is retrieved/);
  assert.match(problems({ ...sidecar, VAULT_ADDR: '' }).join(), /STATE_PATH needs VAULT_ADDR/);
  for (const STATE_PATH of ['/run/secrets/boostport.com', '/var/run/secrets/boostport.com/a']) {
    assert.match(problems({ ...sidecar, STATE_PATH }).join(), /the app could read the token/);
  }
});

test("the revision comes from either label, and VERSIONS_PATH is ignored with a warning where it can't work", () => {
  const keeping = {
    ...PINNED,
    REPORT_VERSIONS: 'true',
    VERSIONS_PATH: '/versions',
    CONTROLLER_REVISION_HASH: 'db-1',
  };
  for (const [POD_TEMPLATE_HASH, hash] of [
    ['', 'db-1'],
    ['abc', 'abc'],
  ]) {
    const { settings, warnings } = good({ ...keeping, POD_TEMPLATE_HASH });
    assert.deepEqual([settings.revision, warnings], [{ versionsPath: '/versions', hash }, []]);
  }
  for (const [change, reason] of [
    [{ KEEP_RENEWING: 'true' }, 'with a sidecar'],
    [{ STATE_PATH: '/state' }, 'with a sidecar'],
    [{ REPORT_VERSIONS: '' }, 'without REPORT_VERSIONS'],
    [{ CONTROLLER_REVISION_HASH: '' }, 'while POD_TEMPLATE_HASH and'],
  ] as const) {
    const { settings, warnings } = good({ ...keeping, ...change });
    assert.equal(settings.revision, undefined);
    assert.match(warnings.join(), new RegExp(`^VERSIONS_PATH has no effect ${reason}`));
  }
});
