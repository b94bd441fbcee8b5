/** Distributes the pod's files among its volumes, and writes each volume in the layout that the pod needs. */
import { lstatSync, symlinkSync, unlinkSync } from 'node:fs';
import { basename, isAbsolute, join, relative } from 'node:path';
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
 * @param hidesVariables whether the kubelet must not find the files of variables
 * @throws InitError
 */
export function writeFiles(
  deps: VolumeDeps,
  files: readonly RenderedFile[],
  hidesVariables = false,
): boolean {
  const { log, plan, settings } = deps;
  const { credentialsPath: root, credentialsMode: mode } = settings;
  const hidden = hidesVariables ? envFilePaths(deps) : [];
  // `agentRoot` is set if the files must be written as Vault Agent writes them, without symlinks.
  if (plan.agentRoot !== undefined) {
    const shown = files.filter(({ path }) => !hidden.includes(join(root, path)));
    return writePlainFiles(root, plan.agentRoot, shown, mode);
  }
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
  const copies = volumes
    .filter(({ name }) => settings.subPathCopy && name !== ENV_VOLUME)
    .map((volume) => ({ ...volume, root: join(volume.root, COPY_FOLDER) }));
  for (const copy of copies) modifyFile(copy.root, makeCopyFolder);
  return [...copies, ...volumes]
    .map(({ root, files, mountPoints }) => {
      const unlinked = hidden.map((path) => relative(root, path));
      return replaceFiles(root, files, mode, log, { mountPoints, unlinked });
    })
    .includes(true);
}

/** Returns the paths from which the kubelet reads the app's variables. */
export function envFilePaths({ plan, settings }: VolumeDeps): string[] {
  const envVolume = plan.volumes.find(({ name }) => name === ENV_VOLUME);
  return plan.files
    .filter(({ source }) => source.kind === 'variables')
    .map(({ path }) =>
      envVolume && isAbsolute(path)
        ? join(envVolume.root, basename(path))
        : join(settings.credentialsPath, path),
    );
}

/**
 * A kubelet that restarts takes a waiting sidecar for started, and would start the app without its files. But it can't
 * mount a subPath that is a dangling link, so each copy's folder is such a link until the first write.
 */
export function holdAppsBack({ plan, settings }: VolumeDeps): void {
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
