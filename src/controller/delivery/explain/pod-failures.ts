/**
 * Explains the problems that a pod reports itself. The pod's owner controls such a report. So its fields go into our own
 * sentences, and any free text stays between quotation marks that it cannot close.
 */
import {
  type AssignedAdvice,
  asking,
  forApp,
  forPlatform,
  forVaultAdmin,
  runnable,
} from '../../../shared/base/advice.ts';
import { type AssignedExplanation, inSentences, quoted } from '../../../shared/base/explanation.ts';
import { isTimeout, TIMEOUT_WORDS, timeoutRemedy } from '../../../shared/base/timeouts.ts';
import { MAX_MESSAGE_LENGTH } from '../../../shared/kube/events/events-api.ts';
import {
  saysBadCertificate,
  saysOverRateQuota,
  saysSealed,
  saysThrottled,
} from '../../../shared/vault/client/vault-error.ts';
import { type Diagnosis, fitText } from '../../../shared/wire/diagnosis.ts';
import { formatGrant, isConfigured } from '../../../shared/wire/grant.ts';
import { describeMistakes } from '../../../shared/wire/mistakes.ts';
import type { Result } from '../../../shared/wire/push-answer.ts';
import { RAISE_MEMORY_LIMIT } from '../../../shared/wire/raise-memory.ts';
import { contactIn } from '../../../shared/wire/released-sentences.ts';
import { type KnownSetup, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import type { FailureReason } from '../../../shared/wire/termination.ts';
import type { PodRef } from '../reporters/delivery-report.ts';

/** How the pod logs in, because some remedies depend on that. */
export type PodLogin = Partial<
  Pick<PodRef, 'namespace' | 'approle' | 'usesNamespaceRole' | 'vaultRole'>
>;

type FailedPod = PodLogin & Partial<Pick<PodRef, 'name' | 'outlastsCorrection'>>;

/** From a termination message, or from an answer to a push. */
interface ReportedFailure {
  readonly reason: FailureReason | Result;
  readonly message: string;
  readonly diagnosis?: Diagnosis | undefined;
}

export const SEALED: AssignedExplanation = {
  message: 'Vault is sealed',
  remedy: forPlatform`unseal it, so that pods can start`,
};

/** A pod keeps the CA and the server name that it was created with. */
export const CERTIFICATE_REMEDY = forPlatform`correct Vault's certificate; or correct the configured CA or server name, and then replace the pod (docs/how-to/new-ca.md#if-vaults-certificate-has-already-changed)`;

const NO_SECRETS = 'the pod cannot get its secrets';
const NO_VAULT = [
  'the pod cannot use Vault',
  forPlatform`check Vault, and the pod's connection to it`,
] as const;
const OVER_RATE_QUOTA = [
  'the pod is over a rate limit quota in Vault',
  forPlatform`find the quota with vault list sys/quotas/rate-limit, and write it again with a higher rate and all its other settings; that also ends a wait for its block_interval`,
] as const;
const THROTTLED = [
  "Vault or a proxy in front of it limits the pod's requests",
  forPlatform`raise the proxy's limit, or the quota in Vault (sys/quotas)`,
] as const;
const LOGGING_IN = ['the pod is logging in to Vault', forApp`wait`] as const;

const OUT_OF_MEMORY: AssignedExplanation = {
  message: 'the init container or sidecar was killed because it ran out of memory (OOMKilled)',
  remedy: forApp`${RAISE_MEMORY_LIMIT}`,
};

/** The reasons that come with a text from the pod. */
type QuotedReason = Exclude<ReportedFailure['reason'], 'out-of-memory'>;

/** Where there is no remedy, the pod's own text has one. */
type Wording = readonly [problem: string, remedy?: AssignedAdvice];

const WORDINGS: Readonly<Record<QuotedReason, Wording>> = {
  'bad-settings': ['the pod has an error in its manifest'],
  'login-refused': ['the pod cannot log in to Vault'],
  'no-credential': [
    'the pod did not get its Vault credential',
    forPlatform`search the controllers' log for this pod`,
  ],
  'secret-denied': [NO_SECRETS],
  'secret-missing': [NO_SECRETS],
  'secret-rejected': [NO_SECRETS],
  'secret-unusable': [NO_SECRETS],
  'write-failed': [NO_SECRETS],
  'vault-unavailable': NO_VAULT,
  'vault-unreachable': NO_VAULT,
  'bad-push': [
    'the pod does not understand the controller',
    forPlatform`use the same version of the controller and the init container`,
  ],
  'pin-mismatch': [
    'the pod disagrees with the controller about Vault or the role',
    forPlatform`compare the init container's VAULT_* variables with the controller's configuration`,
  ],
  'token-gone': [
    'the pod got a one-time credential that no longer works',
    forPlatform`check Vault's audit log to see who used it`,
  ],
  exchanged: LOGGING_IN,
  done: LOGGING_IN,
  busy: LOGGING_IN,
};

/** A rule in the policy of a namespace's role would give the secret to every namespace. */
const NO_SHARED_RULE = forApp`move the secret to the namespace's folder or see docs/how-to/access.md, and add no rule to the policy that all namespaces share`;

/** For a path that no grant can allow. Such a role gets neither the namespace's folder nor its grants. */
const ROLE_FOR_ONE_APP = forVaultAdmin`have a Vault administrator create the app's role, with a policy for all of the pod's secrets, and name the role in the annotation vault-approle (docs/explanation/logins.md#a-role-for-one-app); add no rule to the policy that all namespaces share`;

export function explainInitFailure(
  { reason, message, diagnosis = { text: message } }: ReportedFailure,
  pod: FailedPod,
  setup?: KnownSetup,
): AssignedExplanation {
  if (reason === 'out-of-memory') return OUT_OF_MEMORY;
  const { text, cause, mistakes } = diagnosis;
  const grant = grantRemedy(diagnosis, pod, setup);
  const hasSharedPolicy = pod.usesNamespaceRole && !pod.approle?.includes('.');
  const wantsSharedRule =
    hasSharedPolicy &&
    (mistakes?.some(({ kind }) => kind.endsWith('-rule')) ??
      (cause === 'missing-rule' || reason === 'secret-denied'));
  const deletion = reason === 'bad-settings' ? deletionRemedy(pod) : undefined;
  if (mistakes && !wantsSharedRule) return explainMistakes(diagnosis, grant ?? deletion);
  if (saysSealed(text)) return SEALED;
  if (isTimeout(cause)) {
    const remedy = asking('platform', timeoutRemedy(cause, 'the pod', 'Vault'));
    return { message: `the pod cannot reach Vault: ${TIMEOUT_WORDS[cause]}`, remedy };
  }

  const [problem, usualRemedy] = wordingFor(reason, diagnosis);
  const correction =
    deletion && asking(contactIn(text), forApp`correct that, if you haven't yet; ${deletion}`);
  const ownRemedy = reason === 'login-refused' ? loginRemedy(pod) : (correction ?? usualRemedy);
  const needsOwnRole = hasSharedPolicy && cause === 'needs-own-role';
  const remedy = needsOwnRole
    ? ROLE_FOR_ONE_APP
    : (grant ?? (wantsSharedRule ? NO_SHARED_RULE : ownRemedy));
  if (remedy === undefined)
    return { message: problem, remedy: asking(contactIn(text), `it reports ${quoted(text)}`) };
  const withText = (shown: string) => ({
    message: `${problem}, and reports ${quoted(shown)}`,
    remedy,
  });
  return withText(fitText(text, MAX_MESSAGE_LENGTH - inSentences(withText('')).length));
}

function deletionRemedy({
  namespace,
  name,
  outlastsCorrection,
}: FailedPod): AssignedAdvice | undefined {
  if (!outlastsCorrection) return undefined;
  return forApp`then delete the pod, because it keeps the error and its StatefulSet may not replace it: ${runnable(`kubectl delete pod ${name} -n ${namespace}`)}`;
}

function wordingFor(reason: QuotedReason, { text, cause }: Diagnosis): Wording {
  if (cause === 'old-kubelet') return ['the pod cannot get its variables on this node'];
  if (saysBadCertificate(text))
    return ["the pod cannot verify Vault's certificate", CERTIFICATE_REMEDY];
  if (!saysThrottled(text)) return WORDINGS[reason];
  return saysOverRateQuota(text) ? OVER_RATE_QUOTA : THROTTLED;
}

/** Names as many mistakes as fit into an Event together with their remedies. */
function explainMistakes(
  diagnosis: Diagnosis,
  lastStep: AssignedAdvice | undefined,
): AssignedExplanation {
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

export function grantRemedy(
  { grant }: Diagnosis,
  pod: PodLogin,
  setup: KnownSetup | undefined,
): AssignedAdvice | undefined {
  // A pod may suggest a grant only for its own namespace.
  if (!pod.usesNamespaceRole || grant === undefined || grant.namespace !== pod.namespace)
    return undefined;
  // Only Terraform can't look up the KV engines in Vault.
  const ownEngine = `${setup?.folder?.split('/')[0]}/`;
  const engines =
    setup?.managedBy === 'terraform' && grant.read.some((path) => !path.startsWith(ownEngine))
      ? 'list any other KV engine and its version under engines, '
      : '';
  if (isConfigured(grant, setup?.grants ?? []))
    return forVaultAdmin`the grant is in access.yaml, but not in effect in Vault: ${engines && `${engines}and `}have a Vault administrator ${setUpAgain(setup)}`;
  return forVaultAdmin`correct the path, or add "${formatGrant(grant)}" under grants in access.yaml, ${engines}and have a Vault administrator ${setUpAgain(setup, { needsFile: true })}`;
}

function loginRemedy({ vaultRole, usesNamespaceRole }: PodLogin): AssignedAdvice | undefined {
  if (vaultRole !== undefined) return undefined;
  return usesNamespaceRole
    ? forPlatform`to check what the login needs, run ${runnable('kubernetes-vault doctor')}`
    : forPlatform`compare VAULT_ROLE_ID with the role's role_id, and check whether failed logins have locked the role (user lockout)`;
}

/** For a pod that logs in by itself, and that the leader cannot ask. */
export function explainSilence({ namespace, name }: PodRef): AssignedExplanation {
  return {
    message:
      'the pod is waiting for Vault or for a secret, and the controllers cannot reach it to ask which',
    remedy: forApp`read its log with ${runnable(`kubectl logs -n ${namespace} ${name} -c kubernetes-vault`)}`,
  };
}
