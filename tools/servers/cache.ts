import { accessSync, constants, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { Failure } from './failure.ts';
import type { Server } from './server.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The folder, outside of every checkout, with a folder for each server. */
export function cacheFolder(env: Environment): string {
  return join(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'kubernetes-vault', 'servers');
}

/** The path of a server's executable in the cache. */
export function cachedPath(server: Server, env: Environment): string {
  return join(cacheFolder(env), `${server.name}-${server.version}`, server.file);
}

/**
 * The executable in the server's environment variable, if it is set.
 * @throws Failure if it is no executable
 */
export function pathFromEnvironment(server: Server, env: Environment): string | undefined {
  const path = env[server.env];
  if (!path) return undefined;
  if (!isExecutable(path)) throw new Failure(`${server.env}=${path} is not an executable file`);
  return path;
}

/**
 * The existing executable of the server: from its environment variable, an installed one if Debian's version
 * is enough, or from the cache.
 * @throws Failure if the variable names no executable
 */
export function pathOfObtained(server: Server, env: Environment): string | undefined {
  const given = pathFromEnvironment(server, env);
  if (given) return given;
  return pathOfEquivalent(server, env) ?? [cachedPath(server, env)].find(isExecutable);
}

/** The installed program, if the server would come from the machine's own release of Debian anyway. */
export function pathOfEquivalent({ source, file }: Server, env: Environment): string | undefined {
  return source.kind === 'debian' && !source.suite ? pathOfInstalled(file, env) : undefined;
}

/** The executable with that name on PATH. */
export function pathOfInstalled(name: string, env: Environment): string | undefined {
  const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** Whether `path` is an executable file. */
export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
