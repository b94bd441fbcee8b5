/**
 * The leader starts a rollout by setting the annotation `pod.boostport.com/vault-versions` in the pod template. Each
 * line of its value identifies one change that the rollout delivers. A new leader learns from the annotation
 * what has been done.
 */
import type { RecordedVersion } from '../../shared/wire/revision-record.ts';
import type { SecretChange } from '../../shared/wire/secret-changes.ts';
import { displayPath, type KvVersion } from '../../shared/wire/versions.ts';
import type { GrantedVersion } from '../pods/granted-paths.ts';
import { listed } from './listed.ts';

/** A reason to replace a pod: a secret has a new version, a certificate or lease is getting old, or a real Secret has changed. */
export interface Change {
  readonly kind: 'version' | 'certificate' | 'lease' | 'secret';
  /** The line that identifies this change in the annotation. */
  readonly id: string;
  /** The text for Events and logs, such as `secret/shop/api has version 3`. */
  readonly description: string;
  /** When the change happened, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** False while the secret was written so recently that more writes may follow. */
  readonly isSettled: boolean;
  /** The new version. Undefined for the other kinds. */
  readonly secret?: RecordedVersion;
  /** The secret's path as users write it. Undefined for the other kinds. */
  readonly name?: string;
  readonly metadataPath?: string;
}

export function versionChange(old: GrantedVersion, latest: KvVersion, isSettled: boolean): Change {
  const { version, createdAt } = latest;
  const [name, { metadataPath }] = [displayPath(old), old];
  const id = `${name} version ${version} of ${new Date(createdAt).toISOString()}`;
  const description = `${name} has version ${version}`;
  const secret = { path: old.path, version, createdAt };
  return {
    kind: 'version',
    id,
    description,
    time: createdAt,
    isSettled,
    secret,
    name,
    metadataPath,
  };
}

export function versionsIn(changes: readonly Change[]): RecordedVersion[] {
  return changes.flatMap(({ secret }) => secret ?? []);
}

export function isRotation({ kind }: Change): boolean {
  return kind === 'lease' || kind === 'certificate';
}

/** Whether the annotation lists a change that has no version. */
export function listsUnversioned(versionsAnnotation: string): boolean {
  return /^(certificate due at|lease due at|Secret) /m.test(versionsAnnotation);
}

export function certificateChange(dueAt: number): Change {
  const id = `certificate due at ${new Date(dueAt).toISOString()}`;
  const description = 'a certificate has passed two thirds of its lifetime';
  return { kind: 'certificate', id, description, time: dueAt, isSettled: true };
}

/** @param isLost whether the lease has ended early. The ID is the same, so that no second rollout follows when it is due. */
export function leaseChange(dueAt: number, paths: readonly string[], isLost: boolean): Change {
  const id = `lease due at ${new Date(dueAt).toISOString()}`;
  const state = isLost ? 'has ended' : 'has passed two thirds of its lifetime';
  const description = `the lease of ${listed(paths)} ${state}`;
  return { kind: 'lease', id, description, time: dueAt, isSettled: true };
}

/** @param secret `NAMESPACE/NAME` */
export function realSecretChange(
  secret: string,
  { changedAt, isNew }: SecretChange,
  isSettled: boolean,
): Change {
  const id = `Secret ${secret} changed at ${new Date(changedAt).toISOString()}`;
  const description = `the Secret ${secret} has ${isNew ? 'been created' : 'changed'}`;
  return { kind: 'secret', id, description, time: changedAt, isSettled };
}

/** Returns the real Secrets whose changes the annotation lists. A tenant can write it, so other text is skipped. */
export function realSecretsIn(versionsAnnotation: string): string[] {
  return versionsAnnotation.match(/(?<=^Secret )[a-z0-9./-]+(?= changed at )/gm) ?? [];
}

/**
 * An extra line in the annotation for a workload that was not ready before its rollout. If that rollout gets stuck, it
 * is no evidence that the secret's new value is wrong. Controllers of other versions read these words, so they can't change.
 */
export const WAS_UNREADY_LINE = 'some pods were not ready before';

/**
 * The annotation lists only this many of the latest changes, so that it stays short enough for `readVersionsAnnotation`
 * to accept.
 */
export const MAX_CHANGES = 10;

export function formatVersionsAnnotation(changes: readonly Change[], wasReady: boolean): string {
  return [...changes.map(({ id }) => id), ...(wasReady ? [] : [WAS_UNREADY_LINE])].join('\n');
}

export function annotationLines(versionsAnnotation: string): string[] {
  return versionsAnnotation.split('\n');
}
