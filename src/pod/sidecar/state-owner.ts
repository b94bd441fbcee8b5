/**
 * Ties the saved state to one pod. A backup tool can fill a new pod's volumes with the files of another. That pod must
 * not use the other's token or secrets, nor revoke them, because the other pod may still be running.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../shared/base/errors.ts';
import { text } from '../../shared/base/json.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { tryOr } from '../base/files.ts';
import type { OwnPod } from '../context/pod.ts';
import { STATE_FILES, stateFile } from '../credential/state-file.ts';

/** The kubelet mounts /etc/hosts and the termination log from a folder that is named after the pod's UID. */
const UID_IN_MOUNTS = /\/([0-9a-f-]{32,36})\/(?:etc-hosts |containers\/)/;
/** Some file systems round a file's modification time down, by up to two seconds. */
const ROUNDING_MS = 2_000;

/**
 * Discards the state and the files if another pod has saved them, and records this pod as the state's owner. A pod
 * without STATE_PATH needs neither: it always logs in, and replaces its files.
 * @throws InitError if another pod's files can't be removed
 */
export function claimState(pod: OwnPod): void {
  const { statePath } = pod.settings;
  if (statePath === undefined) return;
  const paths = STATE_FILES.map((name) => join(statePath, name));
  const ownerFile = stateFile(pod, 'owner.json');
  const ownerUid = text(ownerFile.read()?.['podUid']);
  const podUid = findPodUid(pod);
  // State that was saved up to 1.0.0-alpha.6 has no owner, and must survive a change of the container's image.
  const isForeign = ownerUid && podUid ? ownerUid !== podUid : paths.some(isCopy);
  if (isForeign) discard(pod, paths);
  if (podUid !== undefined && podUid !== ownerUid) ownerFile.write(() => ({ podUid }));
}

/** Most containers that an author has declared have no POD_UID. */
export function findPodUid({
  environment,
  readFile,
}: Pick<OwnPod, 'environment' | 'readFile'>): string | undefined {
  const readMounts = () => tryOr('', () => readFile('/proc/self/mountinfo'));
  return environment['POD_UID'] || UID_IN_MOUNTS.exec(readMounts())?.[1];
}

/** A restored file keeps its modification time, which is then earlier than its creation. */
function isCopy(path: string): boolean {
  const stats = tryOr(undefined, () => statSync(path));
  return stats !== undefined && stats.mtimeMs + ROUNDING_MS < stats.birthtimeMs;
}

/** The state goes last, so that the next run starts over if this one is killed. */
function discard({ settings, secrets, files, log }: OwnPod, statePaths: readonly string[]): void {
  const finding = 'the volumes hold the files of another pod, probably from a backup';
  log.warn({}, `${finding}: discarding them, and logging in`);
  try {
    secrets?.discard?.();
    const tokenPaths = [join(settings.credentialsPath, 'vault-token'), settings.tokenFile ?? []];
    for (const path of [...tokenPaths.flat(), ...statePaths]) files.remove(path);
  } catch (error) {
    const advice = "they can't be removed, so replace this pod with a new one";
    throw new InitError('write-failed', `${finding}: ${advice} (${messageOf(error)})`);
  }
}
