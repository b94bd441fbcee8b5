/** Distributes the pod's files among its volumes, and writes each volume in the layout that the pod needs. */
import { isAbsolute } from 'node:path';
import type { PodSecretsDeps } from '../init/pod-secrets.ts';
import { removeSet, replaceFiles } from './file-set.ts';
import { writePlainFiles } from './plain-files.ts';
import type { SecretPlan } from './plan.ts';
import type { RenderedFile } from './render.ts';

/**
 * The previous set is kept for this long, because an app may have resolved a path in it and not opened the file yet.
 */
const KEEP_PREVIOUS_MS = 60_000;

/**
 * Brings the pod's files up to date, and returns whether existing files were replaced.
 * @throws InitError
 */
export function writeFiles(
  { clock, log, plan, settings }: PodSecretsDeps & { readonly plan: SecretPlan },
  files: readonly RenderedFile[],
): boolean {
  const { credentialsPath: root, credentialsMode: mode } = settings;
  // `agentRoot` is set if the files must be written as Vault Agent writes them, without symlinks.
  if (plan.agentRoot !== undefined) return writePlainFiles(root, plan.agentRoot, files, mode);
  const inVolume = (name: string) =>
    files
      .filter(({ path }) => path.startsWith(`/${name}/`))
      .map((file) => ({ ...file, path: file.path.slice(`/${name}/`.length) }));
  const sets = [
    { root, files: files.filter(({ path }) => !isAbsolute(path)), mountPoints: undefined },
    ...plan.volumes.map((volume) => ({ ...volume, files: inVolume(volume.name) })),
  ];
  let hasReplaced = false;
  for (const set of sets) {
    const previous = replaceFiles(set.root, set.files, mode, {
      mountPoints: set.mountPoints,
    })?.previous;
    if (previous === undefined) continue;
    hasReplaced = true;
    const remove = () => removeSet(set.root, previous, log);
    // An app can be reading the previous files only if this process is a sidecar.
    if (settings.keepRenewing) clock.callAt(clock.now() + KEEP_PREVIOUS_MS, remove);
    else remove();
  }
  return hasReplaced;
}
