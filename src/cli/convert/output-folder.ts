/** Reads what an earlier run has written, and writes the files. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../shared/base/errors.ts';
import { fields, text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/files.ts';
import { InputError } from '../inject/input-error.ts';
import { parseManifest } from '../inject/manifests.ts';
import type { ManifestObject } from '../inject/shapes.ts';
import { FORMS } from '../setup/options/names.ts';
import type { Earlier } from './files.ts';
import { type InputObject, nameOf } from './objects.ts';

export const NOTHING_EARLIER: Earlier = { namespaces: [], values: () => ({}), objects: () => [] };

/** @throws InputError */
export function earlierIn(
  folder: string,
  input: readonly InputObject[],
  readFile: ReadFile,
): Earlier {
  const read = (name: string) => objectsIn(join(folder, `${name}.yaml`), readFile);
  const namespaces = [...new Set(input.map(({ namespace }) => namespace))];
  const values = new Map(
    namespaces
      .filter((namespace) => FORMS.label.test(namespace))
      .flatMap((namespace) => read(namespace).map((one) => [namespace, one] as const)),
  );
  const present = new Set(input.map(nameOf));
  return {
    namespaces: [...values.keys()],
    values: (namespace) => fields(values.get(namespace)),
    objects: (namespace) =>
      read(`_objects/${namespace}`).filter(
        ({ kind, metadata }) =>
          !present.has(
            nameOf({ kind: text(kind) ?? '', namespace, name: text(metadata?.name) ?? '' }),
          ),
      ),
  };
}

function objectsIn(path: string, readFile: ReadFile): readonly ManifestObject[] {
  if (!existsSync(path)) return [];
  try {
    return parseManifest(readFile(path), sanitize(path)).objects;
  } catch (error) {
    if (error instanceof InputError) throw error;
    throw new InputError(`${sanitize(path)} ${whyUnreadable(error)}`);
  }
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
      `${path} exists, so nothing was written. Pass --add to keep its entries and add the new ones, or --force to replace it`,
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
