/** Reads what an earlier run has written, and writes the files. */
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../shared/base/errors.ts';
import { text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/unreadable.ts';
import { VAULT_SECRET } from '../../shared/wire/vault-secret.ts';
import { FORMS } from '../common/access/options/names.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { parseManifest } from '../common/manifests/manifests.ts';
import type { Converted } from './entry.ts';
import { type Earlier, FOLDERS } from './files.ts';
import { type InputObject, nameOf } from './objects.ts';

/**
 * Returns what the folder has for each namespace of the input.
 * @throws InputError
 */
export function earlierIn(
  folder: string,
  input: readonly InputObject[],
  converted: readonly Converted[],
  readFile: ReadFile,
): Map<string, Earlier> {
  const present = new Set(input.map(nameOf));
  const namespaces = new Set([...input, ...converted].map(({ namespace }) => namespace));
  const earlier = new Map<string, Earlier>();
  for (const namespace of namespaces.values().filter((one) => FORMS.label.test(one))) {
    const read = (part: string) => manifestAt(join(folder, part, `${namespace}.yaml`), readFile);
    const [manifest, list] = [read(FOLDERS.vaultSecrets), read(FOLDERS.objects)];
    if (manifest === undefined && list === undefined) continue;
    earlier.set(namespace, {
      text: manifest?.content ?? '',
      vaultSecrets: manifest?.objects.filter(({ kind }) => kind === VAULT_SECRET.kind) ?? [],
      objects: (list?.objects ?? []).filter(
        ({ kind, metadata }) =>
          !present.has(
            nameOf({ kind: text(kind) ?? '', namespace, name: text(metadata?.name) ?? '' }),
          ),
      ),
    });
  }
  return earlier;
}

function manifestAt(path: string, readFile: ReadFile) {
  if (!existsSync(path)) return undefined;
  try {
    const content = readFile(path);
    return { content, objects: parseManifest(content, sanitize(path)).objects };
  } catch (error) {
    if (error instanceof InputError) throw error;
    throw new InputError(`${sanitize(path)} ${whyUnreadable(error)}`);
  }
}

/**
 * Version 2.0.0 wrote Helm values, each with a copy in `_flux`. A script for that version would install them again,
 * without the new Secrets, and the lists that belong to those releases would be replaced.
 * @throws InputError
 */
export function requireNoHelmValues(folder: string): void {
  if (globSync('_flux/*.yaml', { cwd: folder }).length === 0) return;
  throw new InputError(
    `${sanitize(folder)} has the Helm values of an earlier version, and convert now writes VaultSecrets, so nothing was written. Choose another --output-dir. The installed releases keep working`,
  );
}

/**
 * Unless `mayReplace`, writes no file at all if one of them exists, because a person may have edited it.
 * @throws InputError
 */
export function writeAll(
  folder: string,
  files: ReadonlyMap<string, string>,
  mayReplace: boolean,
): void {
  const existing = [...files.keys()].find((name) => existsSync(join(folder, name)));
  if (existing !== undefined && !mayReplace) {
    const path = sanitize(join(folder, existing));
    throw new InputError(
      `${path} exists, so nothing was written. Pass --add to keep the VaultSecrets there and add the new ones, or --force to replace it`,
    );
  }
  try {
    for (const [name, content] of files) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), content);
    }
  } catch (error) {
    throw new InputError(`cannot write into ${sanitize(folder)}: ${sanitize(messageOf(error))}`);
  }
}
