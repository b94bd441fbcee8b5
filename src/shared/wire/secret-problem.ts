/**
 * The problems with its secrets that a pod reports to the leader. Anyone who can reach the sidecar's port can read
 * them, so a problem contains only a reason, a time, and names, such as those of files and variables. It never contains
 * a Vault path, a secret's value, or text from Vault.
 */

import { formatTime } from '../base/duration.ts';
import { asHeadline, capitalized, type Explanation, quoted } from '../base/explanation.ts';
import { count, elements, fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { type EntryDetails, hasLostNamespace, parseEntryDetails } from './entry-problem.ts';
import { type ProblemReason, REPORTED_BY_PODS } from './problems/reported-by-pods.ts';
import { explainForWriter } from './problems/writer-causes.ts';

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
  /** The affected real Secrets, as `NAMESPACE/NAME`. They come from the writer's list in failing-secrets.ts. */
  readonly secrets?: readonly string[];
}

export const PROBLEM_REASONS = Object.keys(REPORTED_BY_PODS) as readonly ProblemReason[];

/** Returns the text that Events, the status page and `doctor` show for a problem. */
export function describeProblem(problem: SecretProblem): Explanation {
  const { reason, names, time, keys = [], editors = [], entry } = problem;
  const { message, remedy } =
    (entry && explainForWriter(reason, entry)) ??
    REPORTED_BY_PODS[reason].explain({
      time: formatTime(time),
      keys: keys.length === 0 ? '' : `the key${keys.length > 1 ? 's' : ''} ${listNames(keys)}`,
      editors: listNames(editors),
    });
  const place = [
    entry?.key && `${entry.isObject ? 'VaultSecret' : 'entry'} ${entry.key}`,
    entry?.dataKey && `key ${entry.dataKey}`,
    entry?.field && `field ${entry.field}`,
  ]
    .filter(Boolean)
    .join(', ');
  return { message: `${listNames(names)}${place && ` (${place})`}: ${message}`, remedy };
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
  const { cause, isAbsent, isObject } = entry;
  return jsonBytes(entry) <= bytes ? entry : { cause, isAbsent, ...(isObject && { isObject }) };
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

/** The problems of VaultSecrets stay apart from the others, because other people are alerted. */
export function rankOf(problem: Pick<SecretProblem, 'reason' | 'entry'>): number {
  const kind = problem.entry?.isObject ? 2 : 0;
  return 4 * PROBLEM_REASONS.indexOf(problem.reason) + kind + Number(hasLostNamespace(problem));
}

/** Groups the problems that are reported as one, the worst first. */
export function groupProblems<Problem extends Pick<SecretProblem, 'reason' | 'entry'>>(
  problems: readonly Problem[],
): [Problem, ...Problem[]][] {
  return [...Map.groupBy(problems, rankOf)]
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
      // A sidecar of 2.0.0 has a more general reason in `reason` if it sends `exactReason`.
      const reason = parseReason(found['exactReason']) ?? parseReason(found['reason']);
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

function parseReason(json: unknown): ProblemReason | undefined {
  return PROBLEM_REASONS.find((one) => one === json);
}

export function parseNames(json: unknown): string[] {
  return elements(json).flatMap((name) => (typeof name === 'string' ? sanitize(name) : []));
}
