/** What the controllers find out themselves about a pod that has not started. */

import {
  type IneligibleReason,
  isNormalAtStart,
} from '../../src/controller/delivery/eligibility.ts';
import type {
  DeliveryReport,
  PodRef,
} from '../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../src/controller/delivery/reporters/event-reporter.ts';
import {
  oldKubeletWarning,
  unreadableVariablesWarning,
} from '../../src/controller/freshness/variables.ts';
import { TIMEOUT_WORDS, TIMEOUTS } from '../../src/shared/base/timeouts.ts';
import { oldKubeletProblem } from '../../src/shared/wire/old-kubelet.ts';
import type { DELAYS as DELAY_ROWS } from '../../src/shared/wire/problems/starting/delays.ts';
import { INTERCEPTIONS } from '../../src/shared/wire/problems/starting/delays.ts';
import { MISSING_CAUSES } from '../../src/shared/wire/problems/starting/missing-container.ts';
import type { Symptom, SymptomOf } from '../../src/shared/wire/problems/starting-pods.ts';
import type { Result } from '../../src/shared/wire/push-answer.ts';
import type { KnownSetup } from '../../src/shared/wire/setup-remedy.ts';
import { namedRole, namespaceRole } from '../../test/support/delivery/roles.ts';
import { keysOf, type Message, type Section, sampleName, writtenBy } from './section.ts';

export const POD: PodRef = {
  uid: 'u',
  namespace: 'shop',
  name: 'web-6c9f-x2x7k',
  serviceAccount: 'web',
  ips: [],
};
export const NAMESPACE_POD: PodRef = { ...POD, approle: 'shop', usesNamespaceRole: true };

export function eventOf(sample: string, report: DeliveryReport, setup?: KnownSetup): Message[] {
  const notice = eventForReport(report, { managedBy: 'script', ...setup });
  const messages = writtenBy(sample, ({ write }) => notice && write(notice));
  return messages.map((message) => ({ ...message, report }));
}

const pod = POD;
const role = namedRole('web');
const address = '10.1.2.3:50000';
const fromVault = (status: number, words: string) =>
  `HTTP ${status} from https://vault:8200: ${words}`;
const DENIED = fromVault(403, 'permission denied');

const DETAILS: Readonly<Record<IneligibleReason, string>> = {
  'mirror-pod': '',
  'no-approle-annotation': '',
  'no-init-container-annotation': '',
  'annotated-late': '',
  'agent-not-injected': '',
  'init-container-absent': 'install',
  'init-container-not-running': 'install',
  'init-container-start-error':
    'failed to generate apparmor spec opts: apparmor profile not found shop',
  'init-image-unavailable': 'registry.example/team/kubernetes-vault-init:1.1.0',
  'init-image-broken': 'registry.example/team/kubernetes-vault-init:1.1.0',
  'init-container-obsolete':
    'the image registry.example/team/kubernetes-vault-init:1.1.0, but the admission policy now sets registry.example/team/kubernetes-vault-init:1.0.0',
  'no-ip': '',
  'unfit-ip': '127.0.0.1 is a loopback address',
  'bad-role-name': 'no role',
  'bad-port': '99',
  'not-authorized': 'web',
  'namespace-roles-off': '',
  'namespace-not-allowed': 'shop',
  'namespace-of-controllers': 'kubernetes-vault',
  'role-of-another-namespace': 'web',
  'role-outdated': 'group_previews',
  'sidecar-not-native': 'install',
  'own-login': 'web',
};

/** The other answers cause no Event. This `write-failed` is that of an older init container. */
const ANSWERS: Readonly<Record<Exclude<Result, 'exchanged' | 'busy' | 'done'>, string>> = {
  'bad-push': 'ttl is not a positive number of seconds',
  'pin-mismatch': 'the token is for auth/approle/role/web/secret-id, VAULT_APPROLE is office',
  'token-gone': 'Vault does not know the wrapping token',
  'login-refused': fromVault(400, 'invalid role or secret ID'),
  'vault-unreachable': 'connect ECONNREFUSED 10.96.0.20:8200',
  'write-failed':
    'Vault has no secret at secret/data/apps/shop/db: create it, correct the path, or mark its file [optional]',
};

const ANSWERED: readonly (Symptom & { variant?: string })[] = [
  ...keysOf(ANSWERS).map((reason) => ({ reason, text: ANSWERS[reason] })),
  {
    variant: 'rate limit',
    reason: 'vault-unreachable',
    cause: 'rate-quota',
    text: fromVault(429, 'request path "auth/approle/login": rate limit quota exceeded'),
  },
  {
    variant: 'proxy',
    reason: 'vault-unreachable',
    cause: 'throttled',
    text: fromVault(429, 'Too Many Requests'),
  },
];

/** The other reasons of the table's part come with reports of their own. */
type DelayReason = Exclude<
  keyof typeof DELAY_ROWS | 'mint-limit',
  'in-progress' | 'silent' | 'interception'
>;

type Details<One> = One extends unknown ? Omit<One, 'reason'> : never;

const DELAYS: {
  readonly [Reason in DelayReason]: readonly (Details<SymptomOf<Reason>> & { variant?: string })[];
} = {
  'vault-unavailable': [
    { variant: 'sealed', cause: 'sealed', detail: fromVault(503, 'Vault is sealed') },
    { variant: 'unreachable', detail: 'connect ECONNREFUSED 10.96.0.20:8200' },
    { cause: 'rate-quota', detail: fromVault(429, 'rate limit quota exceeded') },
    { variant: 'token-invalid', cause: 'token-invalid', detail: DENIED },
    ...TIMEOUTS.map((cause) => ({ detail: TIMEOUT_WORDS[cause], cause })),
  ],
  'role-missing': [role, namespaceRole('shop.ledger'), namespaceRole('group_previews')].map(
    (one) => ({
      role: one,
      hasMount: true,
      detail: fromVault(404, `role "${one.name}" does not exist`),
    }),
  ),
  'role-denied': [role, namespaceRole('shop')].map((one) => ({ role: one, detail: DENIED })),
  'role-rejected': [{ role, detail: fromVault(400, 'bind_secret_id is not set on the role') }],
  'mount-missing': [{ role: namespaceRole('shop'), detail: '' }],
  'role-not-created': [{ role: namespaceRole('shop'), detail: DENIED }],
  'not-listening': [
    { address, detail: 'ECONNREFUSED' },
    { variant: 'both ways', address, detail: TIMEOUT_WORDS['tcp-timeout'], isBothWays: true },
    { address, detail: TIMEOUT_WORDS['tls-timeout'], timeout: 'tls-timeout' },
  ],
  'foreign-answer': [{ status: 404, detail: 'Not Found' }],
  'no-answer': [
    { address, detail: 'the connection was closed' },
    { address, detail: TIMEOUT_WORDS['response-timeout'], timeout: 'response-timeout' },
  ],
  'not-finished': [{}],
  'keeps-running': [
    { isNativeSidecar: false },
    { variant: 'native sidecar', isNativeSidecar: true },
  ],
  'mint-limit': [{}, { after: { reason: 'login-refused', text: ANSWERS['login-refused'] } }],
  'address-shared': [{ address }],
};

const times = { minted: 8, pushed: 30, answered: 55, delivered: 174 };
const known = {
  pod,
  role: namespaceRole('shop'),
  accessor: undefined,
  containerStartedAt: undefined,
};

export const STARTING_PODS: readonly Section[] = [
  {
    title: 'A pod waits for its credential',
    messages: [
      ...[
        ...keysOf(DELAYS).flatMap((reason) =>
          DELAYS[reason].map((details) => ({ reason, ...details })),
        ),
        ...ANSWERED,
      ].flatMap(({ variant, ...symptom }) =>
        eventOf(sampleName(symptom.reason, variant), {
          kind: 'waiting',
          pod,
          role,
          symptom: symptom as Symptom,
        }),
      ),
      ...eventOf('ended', { kind: 'not-finished', pod, role, exitCode: 1 }),
      ...eventOf('killed', { kind: 'not-finished', pod, role, exitCode: 137 }),
      ...keysOf(INTERCEPTIONS).flatMap((certainty) =>
        eventOf(certainty, { kind: 'interception', certainty, ...known }),
      ),
    ],
  },
  {
    title: 'A pod gets no credential',
    messages: [
      ...keysOf(DETAILS)
        .filter((reason) => !isNormalAtStart(reason))
        .flatMap((reason) =>
          eventOf(reason, { kind: 'ineligible', pod, reason, detail: DETAILS[reason] }),
        ),
      ...(['namespaces', 'approles', 'serviceAccounts', 'hostNetwork'] as const).flatMap((key) => {
        const mismatch = { key, serviceAccount: 'web' };
        return eventOf(`not-authorized, ${key}`, {
          kind: 'ineligible',
          pod,
          reason: 'not-authorized',
          detail: 'web',
          mismatch,
        });
      }),
    ],
  },
  {
    title: 'A pod is missing the init container',
    messages: keysOf(MISSING_CAUSES).flatMap((cause) =>
      [{}, { secret: 'from-vault.db' }].flatMap((reference) =>
        eventOf(`${cause}, ${'secret' in reference ? 'reference' : 'annotation'}`, {
          kind: 'ineligible',
          pod,
          reason: 'no-init-container-annotation',
          detail: 'vault-env',
          cause,
          ...reference,
        }),
      ),
    ),
  },
  {
    title: 'A pod starts',
    messages: [
      ...eventOf('delivered', { kind: 'delivered', ...known, times }),
      ...eventOf('after a wait', { kind: 'delivered-by-another', ...known }),
      ...eventOf('after a wait, with vault-role', { kind: 'wait-ended', pod }),
      ...eventOf('manifest-warning', {
        kind: 'manifest-warning',
        pod,
        detail: 'vault-refresh has no effect without a sidecar',
      }),
      ...writtenBy('unreadable-variables', ({ write }) => write(unreadableVariablesWarning(pod))),
      ...writtenBy('old-kubelet', ({ write }) =>
        write(oldKubeletWarning(pod, oldKubeletProblem('v1.34.3', 'vault-env') ?? '')),
      ),
    ],
  },
];
