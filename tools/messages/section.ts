import type { DeliveryReport } from '../../src/controller/delivery/reporters/delivery-report.ts';
import type { Writer } from '../../src/controller/freshness/writers/writer-checker.ts';
import type { KnownWorkload } from '../../src/controller/workloads/known-workload.ts';
import type { Logger } from '../../src/shared/base/logger.ts';
import type { PodNotice } from '../../src/shared/kube/events/events-api.ts';
import type { EventReason } from '../../src/shared/kube/events/reasons.ts';
import type { RunningProblem } from '../../src/shared/wire/problems/running-pods.ts';

export interface Message {
  /** The cause, by the name that the code has for it, and any variant after a comma. Tests use it to find the words. */
  readonly sample: string;
  readonly reason: EventReason | 'ProbeWarning';
  readonly message: string;
  /** What has caused the Event of a starting pod. */
  readonly report?: DeliveryReport;
  /** What has caused the Event of a running pod. */
  readonly problem?: RunningProblem;
  /** What a warning about rollouts is about. */
  readonly workload?: KnownWorkload;
  /** The writer that is missing. */
  readonly writer?: Writer;
}

export interface Section {
  readonly title: string;
  readonly messages: readonly Message[];
}

export interface Outputs {
  readonly logger: Logger;
  readonly write: (notice: PodNotice) => void;
}

const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} };

/**
 * Runs a reporter, and returns the Events that it writes.
 * @throws Error if there are none, so that a sample can't drop out of the file unnoticed
 */
export function writtenBy(sample: string, report: (outputs: Outputs) => void): Message[] {
  const notices: PodNotice[] = [];
  report({ logger: SILENT, write: (notice) => notices.push(notice) });
  if (notices.length === 0) throw new Error(`the sample "${sample}" causes no Event`);
  return notices.map(({ reason, message }) => ({ sample, reason, message }));
}

export function sampleName(cause: string, variant: string | undefined): string {
  return variant === undefined ? cause : `${cause}, ${variant}`;
}

export function keysOf<Key extends string>(table: Readonly<Record<Key, unknown>>): Key[] {
  return Object.keys(table) as Key[];
}
