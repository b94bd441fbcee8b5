/** What a starting pod reports itself. Each sample takes the way from the init container's error to the Event. */
import type { PodRef } from '../../src/controller/delivery/reporters/delivery-report.ts';
import { parseLines } from '../../src/pod/secrets/plan/grammar.ts';
import { parseVariableLine } from '../../src/pod/secrets/plan/variable-line.ts';
import { explainReadError } from '../../src/pod/secrets/read/read-errors.ts';
import { requestFor, WOULD_OVERWRITE } from '../../src/pod/secrets/read/request.ts';
import { compileGlob } from '../../src/shared/base/pattern.ts';
import { Secret } from '../../src/shared/base/secret.ts';
import { LateError, TIMEOUTS } from '../../src/shared/base/timeouts.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultError,
} from '../../src/shared/vault/client/vault-error.ts';
import { explainRefusedLogin } from '../../src/shared/vault/refused-login.ts';
import { diagnose } from '../../src/shared/wire/diagnosis.ts';
import { mergeErrors } from '../../src/shared/wire/merge-failures.ts';
import { isMissing, type Mistake, type MistakeKind } from '../../src/shared/wire/mistakes.ts';
import { EXAMPLE_FOLDER } from '../../src/shared/wire/namespace-folder.ts';
import { oldKubeletProblem } from '../../src/shared/wire/old-kubelet.ts';
import type { KnownSetup } from '../../src/shared/wire/setup-remedy.ts';
import {
  encodeFailure,
  type FailureReason,
  InitError,
  parseFailure,
} from '../../src/shared/wire/termination.ts';
import { keysOf, type Message, type Section } from './section.ts';
import { eventOf, NAMESPACE_POD, POD } from './starting-pods.ts';

const folder = 'secret/apps/shop/';
const path = `${folder}db`;
const creds = 'database/creds/shop';
const name = 'KEY';
const role = 'web';
const rule = 'secret/data/apps/shop/db';
const OWN_LOGIN_POD = { ...POD, vaultRole: role };

/** `no-grant` is among the failed reads, which add the grant. */
const MISTAKES: Readonly<
  Record<Exclude<MistakeKind, 'no-grant'>, readonly Omit<Mistake, 'kind'>[]>
> = {
  'missing-secret': [
    { name, path },
    { name: 'from-vault.db', path },
    { name: 'password', path: 'secret/show/apps/shop/db', suggestion: path },
    { name, path, secret: path, version: '2' },
    { name: 'all/', path: `${folder}*` },
  ],
  'folder-path': [{ path: `${folder}mail/` }],
  'missing-field': [
    { path, field: 'token' },
    { path, field: 'pasword', suggestion: 'password' },
    { path, field: 'USER', name: 'USER', suggestion: 'user' },
    { path, field: 'data' },
    { path, field: 'password', found: 'null' },
    { path, field: 'DB_*' },
  ],
  'missing-key': [{ path, field: 'admin-password', suggestion: 'password' }],
  'missing-role': [{ path: creds }],
  'denied-wildcard': [{ path: 'secret/shared/*' }],
  'unknown-field': [{ path: creds, field: 'host' }],
  'folder-denied': [{ path }],
  'no-read-rule': [{ path, role, rule }],
  'no-kv-rule': [{ path, role, rule }],
  'no-update-rule': [{ path: 'pki/issue/shop', role, rule: 'pki/issue/shop' }],
  'no-engine': [{ path: 'kv/db' }],
  'needs-data': [{ path }],
  'write-only': [{ path: 'pki/issue/shop' }],
  'read-only': [{ path: creds }],
  rejected: [{ path: creds }],
  'lease-quota': [{ path: creds }],
  'rate-limit': [{ path }],
  'engine-error': [{ path: creds }],
  'engine-timeout': [{ path: creds }],
  'no-answer': [{ path }],
  'port-in-use': [{}],
  'value-too-large': [{ name }],
  'value-binary': [{ name }],
  'value-with-quote': [{ name }],
  'value-with-crlf': [{ name }],
  'secrets-too-large': [{}],
  'line-without-field': [{ name, path }],
  'line-without-path': [{ name, folder }],
  'no-controller': [{}],
};

const SETUP: KnownSetup = {
  folder: 'secret/apps',
  namespaces: [compileGlob('*')],
  grants: [
    { namespaces: ['shop'], serviceAccounts: ['ledger'], read: ['secret/private/key'], write: [] },
  ],
};

const IN_GROUP: KnownSetup = {
  ...SETUP,
  groups: [{ name: 'stores', namespaces: ['sh*'], folder: 'secret/stores', read: [], write: [] }],
};

function reported(
  sample: string,
  error: InitError,
  pod: PodRef = NAMESPACE_POD,
  setup = SETUP,
): Message[] {
  const failure = parseFailure(encodeFailure(error));
  return eventOf(sample, { kind: 'init-waiting', pod, failure }, setup);
}

function mistaken(...mistakes: readonly Mistake[]): InitError {
  return new InitError('secret-unusable', {
    ...diagnose(...mistakes),
    waits: mistakes.every(isMissing),
  });
}

const missing = (secret: string): Mistake => ({
  kind: 'missing-secret',
  name: secret.toUpperCase(),
  path: folder + secret,
});

function failedRead(typed: string, error: VaultError, approle = 'shop'): InitError {
  const serviceAccountLogin = {
    gets: 'role-id',
    mount: '',
    role: '',
    jwtFile: '',
    namespace: 'shop',
    folder: approle === 'shop' ? folder : 'secret/stores/',
  } as const;
  return explainReadError(error, requestFor(typed), undefined, {
    role: approle,
    serviceAccountLogin,
  });
}

const DENIAL = new FinalVaultError('denied', '', '');
const denied = (typed: string) => failedRead(typed, DENIAL);
const deniedInGroup = (sample: string, typed: string) =>
  reported(
    sample,
    failedRead(typed, DENIAL, 'group_stores'),
    { ...NAMESPACE_POD, approle: 'group_stores' },
    IN_GROUP,
  );

function badLine(line: string): InitError {
  const problem = parseLines(line, 'variable', parseVariableLine).problems[0]?.problem ?? '';
  return new InitError(
    'bad-settings',
    `the annotation vault-env ${problem.replace(EXAMPLE_FOLDER, folder)}`,
  );
}

const refusedLogin = new InitError(
  'login-refused',
  explainRefusedLogin(
    new FinalVaultError('rejected', '', 'invalid role name', { reason: 'role-missing' }),
    {
      mount: 'kubernetes',
      role,
      jwt: new Secret(''),
    },
  ) ?? '',
);

const FAILURES: Readonly<Record<FailureReason, readonly InitError[]>> = {
  'bad-settings': [
    ...[
      'KEY',
      'KEY [optinal] = secret/a#b',
      'KEY = vault:secret/a#b',
      'A = secret/a#b B = secret/a#c',
    ].map(badLine),
    new InitError('bad-settings', {
      text: oldKubeletProblem('v1.34.3', 'vault-env') ?? '',
      cause: 'old-kubelet',
    }),
  ],
  'login-refused': [refusedLogin],
  'no-credential': [
    new InitError('no-credential', 'cannot listen on 10.9.9.9:50000: address not available'),
  ],
  'out-of-memory': [new InitError('out-of-memory', '')],
  'secret-denied': ['secret/apps/bank/db', 'secret/shop/db', 'team/mail', 'pki/issue/shop'].map(
    denied,
  ),
  'secret-missing': [],
  'secret-rejected': [new InitError('secret-rejected', `${path}: ${WOULD_OVERWRITE}`)],
  'secret-unusable': [
    new InitError('secret-unusable', 'cannot write tls.key: the field key is not base64'),
  ],
  'vault-unavailable': [
    ...(['sealed', 'connection-refused'] as const).map((reason) =>
      failedRead(path, new RetryableVaultError('unavailable', '', '', { reason })),
    ),
    ...TIMEOUTS.map((step) =>
      failedRead(
        path,
        new RetryableVaultError('unreachable', '', '', { cause: new LateError(step, 10_000) }),
      ),
    ),
  ],
  'write-failed': [
    new InitError('write-failed', 'cannot write /secrets (CREDENTIALS_PATH): it is full (ENOSPC)'),
  ],
};

export const POD_REPORTS: readonly Section[] = [
  {
    title: 'A starting pod has a common error',
    messages: [
      ...keysOf(MISTAKES).flatMap((kind) =>
        MISTAKES[kind].flatMap((details) => reported(kind, mistaken({ kind, ...details }), POD)),
      ),
      ...reported('in a Job', new InitError('secret-missing', diagnose(missing('api')))),
      ...reported(
        'three errors',
        mistaken(missing('api'), missing('mail'), {
          kind: 'missing-field',
          path,
          field: 'pasword',
          suggestion: 'password',
        }),
      ),
      ...reported(
        'missing and denied',
        mergeErrors(mistaken(missing('api')), denied('secret/shared/a'), denied('secret/shared/b')),
      ),
      ...reported(
        '100 errors',
        mistaken(...Array.from({ length: 100 }, (_, at) => missing(`key_${at}`))),
      ),
    ],
  },
  {
    title: 'A starting pod reports another problem',
    messages: [
      ...keysOf(FAILURES).flatMap((reason) =>
        FAILURES[reason].flatMap((error) => reported(reason, error)),
      ),
      ...reported(
        'bad certificate',
        new InitError('vault-unavailable', {
          text: 'the certificate of https://vault:8200 leads to a root that is not trusted here',
          cause: 'bad-certificate',
        }),
      ),
      ...reported('bad-settings, in a StatefulSet', badLine('KEY'), {
        ...NAMESPACE_POD,
        outlastsCorrection: true,
      }),
      ...reported('secret-denied, with the account default', denied('secret/shared/mail'), {
        ...NAMESPACE_POD,
        serviceAccount: 'default',
      }),
      ...reported("secret-denied, another account's", denied('secret/private/key')),
      ...reported('secret-denied, with an outdated role', denied('secret/private/key'), {
        ...NAMESPACE_POD,
        serviceAccount: 'ledger',
      }),
      ...deniedInGroup('secret-denied, in a group', 'secret/shared/mail'),
      ...reported('no grant can allow it', denied('identity/oidc/token/app')),
      ...deniedInGroup('no grant can allow it, in a group', 'identity/oidc/token/app'),
      ...reported('login-refused, with vault-role', refusedLogin, OWN_LOGIN_POD),
      ...eventOf('silent, with vault-role', {
        kind: 'init-waiting',
        pod: OWN_LOGIN_POD,
        failure: undefined,
      }),
      ...eventOf('silent, after it has answered', {
        kind: 'init-waiting',
        pod: NAMESPACE_POD,
        failure: { reason: 'silent', hasStoppedAnswering: true },
      }),
    ],
  },
];
