/** The temporary folder with the command's files. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import { codeOf } from '../../shared/base/errors.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { InputError } from '../common/manifests/input-error.ts';

/**
 * Returns the folder. Only the caller can enter its parent. The folder itself has the modes that it has in a pod, so
 * that a container with another user can mount it.
 * @param atEnd gets the folder's removal
 * @throws InputError
 */
export function writePrivateFolder(
  files: readonly RenderedFile[],
  { TMPDIR, XDG_RUNTIME_DIR }: Environment,
  atEnd: AsyncDisposableStack,
  say: (line: string) => void,
): string {
  // XDG_RUNTIME_DIR is usually in memory, and is emptied at logout.
  const base = resolve(TMPDIR || XDG_RUNTIME_DIR || tmpdir());
  try {
    const parent = mkdtempSync(join(base, 'kubernetes-vault-'));
    atEnd.defer(() => remove(parent, say));
    const folder = join(parent, 'secrets');
    mkdirSync(folder);
    chmodSync(folder, 0o755);
    for (const file of files) write(folder, file);
    return folder;
  } catch (error) {
    // Node's message has the file's name, which may come from a secret.
    const code = codeOf(error);
    throw new InputError(
      code === 'EEXIST' || code === 'ENOTDIR'
        ? 'two files or volumes have the same path: leave one out with --skip'
        : `cannot write the files in ${base} (${code}): name another folder with TMPDIR`,
    );
  }
}

function write(folder: string, { path, content, mode = 0o444 }: RenderedFile): void {
  // Starting at a root resolves every "..", also one with the backslashes of Windows.
  const target = join(folder, join('/', path));
  mkdirSync(dirname(target), { recursive: true });
  for (let inner = dirname(target); inner.length > folder.length; inner = dirname(inner))
    chmodSync(inner, 0o755);
  writeFileSync(target, content, { flag: 'wx' });
  chmodSync(target, (mode & 0o777) | 0o400);
}

function remove(folder: string, say: (line: string) => void): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch (error) {
    say(`cannot remove ${folder} (${codeOf(error)}): remove it yourself, because it has secrets`);
  }
}
