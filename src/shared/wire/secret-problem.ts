/**
 * The problems with its secrets that a pod reports to the leader. Anyone who can reach the sidecar's port can read
 * them, so a problem contains only a reason, a time, and names, such as those of files and variables. It never contains
 * a Vault path, a secret's value, or text from Vault.
 */

import { formatTime } from '../base/duration.ts';
import { asHeadline, capitalized, type Explanation, quoted } from '../base/explanation.ts';
import { count, elements, fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import {
  type EntryDetails,
  entryWording,
  hasLostNamespace,
  parseEntryDetails,
} from './entry-problem.ts';
import { A_REAL_SECRET } from './from-vault.ts';
import { RAISE_MEMORY_LIMIT } from './raise-memory.ts';

/** Why a secret is not up to date. These are also values of the metric label `reason`. */
export type ProblemReason = keyof typeof MESSAGES;

export interface SecretProblem {
  readonly reason: ProblemReason;
  /** The names of the affected files and variables. */
  readonly names: readonly string[];
  /**
   * In milliseconds since the Unix epoch. Its meaning depends on the reason:
   * - `variable-expired`, `variable-outdated`: when the value changed. A container that started later has the new value.
   * - `variable-expires`, `ca-expires`, `connection-expires`, `restart-postponed`: when the expiry or the restart will happen.
   * - `deletion-scheduled`: when Vault will delete the version.
   * - all others: when the problem began.
   */
  readonly time: number;
  /** For real Secrets: the keys that differ, and the releases or field managers that have changed them. */
  readonly keys?: readonly string[];
  readonly editors?: readonly string[];
  /** Only a writer sends this. */
  readonly entry?: EntryDetails | undefined;
}

/** A problem's details, as its message shows them. An empty list is an empty text. */
type Details = Readonly<Record<'time' | 'keys' | 'editors', string>>;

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

/** For each reason, a message that says what has happened, and a remedy that says what to do. Problems are listed in this order. */
const MESSAGES = {
  expired: () => [
    `the secret has expired and could not be replaced, ${APP_CANNOT_RESTART}`,
    `${FIND_CAUSE}, and check Vault and the role's permissions`,
  ],
  revoked: () => [
    `the lease was revoked and the secret could not be replaced, ${APP_CANNOT_RESTART}`,
    `${FIND_CAUSE}, and check the role's permissions and the secrets engine`,
  ],
  // This tells any caller that the value has a quote somewhere. That is little, and the app is down until someone knows.
  'replacement-has-quote': () => [
    'the last value no longer works, and the new one has a single quote, which the kubelet cannot pass in an environment variable',
    'remove the quote from the password policy in Vault and rotate the secret again, or request the value as a file',
  ],
  'variable-expired': ({ time }) => [
    `containers that started before ${time} hold a value that no longer works`,
    `replace the pod, and ${ADD_ON_CHANGE}; ${FOR_A_JOB}. With vault-on-expiry: ignore, only the advance warning is omitted`,
  ],
  denied: () => [
    'Vault denies access to the secret, so the app keeps the last value',
    `follow the advice in ${SIDECAR_LOG}, and recreate the pod if you add the namespace's first grant or a new policy for the role`,
  ],
  missing: () => [
    'the secret is no longer in Vault, so the app keeps the last value',
    'write the secret again, or remove it from the pod. If its path has ?version=, specify a newer version instead',
  ],
  rejected: () => [
    'Vault rejects the request for the secret, so the app keeps the last value',
    `${FIND_CAUSE}, and correct the request or the secrets engine`,
  ],
  // The sidecar does not send the exact cause, which would tell any caller something about the value.
  unusable: () => [
    'the new value cannot be used (usually a field was removed or is null, or an environment variable would contain a single quote), so the app keeps the last value and new pods will not start',
    `${FIND_CAUSE} and correct the secret, or put a value with a quote into a file or ${A_REAL_SECRET}`,
  ],
  'too-large': () => [
    "with the new value, the pod's secrets are too large in total for the sidecar's memory limit, so the app keeps the last value and new pods will not start",
    `make the secret smaller, or ${RAISE_MEMORY_LIMIT}`,
  ],
  'vault-unavailable': ({ time }) => [
    `Vault has been unavailable since ${time}, so the secret may be out of date`,
    'keep the pod, because a new one cannot start without Vault; check Vault, and the network between it and the pod',
  ],
  'token-lost': ({ time }) => [
    `the sidecar has had no valid Vault token since ${time}, so the app keeps the last value`,
    `keep the pod, because it recovers by itself, and a new one may not start; if this lasts, ${FIND_CAUSE}`,
  ],
  'write-failed': () => [
    'the new value cannot be written, so the app keeps the last value',
    `check that the pod's volume has free space, or ${FIND_CAUSE}`,
  ],
  'engine-changed': () => [
    'the secrets engine was moved, removed or upgraded, so the app keeps the last value',
    'adapt the path or the template to the engine, and recreate the pod',
  ],
  'renewal-denied': () => [
    'the pod is not allowed to renew the lease, so the secret is replaced halfway through each TTL',
    `allow update on sys/leases/renew in the role's policy, with the rule shown in ${SIDECAR_LOG}`,
  ],
  'notify-failed': () => [
    'the file has changed, but the app has not acknowledged the notification to NOTIFY_URL, so it may still use the old value',
    `check that the app responds to a POST to that URL with a 2xx status, or ${FIND_CAUSE}`,
  ],
  'deletion-scheduled': ({ time }) => [
    `Vault will delete the secret's version at ${time} because of delete_version_after, and it can't be read after that`,
    AVOID_DELETION,
  ],
  'entry-missing': () => [
    'Vault has no secret at its path, so it is not written',
    `write the secret at the path shown in ${SIDECAR_LOG}, or correct the path in the chart's values`,
  ],
  'entry-unusable': () => [
    'its entry has an error, such as a missing field or a secret with a lease, so the Secret is not written',
    `${FIND_CAUSE}, and correct the secret or the chart's values`,
  ],
  'secret-not-owned': () => [
    'it belongs to another tool or release, so it is not written',
    'choose another name, or take it over with takeOver: if-equal (docs/how-to/take-over.md)',
  ],
  'secret-not-equal': ({ keys }) => [
    `its entry would change or remove ${keys || 'a key'}, so it is not taken over`,
    "if the secret has just changed in Vault, let the tool that currently manages the Secret refresh it. Otherwise correct the entry, or accept the change with takeOver: true in the chart's values",
  ],
  'secret-type-differs': () => [
    'its entry specifies a different type, so it is not taken over',
    'change the type in the entry to that of the existing Secret',
  ],
  'secret-not-written': () => [
    'the API server rejects the Secret',
    `${FIND_CAUSE}, and check the Secret's type and keys. If the same team has recreated the namespace, upgrade the release; if another team has reused its name, remove its entries first`,
  ],
  'api-server-unavailable': ({ time }) => [
    `the writer has not reached the API server since ${time}, so the Secret is not updated`,
    'if a NetworkPolicy restricts egress, let the writer reach the API server (docs/how-to/network-policies.md)',
  ],
  'secret-contested': ({ keys, editors }) => [
    `${editors || 'another party'} keeps ${keys ? `changing ${keys}` : 'taking it over'}, and the writer keeps reverting the change`,
    "follow docs/how-to/take-over.md to stop the other party without losing the Secret, or remove the entry from the chart's values",
  ],
  'secret-has-owner': () => [
    'it has an owner reference that the writer has no permission to remove, so deleting that owner would delete the Secret',
    'keep the owner until you have protected the Secret and removed its metadata.ownerReferences (docs/how-to/take-over.md)',
  ],
  'ca-expires': ({ time }) => [
    `a CA in the certificate's chain is valid only until ${time}, and clients reject the certificate after that`,
    "renew that CA in Vault's PKI engine, and only then replace the certificate (docs/reference/expiry.md)",
  ],
  'connection-expires': ({ time }) => [
    `a certificate for the connection to Vault is valid only until ${time}, and the sidecar cannot renew secrets after that`,
    "renew it, and recreate the pod if Vault's CA is in the pod's spec (docs/reference/expiry.md)",
  ],
  'restart-postponed': ({ time }) => [
    `the secret has changed, and the app keeps the old value until its restart at about ${time}`,
    'wait, or recreate the pod to get the new value now',
  ],
  'variable-outdated': ({ time }) => [
    `the secret has changed, and containers that started before ${time} still hold the old value`,
    `replace the pod, or ${ADD_ON_CHANGE}; ${FOR_A_JOB}`,
  ],
  'variable-expires': ({ time }) => [
    `the value stops working at ${time} at the latest, and a running container cannot get a new one`,
    `${CHOOSE_ON_EXPIRY}. The app can also read the secret from a file instead`,
  ],
  'variable-empty': () => [
    'the value in Vault is empty, so the environment variable is not set',
    "write a value in Vault, or set the variable in the container's own env",
  ],
} satisfies Record<string, (details: Details) => readonly [string, string]>;

export const PROBLEM_REASONS = Object.keys(MESSAGES) as readonly ProblemReason[];

/** Returns the text that Events, the status page and `doctor` show for a problem. */
export function describeProblem(problem: SecretProblem): Explanation {
  const { reason, names, time, keys = [], editors = [], entry } = problem;
  const [what, remedy] =
    (entry && entryWording(reason, entry)) ??
    MESSAGES[reason]({
      time: formatTime(time),
      keys: keys.length === 0 ? '' : `the key${keys.length > 1 ? 's' : ''} ${listNames(keys)}`,
      editors: listNames(editors),
    });
  const place = [entry?.key && `entry ${entry.key}`, entry?.dataKey && `key ${entry.dataKey}`]
    .filter(Boolean)
    .join(', ');
  return { message: `${listNames(names)}${place && ` (${place})`}: ${what}`, remedy };
}

/** The names come from a pod, so any that could read as our own advice is quoted. */
export function listNames(names: readonly string[]): string {
  return names
    .map((name) => (/^(?:volume |Secret |\d+ )?[\w./@+-]+$/.test(name) ? name : quoted(name)))
    .join(', ');
}

/** The sidecar's probe responses begin with this, so the leader can distinguish its ProbeWarning Events from others. */
export const PROBE_WARNING_PREFIX = 'kubernetes-vault: ';

/** The kubelet counts a probe with this HTTP status as successful, but records the response body in a Warning Event. */
export const PROBE_WARNING_STATUS = 300;

/** Only the leader's Event adds whom to ask, so that no pod has to load the rules for that. */
export function encodeProbeWarning(problems: readonly SecretProblem[]): string {
  const lines = problems
    .map(describeProblem)
    .map(({ message, remedy }) => `${asHeadline(message)}. ${capitalized(String(remedy))}.`);
  return `${PROBE_WARNING_PREFIX}${lines.join('\n')}`;
}

/** With these limits, all problems of a pod fit into the largest response that a controller accepts. */
const MAX_NAMES_BYTES = 2_000;
const MAX_PROBLEMS_BYTES = 3_500;
/** A problem's JSON without its names, keys and editors, on average. */
const PROBLEM_BYTES = 75;
const MAX_NAME_LENGTH = 100;
const MAX_KEYS_BYTES = 120;
const MAX_EDITORS_BYTES = 110;

/** Shortens each problem's list of names to an equal share of the space for names. */
export function fitProblems(problems: readonly SecretProblem[]): SecretProblem[] {
  const spareBytes = MAX_PROBLEMS_BYTES - problems.length * PROBLEM_BYTES;
  const bytes = Math.min(MAX_NAMES_BYTES, spareBytes) / problems.length;
  return problems.map(({ reason, names, time, keys = [], editors = [], entry }) => {
    const ofEntry = entry && { entry: fitEntry(entry, bytes / 2) };
    return {
      reason,
      names: fitNames(names, bytes - (ofEntry ? jsonBytes(ofEntry) : 0)),
      time,
      ...fitDetails(keys, editors),
      ...ofEntry,
    };
  });
}

function fitEntry(entry: EntryDetails, bytes: number): EntryDetails {
  return jsonBytes(entry) <= bytes ? entry : { cause: entry.cause, isAbsent: entry.isAbsent };
}

function jsonBytes(value: object | string): number {
  return Buffer.byteLength(JSON.stringify(value));
}

function fitDetails(keys: readonly string[], editors: readonly string[]): Partial<SecretProblem> {
  return {
    ...(keys.length > 0 && { keys: fitNames(keys, MAX_KEYS_BYTES) }),
    ...(editors.length > 0 && { editors: fitNames(editors, MAX_EDITORS_BYTES) }),
  };
}

/** Returns the names that fit into this many bytes of JSON, followed by an entry such as `3 more` if some do not. */
export function fitNames(names: readonly string[], bytes: number): string[] {
  let room = bytes;
  const shown = names
    .map((name) => sanitize(name.slice(0, MAX_NAME_LENGTH)))
    .filter((name) => {
      room -= jsonBytes(name) + 1;
      return room >= 0;
    });
  // The leader shortens a list that the pod has already shortened.
  const more = names
    .slice(shown.length)
    .reduce((sum, name) => sum + Number(/^(\d{1,6}) more$/.exec(name)?.[1] ?? 1), 0);
  return more === 0 ? shown : [...shown, `${more} more`];
}

/** Groups the problems that are reported as one, the worst first. */
export function groupProblems<Problem extends Pick<SecretProblem, 'reason' | 'entry'>>(
  problems: readonly Problem[],
): [Problem, ...Problem[]][] {
  const rank = (one: Problem) =>
    2 * PROBLEM_REASONS.indexOf(one.reason) + Number(hasLostNamespace(one));
  return [...Map.groupBy(problems, rank)]
    .sort(([a], [b]) => a - b)
    .map(([, group]) => group as [Problem, ...Problem[]]);
}

/** The largest timestamp that a Date can represent. */
const MAX_TIMESTAMP = 8.64e15;

/** A pod can send anything, so invalid entries are skipped. So are unknown reasons, which a newer sidecar may send. */
export function parseProblems(json: unknown): SecretProblem[] {
  const known = elements(json)
    .map(fields)
    .flatMap((found) => {
      const reason = PROBLEM_REASONS.find((one) => one === found['reason']);
      return reason ? { reason, found, entry: parseEntryDetails(found['entry']) } : [];
    });
  return groupProblems(known).flatMap(([{ reason, found, entry }]) => {
    const names = parseNames(found['names']);
    const time = count(found['time']);
    const details = fitDetails(parseNames(found['keys']), parseNames(found['editors']));
    return names.length > 0 && time !== undefined && time <= MAX_TIMESTAMP
      ? [{ reason, names, time, ...details, ...(entry && { entry }) }]
      : [];
  });
}

export function parseNames(json: unknown): string[] {
  return elements(json).flatMap((name) => (typeof name === 'string' ? sanitize(name) : []));
}
