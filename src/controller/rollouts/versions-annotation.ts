/**
 * The leader starts a rollout by setting the annotation `pod.boostport.com/vault-versions` in the pod template. Each
 * line of its value identifies one change that the rollout delivers. A new leader learns from the annotation
 * what has been done.
 */
import { LONGEST_TEXT } from '../../shared/base/bounded.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { ObjectMeta } from '../../shared/wire/kubernetes.ts';
import type { RecordedVersion } from '../../shared/wire/revision-record.ts';
import { displayPath, type KvVersion } from '../../shared/wire/versions.ts';
import type { GrantedVersion } from './granted-paths.ts';

/** A reason to replace a pod: a secret has a new version, or a certificate is getting old. */
export interface Change {
  readonly kind: 'version' | 'certificate';
  /** The line that identifies this change in the annotation. */
  readonly id: string;
  /** The text for Events and logs, such as `secret/shop/api has version 3`. */
  readonly description: string;
  /** When the change happened, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** False while the secret was written so recently that more writes may follow. */
  readonly isSettled: boolean;
  /** The new version. Undefined for a certificate. */
  readonly secret?: RecordedVersion;
  /** The secret's path as users write it. Undefined for a certificate. */
  readonly name?: string;
}

export function versionChange(old: GrantedVersion, latest: KvVersion, isSettled: boolean): Change {
  const { version, createdAt } = latest;
  const name = displayPath(old);
  const id = `${name} version ${version} of ${new Date(createdAt).toISOString()}`;
  const description = `${name} has version ${version}`;
  const secret = { path: old.path, version, createdAt };
  return { kind: 'version', id, description, time: createdAt, isSettled, secret, name };
}

export function versionsIn(changes: readonly Change[]): RecordedVersion[] {
  return changes.flatMap(({ secret }) => secret ?? []);
}

export const CERTIFICATE_LINE = 'certificate due at ';

export function certificateChange(dueAt: number): Change {
  const id = `${CERTIFICATE_LINE}${new Date(dueAt).toISOString()}`;
  const description = 'a certificate has passed two thirds of its life';
  return { kind: 'certificate', id, description, time: dueAt, isSettled: true };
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

/**
 * Returns '' if the annotation is missing. A tenant can set it to a huge value, which is treated as missing so that
 * it uses no memory.
 * @param metadata of a pod or a pod template
 */
export function readVersionsAnnotation(metadata: ObjectMeta = {}): string {
  const value = metadata.annotations?.[ANNOTATION.versions] ?? '';
  return value.length > LONGEST_TEXT ? '' : value;
}
