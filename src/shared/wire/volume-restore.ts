/**
 * Velero copies a backup's files only into the pod that it has created. A replacement would not wait for them, and would
 * start the app on half of its data.
 */

import { forApp } from '../base/advice.ts';
import type { PodSpec, PodStatus } from './kubernetes.ts';

/** The init container that holds the pod back until the files are there. */
const RESTORE_HELPER = 'restore-wait';

export const AWAIT_RESTORE = forApp`keep that pod until the restore has ended, or its data will be incomplete. If the restore has failed, repeat it as in docs/how-to/restore.md`;

export function isBeingRestored(spec: PodSpec, status: PodStatus): boolean {
  if (!spec.initContainers?.some(({ name }) => name === RESTORE_HELPER)) return false;
  const helper = status.initContainerStatuses?.find(({ name }) => name === RESTORE_HELPER);
  // After a reboot, it runs again.
  return ![helper?.state, helper?.lastState].some((run) => run?.terminated?.exitCode === 0);
}

export function describeRestore(pod: string): string {
  return `the pod ${pod} is waiting for Velero to restore its volumes`;
}
