/** The problems of running pods, of their tokens, and of writers. Only the leader and the doctor load the rows in this file. */
import {
  forApp,
  forNamespaceAdmin,
  forPlatform,
  type Remedy,
  runnable,
} from '../../base/advice.ts';
import { formatTime } from '../../base/duration.ts';
import { type Explanation, quoted } from '../../base/explanation.ts';
import { ANNOTATION } from '../annotations.ts';
import type { EntryDetails } from '../entry-problem.ts';
import type { Problem } from './problem.ts';
import {
  ADD_ON_CHANGE,
  CHOOSE_ON_EXPIRY,
  type ProblemReason,
  REPORTED_BY_PODS,
  type RunningRow,
  row,
} from './reported-by-pods.ts';

export type TokenRisk = keyof typeof TOKEN_RISKS;
export type LeadersReason = keyof typeof FOUND_BY_LEADER;
export type RunningReason = ProblemReason | LeadersReason;

export interface RunningProblem
  extends Problem<RunningReason>,
    Pick<RunningRow<never>, 'isRevoked' | 'isForecast' | 'isOverdue'> {
  /** The label of a metric, which selects the alert. It is the severity, but an overdue secret is `at-risk` until it expires. */
  readonly impact: 'broken' | 'at-risk' | 'notice';
  /** For a writer: the details of its entry, and the affected Secrets as `NAMESPACE/NAME`. */
  readonly entry?: EntryDetails | undefined;
  readonly secrets?: readonly string[] | undefined;
  /** The pod relies on being replaced before its secret ends, and this is why that won't happen without someone's help. */
  readonly obstacle?: Obstacle | undefined;
  /** Shown by the status page and `doctor`, but not in Events or metrics, because it may be wrong or a duplicate. */
  readonly skipsEventsAndMetrics?: true;
}

/** The fields are labels of a metric, so that an alert can name them. */
export interface Obstacle {
  /** Such as `statefulset/db`. */
  readonly workload: string;
  readonly reason: string;
  /** The pod, budget or quota that the reason is about, or ''. */
  readonly subject: string;
}

/** An overdue renewal counts as a problem before the end, while there is still time to act. */
const OVERDUE = { severity: 'problem', owner: 'platform', isOverdue: true } as const;

/** Why the controllers can't make a token last as long as its pod. */
export const TOKEN_RISKS = {
  'no-accessor': row<void>({ ...OVERDUE, owner: 'app' }, () => ({
    message:
      "the controllers cannot renew the pod's token, because the init container has not reported its accessor",
    remedy: forPlatform`update that container's image and remove its terminationMessagePath, or set the annotation ${ANNOTATION.keepAlive} to "false"`,
  })),
  batch: row<void>(OVERDUE, () => ({
    message: 'the pod has a batch token, which cannot be renewed or revoked',
    remedy: forPlatform`set token_type=service on the AppRole, and recreate the pod`,
  })),
  'no-period': row<void>(OVERDUE, () => ({
    message: "the pod's token has no period, so it expires at its maximum TTL",
    remedy: forPlatform`set token_period on the AppRole, and recreate the pod`,
  })),
  limited: row<void>(OVERDUE, () => ({
    message: "the pod's token has a limit that renewals do not extend",
    remedy: forPlatform`remove token_explicit_max_ttl and token_num_uses from the AppRole, and recreate the pod`,
  })),
  unconfirmed: row<void>(OVERDUE, () => ({
    message:
      'Vault does not confirm that the token belongs to this pod and role, so the controllers do not renew it',
    remedy: forApp`recreate the pod if it started before tokens.keepAlive was set, or while it opted out`,
  })),
  gone: row<void>({ ...OVERDUE, isRevoked: true }, () => ({
    message: "the pod's token has expired, was revoked, or was lost in a restore of Vault",
    remedy: forApp`if the app has lost its access, check that a new pod gets its secrets, and only then recreate this one; if the app revokes its token on purpose, set the annotation ${ANNOTATION.keepAlive} to "false"`,
  })),
  failing: row<void>(OVERDUE, () => ({
    message: "the controllers' requests to Vault about the pod's token are failing",
    remedy: forPlatform`check that the AppRole still exists, and run ${runnable('kubernetes-vault doctor')}`,
  })),
};

interface ExpiringSecret {
  /** The affected files and variables, as a list for the message. */
  readonly names: string;
  readonly endsAt: number;
  readonly hasExpired: boolean;
  /** For a pod with rollouts, the advice of rollouts and healing. */
  readonly untilReplaced: Remedy | undefined;
  readonly pod: { readonly expiringVariables?: 'all' | 'some'; readonly ignoresExpiry?: boolean };
}

interface MissingWriter
  extends Readonly<Record<'namespace' | 'name' | 'release' | 'selector', string>> {
  readonly isClusterWriter: boolean;
  readonly isScaledToZero: boolean;
  readonly refusal: string | undefined;
}

const ADD_SIDECAR =
  'set the annotation pod.boostport.com/vault-renew to "true" (or KEEP_RENEWING, in an init container of your own), and recreate the pod';
const CHECK_SIDECAR = forPlatform`find the cause in the sidecar's log, and check Vault and the role's access`;

export const FOUND_BY_LEADER = {
  ...TOKEN_RISKS,
  revoked: row(
    REPORTED_BY_PODS.revoked,
    ({ paths, remedy }: { paths: string; remedy: Remedy }) => ({
      message: `the pod's lease of ${paths} was revoked, or was lost in a restore of Vault`,
      remedy,
    }),
  ),
  'secret-expires': row({ severity: 'notice', owner: 'platform' }, explainExpiry),
  'secret-not-renewed': row({ ...OVERDUE, owner: 'app' }, explainExpiry),
  'secret-renewal-failing': row<void>(OVERDUE, () => ({
    message: "the sidecar cannot renew one of the pod's secrets",
    remedy: CHECK_SIDECAR,
  })),
  // The app may not need the token. If it does, the sidecar also reports `expired` when the token ends.
  'token-renewal-failing': row<void>({ ...OVERDUE, severity: 'warning' }, () => ({
    message: "the sidecar cannot renew the pod's token",
    remedy: CHECK_SIDECAR,
  })),
  // This is only a warning, because the app may renew the token itself.
  'token-not-renewed': row({ ...OVERDUE, severity: 'warning' }, (logsInByItself: boolean) => ({
    message: "the pod's token and its leases expire unless the app renews the token",
    remedy: forApp`${logsInByItself ? ADD_SIDECAR : 'set tokens.keepAlive and recreate the pod'}, or set the annotation ${ANNOTATION.keepAlive} to "false" if the app does renew the token`,
  })),
  'writer-missing': row({ severity: 'warning', owner: 'platform' }, explainAbsence),
};

function explainExpiry({
  names,
  endsAt,
  hasExpired,
  untilReplaced,
  pod,
}: ExpiringSecret): Explanation {
  const end = `${hasExpired ? 'expired' : 'expires'} at ${formatTime(endsAt)}`;
  const why = untilReplaced
    ? 'no rollout has replaced the pod yet'
    : 'the pod has no sidecar to renew it';
  return {
    message: `${names && `${names}: `}a secret ${end}, and ${why}`,
    remedy: forApp`${untilReplaced ?? remedyWithoutSidecar(pod)}`,
  };
}

/** A sidecar keeps a file current, but can't change the environment variable of a running container. */
function remedyWithoutSidecar({ expiringVariables, ignoresExpiry }: ExpiringSecret['pod']): string {
  if (expiringVariables === undefined) return ADD_SIDECAR;
  const choices = ignoresExpiry ? ADD_ON_CHANGE : CHOOSE_ON_EXPIRY;
  // With `vault-renew: "false"`, a pod can't have `vault-on-change: restart`.
  if (expiringVariables === 'all')
    return `${choices}. For restart, also remove vault-renew: "false"`;
  return ignoresExpiry ? ADD_SIDECAR : `${ADD_SIDECAR}. For the environment variables, ${choices}`;
}

function explainAbsence(writer: MissingWriter): Explanation {
  const { namespace, name, release, selector, isClusterWriter, isScaledToZero, refusal } = writer;
  const because = isClusterWriter
    ? "no VaultSecret or entry of the access file's secrets is kept up to date, because the cluster's writer"
    : `the Secrets of the release ${release} are not kept up to date, because its writer`;
  const kubectl = (words: string) => runnable(`kubectl -n ${namespace} ${words}`);
  if (isScaledToZero) {
    const scale = kubectl(`scale deployment ${name} --replicas=1`);
    return {
      message: `${because} is scaled to zero`,
      remedy: isClusterWriter
        ? forPlatform`run ${scale}`
        : forNamespaceAdmin`uninstall the release if you no longer need it, or run ${scale}`,
    };
  }
  if (refusal !== undefined) {
    return {
      message: `${because}'s pod is rejected: ${quoted(refusal)}`,
      // After many refusals, Kubernetes waits for up to 17 minutes before it tries again.
      remedy: forPlatform`resolve that error, and then run ${kubectl(`rollout restart deployment ${name}`)}`,
    };
  }
  const describe = kubectl(`describe pods -l ${selector} --show-events`);
  return {
    message: `${because} has no ready pod`,
    // The cluster's writer is unready until it has logged in to Vault, and only its log says why it can't.
    remedy: isClusterWriter
      ? forPlatform`find the cause with ${kubectl(`logs deployment/${name}`)} or ${describe}`
      : forApp`find the cause with ${describe}`,
  };
}
