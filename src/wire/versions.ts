/** What an init container with REPORT_VERSIONS adds to its termination message, for the leader's rollouts. */
import { LONGEST_TEXT, MOST_ELEMENTS, shortened } from '../base/bounded.ts';
import { count, elements, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { fitNames, parseNames } from './secret-problem.ts';

/** A version of a KV secret. Versions begin at 1 again after `kv metadata delete`, so the time is part of it. */
export interface KvVersion {
  /** 0 if there is no such secret. */
  readonly version: number;
  /** Vault's `created_time`, in milliseconds since the Unix epoch. */
  readonly createdAt: number;
}

export const NO_VERSION: KvVersion = { version: 0, createdAt: 0 };

/** The secret `secret/shop/api` has the mount `secret/` and the name `shop/api`. */
export interface KvPath {
  readonly mount: string;
  readonly name: string;
}

export interface SecretVersion extends KvPath, KvVersion {
  /** Whether a new pod would start without the secret. */
  readonly isOptional: boolean;
}

/** Why a rollout cannot keep a secret current. */
export const UNFOLLOWED_REASONS = ['lease', 'static-role', 'short-lived', 'unversioned'] as const;

export interface Unfollowed {
  readonly reason: (typeof UNFOLLOWED_REASONS)[number];
  readonly paths: readonly string[];
}

export interface VersionReport {
  /** The Vault namespace that the paths are relative to, '' for the root. Undefined: that of the controllers. */
  readonly vaultNamespace: string | undefined;
  /** When the first certificate has lived two thirds of its life, counted from the end of the init container. */
  readonly replaceAfterSeconds: number | undefined;
  readonly unfollowed: readonly Unfollowed[];
  readonly versions: readonly SecretVersion[];
}

export interface ReceivedReport extends VersionReport {
  /** False if some of it did not fit into the termination message. */
  readonly isComplete: boolean;
}

/** Anything shorter would keep a workload rolling. A certificate for an hour has a little less when it arrives. */
export const SHORTEST_LIFE_SECONDS = 59 * 60;
const SOONEST_SECONDS = (SHORTEST_LIFE_SECONDS * 2) / 3;

const FIRST_LINE = '\n["versions"';
const LAST_LINE = '["end"]';
const PATHS_BYTES = 200;

/**
 * One JSON array on each line, and a last line that marks the end. The kubelet cuts the messages of a pod with many
 * containers, and then the leader can still use the whole lines, and knows that others are missing.
 * @param bytes the room that is left in the termination message
 */
export function encodeVersions(report: VersionReport, bytes: number): string {
  const { vaultNamespace, replaceAfterSeconds, unfollowed, versions } = report;
  const rows = [
    ['versions', vaultNamespace, replaceAfterSeconds],
    ...unfollowed.map(({ reason, paths }) => [reason, fitNames(paths, PATHS_BYTES)]),
    ...versions.map((one) => [
      'kv',
      one.mount,
      one.name,
      one.version,
      one.createdAt,
      one.isOptional,
    ]),
    ['end'],
  ];
  let room = bytes;
  const fits = (line: string) => {
    room -= Buffer.byteLength(line);
    return room >= 0;
  };
  return rows
    .map((row) => `\n${JSON.stringify(row)}`)
    .filter(fits)
    .join('');
}

export function hasVersions(message: string): boolean {
  return message.includes(FIRST_LINE);
}

/** Undefined if the message has no report. The pod can say anything: what is not plausible is left out. */
export function parseVersions(message: string): ReceivedReport | undefined {
  if (!hasVersions(message)) return undefined;
  const report = shortened(message.slice(message.indexOf(FIRST_LINE) + 1), LONGEST_TEXT);
  const lines = report.split('\n', MOST_ELEMENTS);
  const [[, vaultNamespace, replaceAfter] = [], ...rows] = lines.map(rowIn);
  const seconds = count(replaceAfter);
  return {
    vaultNamespace: typeof vaultNamespace === 'string' ? vaultNamespace : undefined,
    replaceAfterSeconds: seconds === undefined ? undefined : Math.max(seconds, SOONEST_SECONDS),
    unfollowed: UNFOLLOWED_REASONS.flatMap((reason) => {
      const row = rows.find(([kind]) => kind === reason);
      return row === undefined ? [] : { reason, paths: parseNames(row[1]) };
    }),
    versions: rows.flatMap((row) => heldIn(row) ?? []),
    isComplete: lines.includes(LAST_LINE),
  };
}

function rowIn(line: string): readonly unknown[] {
  try {
    return elements(JSON.parse(line));
  } catch {
    return [];
  }
}

function heldIn([kind, ...row]: readonly unknown[]): SecretVersion | undefined {
  const [mount, name] = [text(row[0]), text(row[1])];
  const [version, createdAt] = [count(row[2]), count(row[3])];
  if (kind !== 'kv' || !mount || !name || version === undefined || createdAt === undefined) return;
  return { mount, name, version, createdAt, isOptional: row[4] === true };
}

/** The path as people write it, sanitised. */
export function displayPath({ mount, name }: KvPath): string {
  return sanitize(mount + name);
}
