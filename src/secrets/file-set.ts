import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { explainWriteError } from '../init/credential-files.ts';
import { createFile, randomName } from '../init/files.ts';
import type { PodSecretsParts } from '../init/pod-secrets.ts';
import { InitError } from '../wire/termination.ts';
import type { SecretPlan } from './plan.ts';
import type { RenderedFile } from './render.ts';

/** Points to the folder with the current set, as in the volumes that the kubelet projects. */
const DATA = '..data';

/** For how long an app may still open the files that it has found in the previous set. */
const KEEP_PREVIOUS_MS = 60_000;

/**
 * Brings the pod's files up to date, and returns whether they have replaced others.
 * @throws InitError
 */
export function writeFiles(
  { clock, log, plan, settings }: PodSecretsParts & { readonly plan: SecretPlan },
  files: readonly RenderedFile[],
): boolean {
  const { credentialsPath: root, credentialsMode: mode } = settings;
  if (plan.agentRoot !== undefined) return writePlainFiles(root, plan.agentRoot, files, mode);
  const previous = replaceFiles(root, files, mode)?.previous;
  if (previous === undefined) return false;
  const remove = () => removeSet(root, previous, log);
  // Only beside a sidecar can an app be reading the previous files.
  if (settings.keepRenewing) clock.callAt(clock.now() + KEEP_PREVIOUS_MS, remove);
  else remove();
  return true;
}

/**
 * Replaces all files at once: writes them to a new folder, and then lets one link point there. Leaves everything as it
 * is if no byte differs (undefined), or if the new set cannot be written.
 * @returns the folder of the set before, if there was one, which readers may still use
 * @throws InitError
 */
export function replaceFiles(
  root: string,
  files: readonly RenderedFile[],
  defaultMode: number,
): { readonly previous: string | undefined } | undefined {
  const previous = currentSet(root);
  if (previous !== undefined && isSame(join(root, previous), files)) return undefined;
  const folder = writeSet(root, files, defaultMode);
  try {
    link(root, DATA, folder);
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  }
  linkNames(root, folder);
  return { previous };
}

/**
 * Writes the files to a new folder, and returns its name.
 * @throws InitError, and leaves nothing behind
 */
function writeSet(root: string, files: readonly RenderedFile[], defaultMode: number): string {
  const folder = newName();
  // The app may run as another user, whatever the umask.
  const umask = process.umask(0o022);
  try {
    explainWriteError('CREDENTIALS_PATH', root, () => mkdirSync(join(root, folder)));
    for (const { path, mode, content } of files) {
      const file = join(root, folder, path);
      explainWriteError('CREDENTIALS_PATH', join(root, path), () => {
        mkdirSync(dirname(file), { recursive: true });
        createFile(file, content, mode ?? defaultMode);
      });
    }
    return folder;
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  } finally {
    process.umask(umask);
  }
}

/** Gives each file and folder of the set a name in the volume, and removes the names of those that are gone. */
function linkNames(root: string, folder: string): void {
  const names = readdirSync(join(root, folder));
  for (const name of names) {
    const target = join(DATA, name);
    if (linkAt(join(root, name)) !== target) link(root, name, target);
  }
  for (const name of readdirSync(root)) {
    if (linkAt(join(root, name)) === join(DATA, name) && !names.includes(name)) {
      change(join(root, name), rmSync);
    }
  }
}

/**
 * Writes the files without links, as the Vault Agent does: an app that deletes its file after reading it leaves no
 * copy behind, and a folder that is mounted with `subPath` stays current. They cannot be replaced as one set, but all
 * are complete before the first is replaced.
 * @param agentRoot is put before absolute paths
 * @returns whether a file has replaced another
 * @throws InitError
 */
export function writePlainFiles(
  root: string,
  agentRoot: string,
  files: readonly RenderedFile[],
  defaultMode: number,
): boolean {
  const changed = files
    .map((file, at) => {
      const path = join(isAbsolute(file.path) ? agentRoot : root, file.path);
      // The name is always the same, so the next run removes what a killed process has left.
      return { ...file, path, temporary: join(dirname(path), `..new-${at}`) };
    })
    .filter(({ path, content }) => !holds(path, content));
  const umask = process.umask(0o022);
  try {
    for (const { path, temporary, content, mode } of changed) {
      explainWriteError('CREDENTIALS_PATH', path, () => {
        mkdirSync(dirname(path), { recursive: true });
        rmSync(temporary, { force: true });
        createFile(temporary, content, mode ?? defaultMode);
      });
    }
    const replaces = changed.some(({ path }) => existsSync(path));
    for (const { path, temporary } of changed) change(path, () => renameSync(temporary, path));
    return replaces;
  } finally {
    process.umask(umask);
    for (const { temporary } of changed) if (existsSync(temporary)) rmSync(temporary);
  }
}

/** Removes what a process that was killed has left: every set but the current one. */
export function removeLeftovers(root: string, log: Logger): void {
  const current = currentSet(root);
  for (const name of readdirSync(root)) {
    if (name.startsWith('..') && name !== DATA && name !== current) removeSet(root, name, log);
  }
}

/** An old set that stays is no reason to keep the app from starting. */
function removeSet(root: string, folder: string, log: Logger): void {
  try {
    change(join(root, folder), (path) => rmSync(path, { recursive: true, force: true }));
  } catch (error) {
    log.warn({ reason: messageOf(error) }, 'could not remove old secrets from the volume');
  }
}

/**
 * Replaces or removes a file. A volume that outlives its pod can hold those of another user.
 * @throws InitError
 */
function change(path: string, act: (path: string) => void): void {
  try {
    explainWriteError('CREDENTIALS_PATH', path, () => act(path));
  } catch (cause) {
    const owner = lstatSync(path, { throwIfNoEntry: false })?.uid;
    if (owner === undefined || owner === process.geteuid?.()) throw cause;
    const advice = `delete it, set runAsUser: ${owner}, or use an emptyDir volume`;
    throw new InitError('write-failed', `${path} belongs to user ${owner}: ${advice}`);
  }
}

function newName(): string {
  return `..${randomName()}`;
}

/** The folder of the current set. An app that may write to the volume must not choose what is removed. */
function currentSet(root: string): string | undefined {
  const folder = linkAt(join(root, DATA));
  return folder !== undefined && /^\.\.[0-9a-f]{32}$/.test(folder) ? folder : undefined;
}

/** Replaces whatever file or link has that name, in one step. */
function link(root: string, name: string, target: string): void {
  const temporary = join(root, newName());
  change(join(root, name), (path) => {
    symlinkSync(target, temporary);
    try {
      renameSync(temporary, path);
    } catch (error) {
      rmSync(temporary, { force: true });
      throw error;
    }
  });
}

function linkAt(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}

function isSame(folder: string, files: readonly RenderedFile[]): boolean {
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const present = names.filter((name) => lstatSync(join(folder, name)).isFile());
    const isThere = ({ path, content }: RenderedFile) => holds(join(folder, path), content);
    return present.length === files.length && files.every(isThere);
  } catch {
    return false;
  }
}

function holds(path: string, content: RenderedFile['content']): boolean {
  try {
    return readFileSync(path).equals(Buffer.from(content));
  } catch {
    return false;
  }
}
