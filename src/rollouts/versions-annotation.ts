/**
 * The stamp is the value of `pod.boostport.com/vault-versions`: one mark on each line, for each change that the rollout
 * brings. It is all that a new leader needs to know about the rollouts of the last one.
 */
import { LONGEST_TEXT } from '../base/bounded.ts';
import { type Fields, fields, text } from '../base/json.ts';
import { ANNOTATION } from '../kube/pod-facts.ts';
import { displayPath, type KvPath, type KvVersion } from '../wire/versions.ts';

/** Why a pod has to be replaced. */
export interface Change {
  readonly kind: 'version' | 'certificate';
  readonly mark: string;
  /** For people, such as `secret/shop/api has version 3`. */
  readonly words: string;
  /** When it happened, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** False while more writes may follow. */
  readonly isSettled: boolean;
}

export function newVersion(path: KvPath, current: KvVersion, isSettled: boolean): Change {
  const { version, createdAt: time } = current;
  const mark = `${displayPath(path)} version ${version} of ${new Date(time).toISOString()}`;
  const words = `${displayPath(path)} has version ${version}`;
  return { kind: 'version', mark, words, time, isSettled };
}

export function oldCertificate(time: number): Change {
  const mark = `certificate due at ${new Date(time).toISOString()}`;
  const words = 'a certificate has passed two thirds of its life';
  return { kind: 'certificate', mark, words, time, isSettled: true };
}

/** If such a rollout gets stuck, that says nothing about the secret. */
export const WAS_UNREADY = 'some pods were not ready before';

/** The stamp names the latest changes, and stays below `LONGEST_TEXT`. */
export const MOST_MARKS = 10;

export function stampOf(changes: readonly Change[], wasReady: boolean): string {
  return [...changes.map(({ mark }) => mark), ...(wasReady ? [] : [WAS_UNREADY])].join('\n');
}

export function marksOf(stamp: string): string[] {
  return stamp.split('\n');
}

/** The stamp in the metadata of a pod or template, or ''. Anyone can write a longer one, and it is not kept. */
export function stampIn(metadata: Fields): string {
  const stamp = text(fields(metadata['annotations'])[ANNOTATION.versions]) ?? '';
  return stamp.length > LONGEST_TEXT ? '' : stamp;
}
