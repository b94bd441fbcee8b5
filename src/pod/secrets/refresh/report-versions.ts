/**
 * Lists the secret versions that a pod has received. The leader among the controllers reads this report from the
 * termination message, and rolls out the workload when a secret is outdated.
 */

import { timeToRotation } from '../../../shared/wire/life.ts';
import {
  type LeaseMark,
  leaseDigest,
  MAX_LEASE_SECONDS,
  MIN_LIFE_SECONDS,
  NO_VERSION,
  type SecretVersion,
  UNFOLLOWED_REASONS,
  type Unfollowed,
  type VersionReport,
} from '../../../shared/wire/versions.ts';
import type { Settings } from '../../settings/settings.ts';
import { type SecretAnswer, secretVersionOf } from '../read/answer.ts';
import { kvPathOf, pathsToRead } from '../read/engine.ts';
import { isGenerated } from '../read/lifetime.ts';
import type { Mounts } from '../read/mounts.ts';
import { namesVersion } from '../read/request.ts';
import type { Output, OutputSource } from '../write/outputs.ts';

type Engines = Pick<Mounts, 'cached'>;

/** How the leader can tell that a secret is outdated, and that the workload needs a rollout. */
type Tracking =
  | { readonly kind: 'by-version'; readonly version: SecretVersion }
  | { readonly kind: 'by-expiry'; readonly lifetimeMs: number }
  | { readonly kind: 'by-lease'; readonly endsAt: number; readonly mark: LeaseMark | undefined }
  /** The path names a version, which never changes. But Vault can lose it. */
  | { readonly kind: 'named'; readonly version: SecretVersion }
  /** The leader cannot tell, for the given reason. */
  | { readonly kind: 'unfollowed'; readonly reason: Unfollowed['reason'] }
  /** The secret never becomes outdated. */
  | { readonly kind: 'constant' };

/**
 * Builds the report from which the leader decides when to roll out a workload. It lists the secret versions in the
 * pod's files and variables, and the secrets whose changes the leader cannot follow.
 * @param now on the monotonic clock
 */
export function reportVersions(
  outputs: readonly Output[],
  engines: Engines,
  { fixedVault }: Pick<Settings, 'fixedVault'>,
  now: number,
): VersionReport {
  const versions = new Map<string, SecretVersion>();
  const named = new Map<string, SecretVersion>();
  const unfollowed: { reason: Unfollowed['reason']; path: string }[] = [];
  let shortestMs = Infinity;
  const leasedPaths = new Set<string>();
  const marks = new Map<string, LeaseMark>();
  let leasesEndAt = Infinity;
  for (const source of outputs.flatMap(({ sources }) => sources)) {
    const tracking = trackingOf(source, engines);
    if (tracking.kind === 'by-expiry') {
      shortestMs = Math.min(shortestMs, tracking.lifetimeMs);
    } else if (tracking.kind === 'by-lease') {
      leasedPaths.add(source.request.path);
      if (tracking.mark) marks.set(tracking.mark.digest, tracking.mark);
      leasesEndAt = Math.min(leasesEndAt, tracking.endsAt);
    } else if (tracking.kind === 'unfollowed') {
      unfollowed.push({ reason: tracking.reason, path: source.request.path });
    } else if (tracking.kind === 'named') {
      named.set(JSON.stringify(tracking.version), tracking.version);
    } else if (tracking.kind === 'by-version') {
      const current = tracking.version;
      const path = current.mount + current.name;
      // Two spellings of a path are separate requests. If the secret changed between them, report the older version.
      const other = versions.get(path) ?? current;
      const older = other.version < current.version ? other : current;
      versions.set(path, { ...older, isOptional: current.isOptional && other.isOptional });
    }
  }
  const seconds = Math.min(Math.max(0, Math.round((leasesEndAt - now) / 1_000)), MAX_LEASE_SECONDS);
  return {
    vaultNamespace: fixedVault && (fixedVault.namespace ?? ''),
    replaceAfterSeconds:
      shortestMs === Infinity ? undefined : Math.round(timeToRotation(shortestMs) / 1_000),
    ...(leasedPaths.size > 0 && { leases: { paths: [...leasedPaths], seconds } }),
    ...(marks.size > 0 && { leaseMarks: [...marks.values()] }),
    unfollowed: UNFOLLOWED_REASONS.flatMap((reason) => {
      const paths = new Set(
        unfollowed.filter((entry) => entry.reason === reason).map(({ path }) => path),
      );
      return paths.size === 0 ? [] : { reason, paths: [...paths] };
    }),
    versions: [...versions.values()],
    ...(named.size > 0 && { namedVersions: [...named.values()] }),
  };
}

function trackingOf({ request, answer, optional }: OutputSource, engines: Engines): Tracking {
  const unfollowed = (reason: Unfollowed['reason']): Tracking => ({ kind: 'unfollowed', reason });
  // A version that the pod's author has named never changes. One that the revision keeps is followed like any other:
  // it appears only in the query that was sent, `answer.request`.
  if (namesVersion(request)) {
    const version = answer && versionIn(answer, optional);
    return version ? { kind: 'named', version } : { kind: 'constant' };
  }
  if (answer === undefined) {
    // Vault has no such secret. It is reported without a version, so that its creation starts a rollout.
    const engine = engines.cached(request.path);
    const path = engine?.kvVersion === 2 && kvPathOf(pathsToRead(request.path, engine)[0], engine);
    if (!path) return unfollowed('unversioned');
    return { kind: 'by-version', version: { ...path, ...NO_VERSION, isOptional: true } };
  }
  const { kind, ms } = answer.lifetime;
  if (kind === 'leased') return { kind: 'by-lease', endsAt: answer.endsAt, mark: markOf(answer) };
  if (kind === 'rotated') return unfollowed('static-role');
  if (kind === 'expiring') {
    if (ms < MIN_LIFE_SECONDS * 1_000) return unfollowed('short-lived');
    return { kind: 'by-expiry', lifetimeMs: ms };
  }
  // A generated secret differs on every request, so there is no newer version to follow.
  if (isGenerated(answer)) return { kind: 'constant' };
  const version = versionIn(answer, optional);
  return version ? { kind: 'by-version', version } : unfollowed('unversioned');
}

function versionIn(answer: SecretAnswer, isOptional: boolean): SecretVersion | undefined {
  const path = kvPathOf(answer.request.path, answer.engine);
  const version = secretVersionOf(answer);
  return path && version && { ...path, ...version, isOptional };
}

/** A new token has no lease ID, and a lease in another Vault namespace is not listed in the pod's own. */
function markOf({ json: { lease_id: id }, namespace }: SecretAnswer): LeaseMark | undefined {
  if (typeof id !== 'string' || !id.includes('/') || namespace !== '') return undefined;
  const slash = id.lastIndexOf('/');
  return { path: id.slice(0, slash), digest: leaseDigest(id.slice(slash + 1)) };
}
