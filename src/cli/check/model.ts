/** The result of a check. `--output json` prints it as it is, so its keys never change. All texts are sanitized. */
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Skipped } from '../common/inputs/skipped.ts';
import type { Finding } from '../common/lint/finding.ts';
import type { Origin } from '../common/manifests/origins.ts';

export interface Report {
  readonly ok: boolean;
  readonly coverage: Coverage;
  readonly secrets: readonly SecretResult[];
  readonly workloads: readonly WorkloadResult[];
  readonly skipped: readonly Pick<Skipped, 'path' | 'kind' | 'reason' | 'requestsSecrets'>[];
  readonly notes: readonly string[];
}

export interface Coverage {
  /** The number of workloads that were checked in full. */
  readonly full: number;
  /** The number of other workloads, such as those with a placeholder. */
  readonly partial: number;
  readonly unrendered: readonly Unrendered[];
}

/** Something that requests secrets, but whose pods the check hasn't seen. */
export interface Unrendered {
  readonly path: string;
  readonly reason: string;
  /** Its files that were checked only for syntax. */
  readonly files: readonly string[];
}

export interface Result {
  readonly name: string;
  readonly result: string;
  /** False if this fails the check. */
  readonly ok: boolean;
  readonly location: Location;
}

export interface SecretResult extends Result {
  readonly accepted: boolean;
  readonly reasons: readonly Message[];
}

export interface WorkloadResult extends Result {
  readonly findings: readonly ReportedFinding[];
}

interface Message {
  readonly message: string;
  readonly location: Location;
}

export interface ReportedFinding extends Message {
  readonly severity: Finding['severity'];
  readonly name: string | undefined;
  readonly accepted: boolean;
}

export interface Location extends Pick<Origin, 'file' | 'line'> {
  readonly kustomization?: string;
  readonly chart?: string;
  readonly values?: string;
}

const MAX_TEXT_LENGTH = 1_000;

export function printable(text: string): string {
  return sanitize(text, [], MAX_TEXT_LENGTH);
}

/** The URL of a chart or kustomization can have a password, or a token in its query. */
function withoutCredentials(path: string): string {
  return path.includes('://') ? path.replace(/(?<=:\/\/)[^/]*@|\?.*/gs, '') : path;
}

export function locationOf({ input, file, line }: Origin): Location {
  return {
    ...(input && { [input.kind]: printable(withoutCredentials(input.path)) }),
    ...(input?.values && { values: printable(input.values) }),
    file: file && printable(file),
    line,
  };
}

/** A chart is rendered several times, so most of its results repeat. */
export function distinct<T>(items: readonly T[]): T[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
