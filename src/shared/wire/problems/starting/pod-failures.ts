/**
 * The reasons that a pod reports itself, in a termination message or in its answer to a push. The pod's owner controls
 * such a report. So its fields go into our own sentences, and any free text stays between quotation marks that it cannot close.
 */

import {
  type AssignedAdvice,
  asking,
  type Contact,
  forApp,
  forPlatform,
  forVaultAdmin,
  runnable,
} from '../../../base/advice.ts';
import { inSentences, MAX_MESSAGE_LENGTH, quoted } from '../../../base/explanation.ts';
import { hasConnected, isTimeout, TIMEOUT_WORDS, timeoutRemedy } from '../../../base/timeouts.ts';
import { type Diagnosis, fitText } from '../../diagnosis.ts';
import { describeMistakes, ownerOfMistake } from '../../mistakes.ts';
import { RAISE_MEMORY_LIMIT } from '../../raise-memory.ts';
import { ownerOfRole } from '../../role-name.ts';
import type { Team } from '../problem.ts';
import { grantRemedy, hasRoleFromAccessFile } from './grant-remedy.ts';
import { type Circumstances, normal, type StartRow, stuck, type Words } from './row.ts';

/** `tokenUsed` comes with an answer to a push. */
export type Report = Diagnosis & { readonly tokenUsed?: boolean };

interface Wording {
  readonly message: string;
  /** If this is only a contact, the pod's own text has the remedy. */
  readonly remedy: AssignedAdvice | Contact;
  /** A step that follows the remedy for any mistake. */
  readonly lastStep?: AssignedAdvice | undefined;
  /** Without fields, the pod's text may suggest a rule for a Vault policy. */
  readonly isDenial?: true;
}

export const SEALED: Words = {
  message: 'Vault is sealed',
  remedy: forPlatform`unseal it, so that pods can start`,
  topic: '',
};

/** A pod keeps the CA and the server name that it was created with. */
export const CERTIFICATE_REMEDY = forPlatform`correct Vault's certificate; or correct the configured CA or server name, and then replace the pod (docs/how-to/vault-connection.md#if-vaults-certificate-has-already-changed)`;

const NO_SECRETS = 'the pod cannot get its secrets';
const NO_VAULT: Wording = {
  message: 'the pod cannot use Vault',
  remedy: forPlatform`check Vault, and the pod's connection to it`,
};
const LOGGING_IN = normal('platform', (report: Report, circumstances) =>
  explainReport(report, circumstances, {
    message: 'the pod is logging in to Vault',
    remedy: forApp`wait`,
  }),
);

export const POD_WITHOUT_VAULT = stuck('platform', (report: Report, circumstances) => {
  const { cause, mistakes, tokenUsed = false } = report;
  const isSilent = cause === undefined || (isTimeout(cause) && !hasConnected(cause));
  return {
    ...explainReport(report, circumstances, NO_VAULT),
    mayBeBlocked: mistakes?.some(({ kind }) => kind === 'no-answer') ?? isSilent,
    // A pod that has used up its token answers after one failed request. Any other has already retried for seconds.
    isUsuallyBrief: tokenUsed,
  };
});

export const POD_FAILURES = {
  'bad-settings': reported('app', ({ pod }) => {
    const message = 'the pod has an error in its manifest';
    if (!pod?.outlastsCorrection) return { message, remedy: 'nobody' };
    const lastStep = forApp`then delete the pod, because it keeps the error and its StatefulSet may not replace it: ${runnable(`kubectl delete pod ${pod.name} -n ${pod.namespace}`)}`;
    return { message, remedy: forApp`correct that, if you haven't yet; ${lastStep}`, lastStep };
  }),
  'login-refused': reported(
    // An app has no say in the login of its namespace's role.
    ({ pod }) => (pod?.usesNamespaceRole ? 'platform' : 'app'),
    (circumstances) => ({
      message: 'the pod cannot log in to Vault',
      remedy: loginRemedy(circumstances),
    }),
  ),
  'no-credential': reported('platform', () => ({
    message: 'the pod did not get its Vault credential',
    remedy: forPlatform`search the controllers' log for this pod`,
  })),
  'out-of-memory': stuck<Report>('app', () => ({
    message: 'the init container or sidecar was killed because it ran out of memory (OOMKilled)',
    remedy: forApp`${RAISE_MEMORY_LIMIT}`,
  })),
  'secret-denied': reported('app', () => ({
    message: NO_SECRETS,
    remedy: 'platform',
    isDenial: true,
  })),
  'secret-missing': reported('app', () => ({ message: NO_SECRETS, remedy: 'nobody' })),
  'secret-rejected': reported('app', () => ({ message: NO_SECRETS, remedy: 'nobody' })),
  'secret-unusable': reported('app', () => ({ message: NO_SECRETS, remedy: 'nobody' })),
  // A pod answers a push with this for any problem with a secret, so a mere text may be about an outage.
  'write-failed': reported(
    ({ isVaultAway }, { mistakes }) => (isVaultAway && !mistakes ? 'platform' : 'app'),
    () => ({ message: NO_SECRETS, remedy: 'nobody' }),
  ),
  'vault-unreachable': POD_WITHOUT_VAULT,
  'bad-push': reported('platform', () => ({
    message: 'the pod does not understand the controller',
    remedy: forPlatform`use the same version of the controller and the init container`,
  })),
  'pin-mismatch': reported('app', () => ({
    message: 'the pod disagrees with the controller about Vault or the role',
    remedy: forPlatform`compare the init container's VAULT_* variables with the controller's configuration`,
  })),
  'token-gone': reported('platform', () => ({
    message: 'the pod got a one-time credential that no longer works',
    remedy: forPlatform`check Vault's audit log to see who used it`,
  })),
  // The init container is logging in with a token from another push, or has already done so.
  exchanged: LOGGING_IN,
  done: LOGGING_IN,
  busy: LOGGING_IN,
};

/** These causes say more than the reason does, and none of them is the app's. */
const PLATFORM_CAUSES: Readonly<Partial<Record<NonNullable<Diagnosis['cause']>, Wording>>> = {
  'old-kubelet': { message: 'the pod cannot get its variables on this node', remedy: 'platform' },
  'bad-certificate': {
    message: "the pod cannot verify Vault's certificate",
    remedy: CERTIFICATE_REMEDY,
  },
  'rate-quota': {
    message: 'the pod is over a rate limit quota in Vault',
    remedy: forPlatform`find the quota with vault list sys/quotas/rate-limit, and write it again with a higher rate and all its other settings; that also ends a wait for its block_interval`,
  },
  throttled: {
    message: "Vault or a proxy in front of it limits the pod's requests",
    remedy: forPlatform`raise the proxy's limit, or the quota in Vault (sys/quotas)`,
  },
  'internal-error': NO_VAULT,
};

/** A row whose owner and words hold unless the report's cause or mistakes say otherwise. */
function reported(
  usualOwner: Team | ((circumstances: Circumstances, report: Report) => Team),
  wording: (circumstances: Circumstances) => Wording,
): StartRow<Report> {
  return stuck<Report>(
    (report, circumstances) => {
      const { cause, mistakes = [] } = report;
      const isOutage = cause === 'sealed' || isTimeout(cause);
      if (isOutage || (cause && cause in PLATFORM_CAUSES)) return 'platform';
      if (mistakes.some((mistake) => ownerOfMistake(mistake) === 'platform')) return 'platform';
      return typeof usualOwner === 'string' ? usualOwner : usualOwner(circumstances, report);
    },
    (report, circumstances) => explainReport(report, circumstances, wording(circumstances)),
  );
}

/** A rule in the policy of a namespace's role would give the secret to every namespace. */
const NO_SHARED_RULE = forApp`move the secret to the namespace's folder or see docs/how-to/access.md, and add no rule to the policy that all namespaces share`;

/** For a path that no grant can allow. Such a role gets neither the namespace's folder nor its grants. */
const ROLE_FOR_ONE_APP = forVaultAdmin`have a Vault administrator create the app's role, which every pod of the namespace can choose, with a policy for all of the pod's secrets, and name the role in the annotation vault-approle (docs/how-to/named-approles.md#a-role-for-one-app); add no rule to the policy that all namespaces share`;

/** A group's namespaces have no roles of their own. */
const ROLE_OUTSIDE_GROUP = forVaultAdmin`have a Vault administrator create a role for the pod's service account at a Kubernetes or JWT auth method, and name it in the annotation vault-role (docs/how-to/named-approles.md#an-existing-role); add no rule to the policy that all namespaces share`;

function roleOfItsOwn(approle = ''): AssignedAdvice {
  return ownerOfRole(approle).kind === 'group' ? ROLE_OUTSIDE_GROUP : ROLE_FOR_ONE_APP;
}

function explainReport(report: Report, circumstances: Circumstances, usual: Wording): Words {
  const { text, cause } = report;
  const { pod = {} } = circumstances;
  // The remedy for a missing grant is that grant. If the fields lack it, only the text has it.
  const lacksGrant = !report.grant && report.mistakes?.some(({ kind }) => kind === 'no-grant');
  const mistakes = lacksGrant ? undefined : report.mistakes;
  const grant = grantRemedy(report, circumstances);
  const hasSharedPolicy = hasRoleFromAccessFile(pod);
  const wantsSharedRule =
    hasSharedPolicy &&
    (mistakes?.some(({ kind }) => kind.endsWith('-rule')) ??
      (cause === 'missing-rule' || usual.isDenial));
  if (mistakes && !wantsSharedRule) return explainMistakes(report, grant ?? usual.lastStep);
  if (cause === 'sealed') return SEALED;
  if (isTimeout(cause)) {
    const remedy = asking('platform', timeoutRemedy(cause, 'the pod', 'Vault'));
    return { message: `the pod cannot reach Vault: ${TIMEOUT_WORDS[cause]}`, remedy };
  }

  const { message, remedy: ownRemedy } = (cause && PLATFORM_CAUSES[cause]) ?? usual;
  const needsOwnRole = hasSharedPolicy && cause === 'needs-own-role';
  const remedy = needsOwnRole
    ? roleOfItsOwn(pod.approle)
    : (grant ?? (wantsSharedRule ? NO_SHARED_RULE : ownRemedy));
  if (typeof remedy === 'string')
    return { message, remedy: asking(remedy, `it reports ${quoted(text)}`) };
  const withText = (shown: string) => ({
    message: `${message}, and reports ${quoted(shown)}`,
    remedy,
  });
  return withText(fitText(text, MAX_MESSAGE_LENGTH - inSentences(withText('')).length));
}

/** Names as many mistakes as fit into an Event together with their remedies. */
function explainMistakes(diagnosis: Diagnosis, lastStep: AssignedAdvice | undefined): Words {
  const { mistakes = [], more = 0 } = diagnosis;
  const { message, remedy } = describeMistakes(mistakes, diagnosis);
  const both = remedy && lastStep && forApp`${remedy}; ${lastStep}`;
  const explanation = { message, remedy: both || lastStep || remedy || NO_SHARED_RULE };
  if (mistakes.length === 0 || inSentences(explanation).length <= MAX_MESSAGE_LENGTH)
    return explanation;
  return explainMistakes(
    { ...diagnosis, mistakes: mistakes.slice(0, -1), more: more + 1 },
    lastStep,
  );
}

function loginRemedy({ pod }: Circumstances): Wording['remedy'] {
  if (pod?.vaultRole !== undefined) return 'platform';
  return pod?.usesNamespaceRole
    ? forPlatform`to check what the login needs, run ${runnable('kubernetes-vault doctor')}`
    : forPlatform`compare VAULT_ROLE_ID with the role's role_id, and check whether failed logins have locked the role (user lockout)`;
}
