/**
 * Lets a pod say that it waits for controllers that aren't running. Only the controllers can write Events, and the
 * kubelet leaves a failed probe's response out of its own. But `kubectl describe pod` shows the termination message of a
 * container's last run, and the kubelet's first restart has no backoff. So the container exits, but only once.
 */
import { join } from 'node:path';
import { InitError } from '../../../shared/wire/termination.ts';
import { tryOr } from '../../base/files.ts';
import type { OwnPod } from '../../context/pod.ts';

/** This file exists from that exit until a push is accepted. An ordinary init container has no other volume than the app's. */
const EXITED_FILE = '.controllers-were-missing';

/**
 * Logs the finding, and returns the error with which the container should exit, if it should.
 * @param evidence what the pod has seen of the controllers
 */
export function reportMissingControllers(pod: OwnPod, evidence: string): InitError | undefined {
  const { files, log, settings } = pod;
  const finding = `the pod is waiting for its Vault credential, and ${evidence}. Ask your platform team to check the kubernetes-vault controllers`;
  const recordExit = () => {
    files.create(join(settings.credentialsPath, EXITED_FILE), '', 0o444);
    return true;
  };
  // An exit would count as a failure of a Job. Creating the file fails if an earlier run has exited.
  if (settings.waitForSecrets && tryOr(false, recordExit)) {
    const outlook = 'The container restarts once to show this message, and keeps waiting';
    return new InitError('no-credential', `${finding}. ${outlook}`);
  }
  log.warn({}, finding);
  return undefined;
}

export function forgetMissingControllers({ files, settings }: OwnPod): void {
  tryOr(undefined, () => files.remove(join(settings.credentialsPath, EXITED_FILE)));
}
