/** Distributes the pod's files among its volumes, and writes each volume in the layout that the pod needs. */
import { lstatSync, symlinkSync, unlinkSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { COPY_FOLDER } from '../../../shared/wire/copy-folder.ts';
import { makeFolder } from '../../base/files.ts';
import type { PodSecretsDeps } from '../../context/pod-secrets.ts';
import type { SecretPlan } from '../plan/plan.ts';
import { ENV_VOLUME } from '../plan/references.ts';
import { modifyFile } from './file-operations.ts';
import { replaceFiles } from './file-set.ts';
import { writePlainFiles } from './plain-files.ts';
import type { RenderedFile } from './render.ts';

export type VolumeDeps = PodSecretsDeps & { readonly plan: SecretPlan };

/**
 * Brings the pod's files up to date, and returns whether existing files were replaced.
 * @throws InitError
 */
export function writeFiles(
  { log, plan, settings }: VolumeDeps,
  files: readonly RenderedFile[],
): boolean {
  const { credentialsPath: root, credentialsMode: mode } = settings;
  // `agentRoot` is set if the files must be written as Vault Agent writes them, without symlinks.
  if (plan.agentRoot !== undefined) return writePlainFiles(root, plan.agentRoot, files, mode);
  const inVolume = (name: string) =>
    files
      .filter(({ path }) => path.startsWith(`/${name}/`))
      .map((file) => ({ ...file, path: file.path.slice(`/${name}/`.length) }));
  const volumes = [
    {
      name: '',
      root,
      files: files.filter(({ path }) => !isAbsolute(path)),
      mountPoints: undefined,
    },
    ...plan.volumes.map((volume) => ({ ...volume, files: inVolume(volume.name) })),
  ];
  const hasCopy = ({ name }: { readonly name: string }) =>
    settings.subPathCopy && name !== ENV_VOLUME;
  const copies = volumes
    .filter(hasCopy)
    .map((volume) => ({ ...volume, root: join(volume.root, COPY_FOLDER) }));
  for (const copy of copies) modifyFile(copy.root, makeCopyFolder);
  // Beside a copy, the root serves a pod's own subPaths. Through a symlink, such a folder would be emptied by each change.
  const roots = volumes.map((volume) =>
    hasCopy(volume) ? { ...volume, useHardLinks: true } : volume,
  );
  // The apps mount the copies, so those come last. Otherwise, a write that fails could give them a value unannounced.
  return [...roots, ...copies]
    .map((set) => replaceFiles(set.root, set.files, mode, log, set))
    .includes(true);
}

/**
 * A kubelet that restarts takes a waiting sidecar for started, and would start the app without its files. But it can't
 * mount a subPath that is a dangling link, so each copy's folder is such a link until the first write.
 */
export function blockAppStarts({ plan, settings }: VolumeDeps): void {
  if (!settings.subPathCopy || plan.agentRoot !== undefined) return;
  const mounted = plan.volumes.filter(({ name }) => name !== ENV_VOLUME);
  for (const root of [settings.credentialsPath, ...mounted.map((volume) => volume.root)]) {
    try {
      symlinkSync('..not-written-yet/files', join(root, COPY_FOLDER));
    } catch {
      // An earlier run has made the link or the folder. If the volume is not writable, the first write says so.
    }
  }
}

function makeCopyFolder(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) unlinkSync(path);
  makeFolder(path);
}
