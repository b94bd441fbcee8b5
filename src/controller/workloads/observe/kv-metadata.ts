import { compact } from '../../../shared/base/compact.ts';
import { count, type Fields, fields, time } from '../../../shared/base/json.ts';
import { ask, type VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  RetryableVaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { deletionWarningAt } from '../../../shared/wire/life.ts';
import { type KvVersion, NO_VERSION } from '../../../shared/wire/versions.ts';

/** A secret's latest version, and which other versions Vault still has. */
export interface KvMetadata extends KvVersion {
  /** The secret is deleted, destroyed or was never written, so a new pod could not read it. */
  readonly isDeleted: boolean;
  /** How long ago the version was written, by Vault's clock. */
  readonly ageMs: number;
  /** The version is deleted, but not destroyed. */
  readonly canUndelete: boolean;
  /** The `createdAt` of the newest versions that can be read, oldest first. */
  readonly readable: readonly number[];
  /** `delete_version_after` has scheduled the deletion of one of those. */
  readonly hasExpiringVersions: boolean;
  /** The versions whose scheduled deletion is near enough for a warning. */
  readonly nearDeletions: readonly { readonly version: number; readonly deletesAt: number }[];
  /** The number of the oldest version that Vault lists. `max_versions` has removed those before it. */
  readonly oldest: number;
  /** The numbers of the listed versions that are deleted or destroyed. */
  readonly deleted: readonly number[];
  /** Vault's time at its answer, in milliseconds since the Unix epoch. */
  readonly asOf: number;
}

/** A tenant can raise `max_versions`, which is 10 by default. */
const MAX_READABLE = 100;
/** Most secrets share this empty list. */
const NONE: readonly never[] = [];
const NO_SECRET = {
  ...NO_VERSION,
  isDeleted: true,
  ageMs: Infinity,
  canUndelete: false,
  readable: [],
  hasExpiringVersions: false,
  nearDeletions: [],
  oldest: 0,
  deleted: [],
};

/** Whether the metadata proves that Vault can no longer return this version. */
export function isLost(
  { version, createdAt }: KvVersion,
  metadata: KvMetadata | undefined,
): boolean {
  if (version === 0 || metadata === undefined) return false;
  const { readable, asOf } = metadata;
  const existed = createdAt < asOf;
  if (!existed || readable.includes(createdAt)) return false;
  return readable.length < MAX_READABLE || readable.some((other) => other < createdAt);
}

/** Like `isLost`, for a path with `?version=`. Such a path also accepts a recreated secret's version of that number. */
export function lacksNumber(
  { version, createdAt }: KvVersion,
  metadata: KvMetadata | undefined,
): boolean {
  if (metadata === undefined || metadata.asOf <= createdAt) return false;
  return (
    version < metadata.oldest || version > metadata.version || metadata.deleted.includes(version)
  );
}

/**
 * Reads `MOUNT/metadata/NAME` of a KV version 2 engine. The metadata reveals neither the secret's values nor its keys.
 * @param now milliseconds since the Unix epoch, used if Vault's response has no Date header
 * @throws VaultError if the request fails
 * @throws the abort reason if the signal is aborted
 */
export async function readMetadata(
  vault: VaultClient,
  path: string,
  now: number,
  signal: AbortSignal,
): Promise<KvMetadata> {
  const name = `read ${path}`;
  let vaultTime = now;
  const onDate = (header: string) => {
    vaultTime = time(header) ?? now;
  };
  const request = { name, method: 'GET', path } as const;
  // `vaultFailure` returns a VaultError as the result, and rethrows any other error.
  const answer = await ask(vault, request, { signal, onDate }).catch(vaultFailure);
  if (isVaultError(answer)) {
    if (answer.kind === 'missing') return { ...NO_SECRET, asOf: vaultTime };
    throw answer;
  }
  const { current_version: current, versions } = fields(answer.values['data']);
  const version = count(current);
  if (version === 0) return { ...NO_SECRET, asOf: vaultTime };
  const entryOf = (number: number | undefined) => fields(fields(versions)[String(number)]);
  const latest = entryOf(version);
  const createdAt = time(latest['created_time']);
  if (version === undefined || createdAt === undefined) {
    throw new RetryableVaultError('malformed', name, 'the answer names no version');
  }
  // With delete_version_after, `deletion_time` can be in the future. The Date header is rounded down to a whole
  // second, so Vault's real time can be up to a second later.
  const isReadable = ({ destroyed, deletion_time }: Fields) =>
    destroyed !== true && vaultTime + 1_000 <= (time(deletion_time) ?? Infinity);
  const numbers = Object.keys(fields(versions)).map(Number);
  const readable = numbers.map(entryOf).filter(isReadable).slice(-MAX_READABLE);
  const nearDeletions = numbers.flatMap((number) => {
    const entry = entryOf(number);
    const [writtenAt, deletesAt] = [time(entry['created_time']), time(entry['deletion_time'])];
    const isNear = writtenAt && deletesAt && deletionWarningAt(writtenAt, deletesAt) <= vaultTime;
    return isNear && isReadable(entry) ? { version: number, deletesAt } : [];
  });
  return {
    version,
    createdAt,
    isDeleted: !isReadable(latest),
    ageMs: Math.max(0, vaultTime - createdAt),
    canUndelete: !isReadable(latest) && latest['destroyed'] !== true,
    readable: compact(readable.flatMap(({ created_time }) => time(created_time) ?? [])),
    hasExpiringVersions: readable.some(({ deletion_time }) => time(deletion_time) !== undefined),
    nearDeletions: compact(nearDeletions.slice(-MAX_READABLE), NONE),
    oldest: numbers[0] ?? version,
    deleted: compact(numbers.filter((one) => !isReadable(entryOf(one))).slice(-MAX_READABLE), NONE),
    asOf: vaultTime,
  };
}
