/** The problems that a running pod reports by itself. Every pod loads this part of the table, for its probe's warnings. */
import { forApp, forNamespaceAdmin, forPlatform } from '../../base/advice.ts';
import { A_REAL_SECRET } from '../from-vault.ts';
import { RAISE_MEMORY_LIMIT } from '../raise-memory.ts';
import type { Row } from './problem.ts';

export interface RunningRow<Details> extends Row<Details> {
  /** The pod's leases have ended before their time. */
  readonly isRevoked?: true | undefined;
  /** It is announced long ahead, often by many pods at once, while their sidecars work normally. */
  readonly isForecast?: true | undefined;
  /** A server is down. That is often brief, and affects all secrets in the same way. */
  readonly isOutage?: true;
  /** The problem's time is that of the value's last change, and a container that started later has the new value. */
  readonly endsWithRestart?: true;
  /** A renewal is overdue, and the problem's time is when the secret or token expires. */
  readonly isOverdue?: true | undefined;
}

/** The details as a message shows them. An empty list is an empty text. */
type Reported = Readonly<Record<'time' | 'keys' | 'editors', string>>;

export function row<Details = Reported>(
  traits: Omit<RunningRow<Details>, 'explain'>,
  explain: Row<Details>['explain'],
): RunningRow<Details> {
  return { ...traits, explain };
}

const APP_PROBLEM = { severity: 'problem', owner: 'app' } as const;
const APP_WARNING = { severity: 'warning', owner: 'app' } as const;
const PLATFORM_PROBLEM = { severity: 'problem', owner: 'platform' } as const;
const PLATFORM_WARNING = { severity: 'warning', owner: 'platform' } as const;
const PLATFORM_NOTICE = { severity: 'notice', owner: 'platform' } as const;

const SIDECAR_LOG = "the log of the pod's kubernetes-vault container";
const FIND_CAUSE = `find the cause in ${SIDECAR_LOG}`;
const APP_CANNOT_RESTART = 'so containers with files or variables from Vault cannot restart';
const FOR_A_JOB = 'in a Job, read the secret from a file instead';

/** A rollout comes first, because `restart` can stop all replicas at once, and gives a wrong value to all of them. */
export const ADD_ON_CHANGE =
  'add the annotation pod.boostport.com/vault-on-change: rollout (use the value restart instead for a static role, KV version 1, a lifetime under an hour, or a pod without rolling updates)';

/** The three choices for an environment variable that expires. */
export const CHOOSE_ON_EXPIRY = `${ADD_ON_CHANGE}, or pod.boostport.com/vault-on-expiry: ignore if the app doesn't need the value for that long`;

/** A version keeps its deletion time when the setting changes, and a secret can't override its mount's setting with 0s. */
export const AVOID_DELETION =
  'write the secret again, and update any ?version= in its path. To keep new versions indefinitely, first set delete_version_after to 0s on both the secret and its mount';

/** Problems are listed in this order. A message follows the names of the affected files and variables. */
export const REPORTED_BY_PODS = {
  expired: row(PLATFORM_PROBLEM, () => ({
    message: `the secret has expired and could not be replaced, ${APP_CANNOT_RESTART}`,
    remedy: forPlatform`${FIND_CAUSE}, and check Vault and the role's permissions`,
  })),
  revoked: row({ ...PLATFORM_PROBLEM, isRevoked: true }, () => ({
    message: `the lease was revoked and the secret could not be replaced, ${APP_CANNOT_RESTART}`,
    remedy: forPlatform`${FIND_CAUSE}, and check the role's permissions and the secrets engine`,
  })),
  // This tells any caller that the value has a quote somewhere. That is little, and the app is down until someone knows.
  'replacement-has-quote': row(APP_PROBLEM, () => ({
    message:
      'the last value no longer works, and the new one has a single quote, which the kubelet cannot pass in an environment variable',
    remedy: forPlatform`remove the quote from the password policy in Vault and rotate the secret again, or request the value as a file`,
  })),
  'variable-expired': row({ ...APP_PROBLEM, endsWithRestart: true }, ({ time }) => ({
    message: `containers that started before ${time} hold a value that no longer works`,
    remedy: forApp`replace the pod, and ${ADD_ON_CHANGE}; ${FOR_A_JOB}. With vault-on-expiry: ignore, only the advance warning is omitted`,
  })),
  denied: row(APP_WARNING, () => ({
    message: 'Vault denies access to the secret, so the app keeps the last value',
    remedy: forPlatform`follow the advice in ${SIDECAR_LOG}, and recreate the pod if its group has changed, or if you add the first grant of its namespace or service account, or a new policy for the role`,
  })),
  missing: row(APP_WARNING, () => ({
    message: 'the secret is no longer in Vault, so the app keeps the last value',
    remedy: forApp`write the secret again, or remove it from the pod. If its path has ?version=, specify a newer version instead`,
  })),
  rejected: row(APP_WARNING, () => ({
    message: 'Vault rejects the request for the secret, so the app keeps the last value',
    remedy: forPlatform`${FIND_CAUSE}, and correct the request or the secrets engine`,
  })),
  // The sidecar does not send the exact cause, which would tell any caller something about the value.
  unusable: row(APP_WARNING, () => ({
    message:
      'the new value cannot be used (usually a field was removed or is null, or an environment variable would contain a single quote), so the app keeps the last value and new pods will not start',
    remedy: forApp`${FIND_CAUSE} and correct the secret, or put a value with a quote into a file or ${A_REAL_SECRET}`,
  })),
  'over-limit': row(APP_WARNING, () => ({
    message:
      "the new value exceeds the size limit of a secret, a file or an environment variable, or a template's limit on work, so the app keeps the last value and new pods will not start",
    remedy: forApp`find the limit in ${SIDECAR_LOG}, and make the secret smaller or the template simpler`,
  })),
  'too-large': row(APP_WARNING, () => ({
    message:
      "with the new value, the pod's secrets are too large in total for the sidecar's memory limit, so the app keeps the last value and new pods will not start",
    remedy: forApp`make the secret smaller, or ${RAISE_MEMORY_LIMIT}`,
  })),
  'vault-unavailable': row({ ...PLATFORM_WARNING, isOutage: true }, ({ time }) => ({
    message: `Vault has been unavailable since ${time}, so the secret may be out of date`,
    remedy: forPlatform`keep the pod, because a new one cannot start without Vault; check Vault, and the network between it and the pod`,
  })),
  'engine-unavailable': row({ ...PLATFORM_WARNING, isOutage: true }, ({ time }) => ({
    message: `Vault is running, but its secrets engine has been failing since ${time}, so the secret is not renewed`,
    remedy: forPlatform`keep the pod, because a new one cannot start; read the error in ${SIDECAR_LOG}, and check the system behind the engine, such as its database`,
  })),
  'token-lost': row(PLATFORM_WARNING, ({ time }) => ({
    message: `the sidecar has had no valid Vault token since ${time}, so the app keeps the last value`,
    remedy: forPlatform`keep the pod, because it recovers by itself, and a new one may not start; if this lasts, ${FIND_CAUSE}`,
  })),
  'write-failed': row(APP_WARNING, () => ({
    message:
      "the new value cannot be written to all of the pod's files, so the app may still have the last value",
    remedy: forApp`check that the pod's volumes have free space, or ${FIND_CAUSE}`,
  })),
  'engine-changed': row(PLATFORM_WARNING, () => ({
    message: 'the secrets engine was moved, removed or upgraded, so the app keeps the last value',
    remedy: forApp`adapt the path or the template to the engine, and recreate the pod`,
  })),
  'renewal-denied': row(PLATFORM_WARNING, () => ({
    message:
      'the pod is not allowed to renew the lease, so the secret is replaced halfway through each TTL',
    remedy: forPlatform`allow update on sys/leases/renew in the role's policy, with the rule shown in ${SIDECAR_LOG}`,
  })),
  'notify-failed': row(APP_WARNING, () => ({
    message:
      'the file has changed, but the app has not acknowledged the notification to NOTIFY_URL, so it may still use the old value',
    remedy: forApp`check that the app responds to a POST to that URL with a 2xx status, or ${FIND_CAUSE}`,
  })),
  'deletion-scheduled': row({ ...APP_WARNING, isForecast: true }, ({ time }) => ({
    message: `Vault will delete the secret's version at ${time} because of delete_version_after, and it can't be read after that`,
    remedy: forPlatform`${AVOID_DELETION}`,
  })),
  'entry-missing': row(APP_WARNING, () => ({
    message: 'Vault has no secret at its path, so it is not written',
    remedy: forNamespaceAdmin`write the secret at the path shown in ${SIDECAR_LOG}, or correct the path in the chart's values`,
  })),
  'entry-unusable': row(APP_WARNING, () => ({
    message:
      'its entry has an error, such as a missing field or a secret with a lease, so the Secret is not written',
    remedy: forNamespaceAdmin`${FIND_CAUSE}, and correct the secret or the chart's values`,
  })),
  'secret-not-owned': row(APP_WARNING, () => ({
    message: 'it belongs to another tool or writer, so it is not written',
    remedy: forNamespaceAdmin`choose another name, or take it over with takeOver: if-equal (docs/how-to/real-secrets.md#take-over-an-existing-secret)`,
  })),
  'secret-not-equal': row(APP_WARNING, ({ keys }) => ({
    message: `its entry would change or remove ${keys || 'a key'}, so it is not taken over`,
    remedy: forNamespaceAdmin`if the secret has just changed in Vault, let the tool that currently manages the Secret refresh it. Otherwise correct the entry, or accept the change with takeOver: true in the entry`,
  })),
  'secret-type-differs': row(APP_WARNING, () => ({
    message: 'its entry specifies a different type, so it is not taken over',
    remedy: forNamespaceAdmin`change the type in the entry to that of the existing Secret`,
  })),
  'secret-not-written': row(PLATFORM_WARNING, () => ({
    message: 'the API server rejects the Secret',
    remedy: forNamespaceAdmin`${FIND_CAUSE}, and check the Secret's type and keys. If the same team has recreated the namespace, upgrade the release; if another team has reused its name, remove its entries first`,
  })),
  'api-server-unavailable': row({ ...PLATFORM_WARNING, isOutage: true }, ({ time }) => ({
    message: `the writer has not reached the API server since ${time}, so the Secret is not updated`,
    remedy: forPlatform`if a NetworkPolicy restricts egress, let the writer reach the API server (docs/how-to/network-policies.md)`,
  })),
  'secret-contested': row(APP_WARNING, ({ keys, editors }) => ({
    message: `${editors || 'another party'} keeps ${keys ? `changing ${keys}` : 'taking it over'}, and the writer keeps reverting the change`,
    remedy: forNamespaceAdmin`follow docs/how-to/real-secrets.md#take-over-an-existing-secret to stop the other party without losing the Secret, or remove the entry`,
  })),
  'secret-has-owner': row(APP_WARNING, () => ({
    message:
      'it has an owner reference that the writer has no permission to remove, so deleting that owner would delete the Secret',
    remedy: forApp`keep the owner until you have protected the Secret and removed its metadata.ownerReferences (docs/how-to/real-secrets.md#take-over-an-existing-secret)`,
  })),
  'ca-expires': row({ ...PLATFORM_WARNING, isForecast: true }, ({ time }) => ({
    message: `a CA in the certificate's chain is valid only until ${time}, and clients reject the certificate after that`,
    remedy: forPlatform`renew that CA in Vault's PKI engine, and only then replace the certificate (docs/how-to/vault-connection.md#expiring-certificates)`,
  })),
  'connection-expires': row({ ...PLATFORM_WARNING, isForecast: true }, ({ time }) => ({
    message: `a certificate for the connection to Vault is valid only until ${time}, and the sidecar cannot renew secrets after that`,
    remedy: forPlatform`renew it, and recreate the pod if Vault's CA is in the pod's spec (docs/how-to/vault-connection.md#expiring-certificates)`,
  })),
  'restart-postponed': row(PLATFORM_NOTICE, ({ time }) => ({
    message: `the secret has changed, and the app keeps the old value until its restart at about ${time}`,
    remedy: forApp`wait, or recreate the pod to get the new value now`,
  })),
  'variable-outdated': row({ ...PLATFORM_NOTICE, endsWithRestart: true }, ({ time }) => ({
    message: `the secret has changed, and containers that started before ${time} still hold the old value`,
    remedy: forApp`replace the pod, or ${ADD_ON_CHANGE}; ${FOR_A_JOB}`,
  })),
  'variable-expires': row(PLATFORM_NOTICE, ({ time }) => ({
    message: `the value stops working at ${time} at the latest, and a running container cannot get a new one`,
    remedy: forApp`${CHOOSE_ON_EXPIRY}. The app can also read the secret from a file instead`,
  })),
  'variable-empty': row(PLATFORM_NOTICE, () => ({
    message: 'the value in Vault is empty, so the environment variable is not set',
    remedy: forApp`write a value in Vault, or set the variable in the container's own env`,
  })),
};

export type ProblemReason = keyof typeof REPORTED_BY_PODS;
