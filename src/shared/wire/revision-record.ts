/**
 * The record of a namespace's revisions, in its ConfigMap `kubernetes-vault-versions`. The leader writes it, and init
 * containers read from it which versions of secrets their revision keeps. It has paths, numbers and times, and no values.
 *
 * The record is text with one JSON object on each line: first its expiry, and then one line for each revision. Tenants
 * can edit it, so invalid lines are skipped.
 */
import { count, elements, type Fields, fieldsIn, text, time } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { isSameVersion, type KvVersion } from './versions.ts';

export const RECORD_CONFIG_MAP = 'kubernetes-vault-versions';
export const RECORD_KEY = 'revisions';
/** Half of what a ConfigMap can hold. A longer record is ignored. */
export const MAX_RECORD_BYTES = 512 * 1_024;
/** A revision has the paths of one termination message, which holds 4,096 bytes. */
const MAX_LINE_LENGTH = 8_192;
/** The leader's lines have more than 128 bytes. */
const MAX_LINES = MAX_RECORD_BYTES / 128;

export interface RecordedVersion extends KvVersion {
  /** The secret's mount and name as the pod reports them, such as `secret/shop/api`. */
  readonly path: string;
}

/** A version with which a workload has failed. It counts towards the halt of that version. */
export interface Suspect extends RecordedVersion {
  /** How long a pod must stay ready to show that the workload works again. */
  readonly clearsAfterMs: number;
}

/** One pod template of a workload, and what the leader knows about its pods. */
export interface Revision {
  /** The value of its pods' label `pod-template-hash`, `rollouts-pod-template-hash` or `controller-revision-hash`. */
  readonly hash: string;
  /** A digest of the pod template, or '' if the leader has never seen that template. */
  readonly template: string;
  /** The same without the annotations that only start rollouts. Two revisions of one release differ only in their secrets. */
  readonly release: string;
  /** The versions that its pods have read. Version 0 is an optional secret that was missing. */
  readonly versions: readonly RecordedVersion[];
  /** The mounts of those secrets. With them, the leader can poll Vault while the workload has no pods. */
  readonly mounts: readonly string[];
  /** The versions that its next pods read. It is empty until the revision has worked. */
  readonly pins: readonly RecordedVersion[];
  /** A pod has been ready with `versions`. */
  readonly hasWorked: boolean;
  /** A pod has failed with `versions`, and the revision has not recovered since. */
  readonly hasFailed: boolean;
  /** When the workload first had only ready pods of this revision, in milliseconds since the Unix epoch. */
  readonly completedAt: number | undefined;
  /** How long a new pod may stay unready, going by the revision's ready pods. */
  readonly startMs?: number;
  /** These belong to the whole workload, so only its last revision has them. */
  readonly suspects?: readonly Suspect[];
}

export interface RevisionRecord {
  /** In milliseconds since the Unix epoch. Without this limit, pods would keep old versions after rollouts are turned off. */
  readonly expiresAt: number;
  /** The revisions of each workload, oldest first, by keys such as `Deployment/web`. */
  readonly workloads: ReadonlyMap<string, readonly Revision[]>;
}

export function encodeExpiry(expiresAt: number): string {
  return `${JSON.stringify({ format: 1, expires: new Date(expiresAt).toISOString() })}\n`;
}

/**
 * In a line with `pinned`, `versions` is what init containers read. If the revision's pods have had other versions so
 * far, `read` lists those.
 */
export function encodeRevisions(workload: string, revisions: readonly Revision[]): string {
  const encode = ({ path, version, createdAt }: RecordedVersion) => [path, version, createdAt];
  const rows = revisions.map((revision) => {
    const listed = revision.hasWorked ? revision.pins : revision.versions;
    const read = revision.versions.filter((one) => !includesVersion(listed, one));
    return {
      workload,
      revision: revision.hash,
      pinned: revision.hasWorked,
      failed: revision.hasFailed,
      versions: listed.map(encode),
      read: read.length > 0 ? read.map(encode) : undefined,
      mounts: revision.mounts,
      template: revision.template,
      release: revision.release,
      completed: revision.completedAt,
      startMs: revision.startMs,
      suspects: revision.suspects?.map((one) => [...encode(one), one.clearsAfterMs]),
    };
  });
  return rows.map((row) => `${JSON.stringify(row)}\n`).join('');
}

export function includesVersion(
  versions: readonly RecordedVersion[],
  wanted: RecordedVersion,
): boolean {
  return versions.some((one) => one.path === wanted.path && isSameVersion(one, wanted));
}

/**
 * Returns undefined for a record that is too long, has another format, or has expired.
 * @param now milliseconds since the Unix epoch
 */
export function parseRecord(record: string, now: number): RevisionRecord | undefined {
  if (record.length > MAX_RECORD_BYTES) return undefined;
  const [first = '', ...lines] = record
    .split('\n', MAX_LINES)
    .filter((line) => line.length <= MAX_LINE_LENGTH);
  const header = fieldsIn(first);
  const expiresAt = time(header['expires']) ?? 0;
  if (header['format'] !== 1 || expiresAt <= now) return undefined;
  const workloads = new Map<string, Revision[]>();
  for (const line of lines) {
    const row = fieldsIn(line);
    const [workload, revision] = [text(row['workload']), parseRevision(row)];
    if (workload === undefined || revision === undefined) continue;
    const revisions = workloads.get(workload) ?? [];
    revisions.push(revision);
    workloads.set(workload, revisions);
  }
  return { expiresAt, workloads };
}

/** Returns the versions that the pods of a revision keep. The list is empty if they read the latest ones. */
export function pinnedVersions(
  record: string,
  hash: string,
  now: number,
): readonly RecordedVersion[] {
  const revisions = [...(parseRecord(record, now)?.workloads.values() ?? [])].flat();
  return revisions.find((revision) => revision.hash === hash && revision.hasWorked)?.pins ?? [];
}

/** The hash appears in commands that people paste, so it must have the form of a label's value. */
export function isRevisionHash(value: unknown): value is string {
  return typeof value === 'string' && /^[a-z0-9][a-z0-9.-]{0,62}$/.test(value);
}

function parseRevision(row: Fields): Revision | undefined {
  if (!isRevisionHash(row['revision'])) return undefined;
  const [listed = [], read = []] = [row['versions'], row['read']].map((list) =>
    elements(list).flatMap((entry) => parseVersion(elements(entry)) ?? []),
  );
  const suspects = elements(row['suspects']).flatMap(
    (entry) => parseSuspect(elements(entry)) ?? [],
  );
  const startMs = count(row['startMs']);
  const hasWorked = row['pinned'] === true;
  return {
    hash: row['revision'],
    template: text(row['template']) ?? '',
    release: text(row['release']) ?? '',
    versions: listed.map((one) => read.find(({ path }) => path === one.path) ?? one),
    mounts: elements(row['mounts']).flatMap((mount) => text(mount) ?? []),
    pins: hasWorked ? listed : [],
    hasWorked,
    hasFailed: row['failed'] === true,
    completedAt: count(row['completed']),
    ...(startMs && { startMs }),
    ...(suspects.length > 0 && { suspects }),
  };
}

function parseSuspect(entry: readonly unknown[]): Suspect | undefined {
  const version = parseVersion(entry);
  // The time is formatted as a date, which fails for one that is out of range.
  if (version === undefined || Number.isNaN(new Date(version.createdAt).getTime()))
    return undefined;
  return { ...version, clearsAfterMs: count(entry[3]) ?? 0 };
}

function parseVersion(entry: readonly unknown[]): RecordedVersion | undefined {
  const [path, version, createdAt] = [text(entry[0]), count(entry[1]), count(entry[2])];
  if (path === undefined || version === undefined || createdAt === undefined) return undefined;
  return sanitize(path) === path ? { path, version, createdAt } : undefined;
}
