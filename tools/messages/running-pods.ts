import { eventReporter } from '../../src/controller/freshness/event-reporter.ts';
import {
  problemsWithoutSidecar,
  problemsWithSidecar,
  type Replacement,
} from '../../src/controller/freshness/problems.ts';
import type { HeldSecrets } from '../../src/controller/pods/held-secrets.ts';
import type { EntryDetails } from '../../src/shared/wire/entry-problem.ts';
import type { Expiry } from '../../src/shared/wire/expiry.ts';
import type { ProblemReason } from '../../src/shared/wire/problems/reported-by-pods.ts';
import {
  type LeadersReason,
  type RunningProblem,
  TOKEN_RISKS,
  type TokenRisk,
} from '../../src/shared/wire/problems/running-pods.ts';
import { type EntryCause, explainForWriter } from '../../src/shared/wire/problems/writer-causes.ts';
import { encodeProbeWarning, type SecretProblem } from '../../src/shared/wire/secret-problem.ts';
import { parseVersions } from '../../src/shared/wire/versions.ts';
import { keysOf, type Message, type Section, writtenBy } from './section.ts';

const POD = { uid: 'uid', namespace: 'shop', name: 'web-7d4b9c6f5-x2k8p', role: 'shop' };
export const NOW = Date.parse('2026-03-02T09:30:00Z');
const TOKEN = { accessor: '', ttlSeconds: 3_600 };
const REPORT = parseVersions('\n["versions"]');

const NAMES: Readonly<Record<ProblemReason, readonly string[]>> = {
  expired: ['db.json'],
  revoked: ['db.json'],
  'replacement-has-quote': ['DB_PASSWORD'],
  'variable-expired': ['DB_USER', 'DB_PASSWORD'],
  denied: ['api-key'],
  missing: ['DB_PASSWORD'],
  rejected: ['tls.crt', 'tls.key'],
  unusable: ['API_KEY'],
  'vault-unavailable': ['db.json'],
  'engine-unavailable': ['db.json'],
  'over-limit': ['keystore.p12'],
  'token-lost': ['API_KEY'],
  'too-large': ['keystore.p12'],
  'write-failed': ['db.json'],
  'engine-changed': ['api-key'],
  'renewal-denied': ['db.json'],
  'notify-failed': ['db.json'],
  'deletion-scheduled': ['api-key'],
  'entry-missing': ['Secret registry'],
  'entry-unusable': ['Secret registry'],
  'secret-not-owned': ['Secret shop/registry'],
  'secret-not-equal': ['Secret shop/db'],
  'secret-type-differs': ['Secret shop/db'],
  'secret-not-written': ['Secret shop/registry'],
  'api-server-unavailable': ['Secret shop/registry'],
  'secret-contested': ['Secret shop/db'],
  'secret-has-owner': ['Secret shop/db'],
  'ca-expires': ['tls.crt', 'tls.key'],
  'connection-expires': ['VAULT_CACERT'],
  'restart-postponed': ['API_KEY'],
  'variable-outdated': ['API_KEY'],
  'variable-expires': ['DB_USER', 'DB_PASSWORD'],
  'variable-empty': ['API_KEY'],
};

/** The variants of the reasons that have details. */
const DETAILS: Readonly<Partial<Record<ProblemReason, readonly Partial<SecretProblem>[]>>> = {
  'secret-not-equal': [{ keys: ['password', '_raw'] }],
  'secret-contested': [
    { keys: ['uri'], editors: ['postgres-operator'] },
    { editors: ['shop/other-release'] },
    { keys: ['password'] },
  ],
};

const ENTRY_CAUSES: Readonly<
  Record<EntryCause, readonly [ProblemReason, dataKey?: string, field?: string]>
> = {
  'missing-field': ['entry-unusable', 'url', 'password'],
  'no-fields': ['entry-unusable'],
  'invalid-field-name': ['entry-unusable'],
  'invalid-value': ['entry-unusable', 'keystore'],
  'invalid-source': ['entry-unusable', 'password'],
  'null-field': ['entry-unusable', 'password'],
  'helm-escape': ['entry-unusable', 'password'],
  'invalid-template': ['entry-unusable', 'uri'],
  'template-failed': ['entry-unusable', 'uri'],
  leased: ['entry-unusable'],
  generated: ['entry-unusable', 'password'],
  'split-certificate': ['entry-unusable'],
  'key-mismatch': ['entry-unusable'],
  'not-pem': ['entry-unusable', 'tls.key'],
  'not-json': ['entry-unusable', '.dockerconfigjson'],
  'required-key': ['entry-unusable', 'tls.crt'],
  'not-docker-config': ['entry-unusable', '.dockerconfigjson'],
  'no-credentials': ['entry-unusable', '.dockerconfigjson'],
  'not-ssh-key': ['entry-unusable', 'ssh-privatekey'],
  'reads-too-much': ['entry-unusable'],
  'not-for-all': ['entry-unusable'],
  'no-login': ['rejected'],
  'denied-to-writer': ['denied'],
  'too-large': ['secret-not-written'],
  immutable: ['secret-not-written'],
  quota: ['secret-not-written'],
  'namespace-terminating': ['secret-not-written'],
  'no-access': ['secret-not-written'],
};

type InOtherSamples = TokenRisk | 'revoked' | 'writer-missing' | 'token-not-renewed';

/** @param names replaces the files and variables in the leader's Events */
export function runningPods(names?: readonly string[]): Section[] {
  const reported = keysOf(NAMES).flatMap((reason) =>
    (DETAILS[reason] ?? [{}]).flatMap((details) =>
      withSidecar({ problems: [{ reason, names: names ?? NAMES[reason], time: NOW, ...details }] }),
    ),
  );
  const token = { ...TOKEN, secretTtlSeconds: 3_600, expiring: names ?? ['tls.crt', 'tls.key'] };
  // `token-not-renewed` and `unconfirmed` get no Event.
  const found: Record<Exclude<LeadersReason, InOtherSamples>, RunningProblem[]> = {
    'secret-expires': [
      ...withoutSidecar({ token, deliveredAt: NOW }),
      ...withVariables({ ...token, expiring: names ?? ['DB_USER', 'DB_PASSWORD'] }, 'all'),
      ...withVariables({ ...token, expiring: names ?? ['tls.key', 'DB_PASSWORD'] }, 'some'),
    ],
    'secret-not-renewed': [undefined, REPORT].flatMap((report) =>
      withoutSidecar({ token, report }),
    ),
    'secret-renewal-failing': withSidecar({ secretMs: 60_000 }),
    'token-renewal-failing': withSidecar({ tokenMs: 60_000 }),
  };
  const risks = keysOf(TOKEN_RISKS)
    .filter((risk) => risk !== 'unconfirmed')
    .flatMap((risk) => withoutSidecar({}, risk));
  const probe = encodeProbeWarning([{ reason: 'missing', names: NAMES.missing, time: NOW }]);
  return [
    { title: 'A running pod reports a stale secret', messages: reported.flatMap(warningOf) },
    { title: "A writer reports an entry's problem", messages: entryWarnings(names) },
    {
      title: "The kubelet repeats each of those, after its own words about the sidecar's probe",
      messages: [{ sample: 'missing', reason: 'ProbeWarning', message: probe }],
    },
    {
      title: 'A secret or token is not renewed',
      messages: [...Object.values(found).flat(), ...risks].flatMap(warningOf),
    },
    {
      title: 'A running pod recovers',
      messages: eventsOf('recovered', [reported.slice(0, 1), []]).slice(1),
    },
  ];
}

function entryWarnings(names: readonly string[] = ['Secret shop/db']): Message[] {
  const warning = (
    reason: ProblemReason,
    variant: string,
    details: EntryDetails,
    namespace = 'shop',
  ) => {
    const problems = [
      { reason, names, secrets: ['shop/db'], time: NOW, entry: { key: 'db', ...details } },
    ];
    return withSidecar({ problems }, { ...POD, namespace, name: 'secrets-writer-5c8d7b9f4-q7m2z' })
      .flatMap(warningOf)
      .map((message) => ({ ...message, sample: `${reason}, ${variant}` }));
  };
  return [
    ...keysOf(NAMES)
      .filter((reason) => explainForWriter(reason, {}))
      .flatMap((reason) => warning(reason, 'writer', {})),
    ...(['denied', 'entry-missing'] as const).flatMap((reason) =>
      warning(
        reason,
        'shared writer, no Secret',
        { key: 'shop.db', isAbsent: true },
        'vault-secrets',
      ),
    ),
    ...keysOf(ENTRY_CAUSES).flatMap((cause) => {
      const [reason, dataKey, field] = ENTRY_CAUSES[cause];
      return warning(reason, cause, { cause, dataKey, field });
    }),
  ];
}

/** The warning on a pod with rollouts whose lease is running out. */
export function expiringPod(sample: string, replacement: Replacement): Message[] {
  const expiring = ['DB_USER', 'DB_PASSWORD'];
  const token = { ...TOKEN, secretTtlSeconds: 3_600, expiring, use: 'none' } as const;
  return withoutSidecar({ token, report: REPORT }, undefined, replacement)
    .flatMap(warningOf)
    .map((message) => ({ ...message, sample }));
}

function withSidecar(expiry: Expiry, pod = POD): RunningProblem[] {
  const state = { target: undefined, isReady: true, restartCount: 0, appStartedAt: 0 };
  return problemsWithSidecar({ ...pod, kind: 'sidecar', ...state }, { ...expiry, at: NOW });
}

function withoutSidecar(
  changes: Partial<HeldSecrets>,
  risk?: TokenRisk,
  replacement?: Replacement,
): RunningProblem[] {
  const held = { token: TOKEN, deliveredAt: NOW - 55 * 60_000, ...changes };
  const keepAlive = risk && { outlook: () => ({ risk, endsAt: NOW }) };
  const problems = problemsWithoutSidecar(
    { ...POD, kind: 'no-sidecar', held, appRenewsToken: false },
    keepAlive,
    NOW,
    replacement,
  );
  return problems === 'unknown' ? [] : problems;
}

function withVariables(
  token: NonNullable<HeldSecrets['token']>,
  expiringVariables: 'all' | 'some',
): RunningProblem[] {
  const held = { token, deliveredAt: NOW };
  const problems = problemsWithoutSidecar(
    { ...POD, kind: 'no-sidecar', held, appRenewsToken: false, expiringVariables },
    undefined,
    NOW,
  );
  return problems === 'unknown' ? [] : problems;
}

function warningOf(problem: RunningProblem): Message[] {
  return eventsOf(problem.reason, [[problem]]).map((message) => ({ ...message, problem }));
}

/** @param checks the problems that the leader finds in each of its checks */
function eventsOf(sample: string, checks: readonly RunningProblem[][]): Message[] {
  return writtenBy(sample, (outputs) => {
    const reporter = eventReporter(outputs);
    for (const problems of checks) {
      reporter.update(POD, problems, NOW);
      reporter.reportDue(NOW);
    }
  });
}
