/**
 * Reads the versions of KV secrets that the pod's revision has worked with, so that a pod which is replaced or restarted
 * does not pick up a newer value that may be wrong. The leader among the controllers records these versions.
 */
import { join } from 'node:path';
import { codeOf, messageOf } from '../../../shared/base/errors.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import {
  FinalVaultError,
  isVaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { parseRecord, pinnedVersions, RECORD_KEY } from '../../../shared/wire/revision-record.ts';
import type { KvVersion } from '../../../shared/wire/versions.ts';
import type { PodSecretsDeps } from '../../context/pod-secrets.ts';
import { type SecretAnswer, secretVersionOf } from './answer.ts';
import { type Engine, kvPathOf } from './engine.ts';
import { namesVersion, type RequestedSecret, type SecretRequest } from './request.ts';

/** The versions to read, by each secret's mount and name, such as `secret/shop/api`. */
export type KeptVersions = ReadonlyMap<string, KvVersion>;

/** Looks up the pod's revision in the mounted record, and logs the result. It never keeps the pod from starting. */
export function loadKeptVersions({ settings, readFile, clock, log }: PodSecretsDeps): KeptVersions {
  if (settings.revision === undefined) return new Map();
  const { versionsPath, hash } = settings.revision;
  const revision = sanitize(hash);
  const ignore = (reason: string): KeptVersions => {
    log.warn(
      { revision, reason },
      'ignoring the recorded secret versions: reading the latest ones',
    );
    return new Map();
  };
  let record = '';
  try {
    record = readFile(join(versionsPath, RECORD_KEY));
  } catch (error) {
    // The ConfigMap does not exist until the leader has something to record in this namespace.
    if (codeOf(error) !== 'ENOENT') return ignore(sanitize(messageOf(error)));
  }
  const now = clock.wallClock();
  const pinned = pinnedVersions(record, hash, now);
  if (pinned.length > 0) {
    const versions = Object.fromEntries(pinned.map(({ path, version }) => [path, version]));
    log.info({ revision, versions }, 'using the secret versions recorded for this revision');
  } else if (record !== '' && parseRecord(record, now) === undefined) {
    return ignore('it has expired, is damaged, or is too long');
  } else {
    log.info(
      { revision },
      'no secret versions are recorded for this revision yet: reading the latest ones',
    );
  }
  return new Map(pinned.map((version) => [version.path, version]));
}

interface KeptSource {
  readonly kept: KeptVersions;
  /** The engine that serves the request, if it is known. */
  readonly engine: Engine | undefined;
  readonly hasLimitedUses: boolean;
  readonly send: (request: SecretRequest) => Promise<SecretAnswer>;
  readonly warn: (path: string, message: string) => void;
}

/**
 * Reads the version that the revision keeps. It reads the latest version if the revision keeps none, or if Vault says
 * that the kept one is gone or not allowed. An outage is thrown, so that the caller tries the kept version again.
 * @param requested its path is the one to send, with `data/`
 * @throws VaultError, or InitError if the answer cannot become a file
 */
export async function readKeptVersion(
  { kept, engine, hasLimitedUses, send, warn }: KeptSource,
  { request, optional }: RequestedSecret,
): Promise<SecretAnswer> {
  const mayBeVersioned = engine?.mount === undefined || engine.kvVersion === 2;
  const secret = mayBeVersioned ? kvPathOf(request.path, engine) : undefined;
  const path = secret === undefined ? '' : secret.mount + secret.name;
  const wanted = secret && kept.get(path);
  if (wanted === undefined || namesVersion(request)) return await send(request);
  if (wanted.version === 0) {
    if (!optional) return await send(request);
    const detail = 'this revision has worked without the secret';
    throw new FinalVaultError('missing', `read ${sanitize(request.path)}`, detail);
  }

  const query = new URLSearchParams(request.query);
  query.set('version', String(wanted.version));
  const readWanted = async (): Promise<SecretAnswer | 'gone' | 'refused'> => {
    const result = await send({ ...request, query: query.toString() }).catch(vaultFailure);
    // The numbers begin again after `kv metadata delete`, so the time tells whether this is still the same version.
    if (!isVaultError(result))
      return secretVersionOf(result)?.createdAt === wanted.createdAt ? result : 'gone';
    if (result.retryable) throw result;
    return result.kind === 'missing' ? 'gone' : 'refused';
  };
  const warnOf = (problem: string) =>
    warn(path, `this revision keeps version ${wanted.version}, but ${problem}`);

  let result = await readWanted();
  if (result === 'refused') {
    // If the latest version is denied too, the cause is not the parameter, and that error is the one to report.
    const latest = await send(request);
    // A standby that did not know the token a moment ago denies in the same way as a policy, so ask once more.
    if (!hasLimitedUses) result = await readWanted();
    if (result === 'refused') {
      warnOf(
        "Vault refuses to read by version, so the latest is read: allow the parameter version in the role's policy",
      );
      return latest;
    }
  }
  if (result !== 'gone') return result;
  warnOf('Vault no longer has it: reading the latest version');
  return await send(request);
}
