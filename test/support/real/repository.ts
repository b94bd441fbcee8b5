import { symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { findBinary } from './process/binaries.ts';
import { ScratchFolder } from './scratch-folder.ts';

/** The content of each file, or the target of a symlink. */
export type Files = Readonly<Record<string, string | { link: string }>>;

export const RENDERERS_PATH: string = [findBinary('kubectl'), findBinary('helm')]
  .map(dirname)
  .join(':');

/** Creates a Git working tree, and returns its path. Files whose paths begin with `../` are next to it. */
export function repositoryWith(files: Files): string {
  const folder = new ScratchFolder('repository');
  folder.write('tree/.git/config', 'token: hunter2');
  folder.write('tree/.helmignore', '.git/');
  for (const [path, content] of Object.entries(files)) {
    if (typeof content === 'string') folder.write(`tree/${path}`, content);
    else symlinkSync(content.link, folder.file(`tree/${path}`));
  }
  return folder.file('tree');
}

export const chartFile = (name: string): string =>
  `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`;
export const configMap = (name: string): string =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`;
