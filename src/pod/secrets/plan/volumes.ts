import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** The files from which a plan is made: the pod's annotations and templates. The command line has them in memory. */
export interface Volumes {
  has(path: string): boolean;
  /** @throws Error if there is no such folder */
  list(folder: string): string[];
  /** @throws Error if there is no such file */
  read(path: string): Buffer;
}

export const MOUNTED_VOLUMES: Volumes = { has: existsSync, list: readdirSync, read: readFileSync };

/** @param files by their absolute paths */
export function volumesOf(files: ReadonlyMap<string, string | Buffer>): Volumes {
  const list = (folder: string) =>
    [...files.keys()].flatMap((path) =>
      path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : [],
    );
  return {
    has: (path) => files.has(path) || list(path).length > 0,
    list,
    read(path) {
      const content = files.get(path);
      if (content === undefined) throw new Error('there is no such file');
      return Buffer.from(content);
    },
  };
}
