/** Reads what an earlier run has written, and writes the files. */
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { messageOf } from '../../shared/base/errors.ts';
import { fields, text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/files.ts';
import { FORMS } from '../common/access/options/names.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { parseManifest } from '../common/manifests/manifests.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { GRANTS_FILE } from './files.ts';
import { type InputObject, nameOf } from './objects.ts';
import { type Earlier, RELEASE } from './release.ts';

const VALUES_FILES = '[a-z0-9]*.yaml';

export const NOTHING_EARLIER: Earlier = {
  namespaces: [],
  releases: new Map(),
  values: () => ({}),
  objects: () => [],
  grants: () => ({}),
};

/** @throws InputError */
export function earlierIn(
  folder: string,
  input: readonly InputObject[],
  readFile: ReadFile,
  sharedWriter: string | undefined,
): Earlier {
  const read = (name: string) => objectsIn(join(folder, `${name}.yaml`), readFile);
  const namespaces = [...new Set(input.map(({ namespace }) => sharedWriter ?? namespace))];
  const values = new Map(
    namespaces
      .filter((namespace) => FORMS.label.test(namespace))
      .flatMap((namespace) => read(namespace).map((one) => [namespace, one] as const)),
  );
  const present = new Set(input.map(nameOf));
  return {
    namespaces: [...values.keys()],
    releases: otherReleasesIn(folder),
    grants: () => fields(objectsIn(join(folder, GRANTS_FILE), readFile)[0]),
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

/**
 * A shared writer requires a folder of its own. Otherwise, two releases would list the same Secret, and each run would
 * replace the other's lists and grants.
 * @throws InputError
 */
export function requireSameWriters(folder: string, sharedWriter: string | undefined): void {
  for (const file of globSync(VALUES_FILES, { cwd: folder }).sort()) {
    const values = textIfReadable(join(folder, file)) ?? '';
    const found = /^shared: +true\b/m.test(values) ? basename(file, '.yaml') : undefined;
    if (found === sharedWriter || !/^secrets:/m.test(values)) continue;
    const [kind, remedy] =
      found === undefined
        ? ["one namespace's writer", 'Omit --shared-writer']
        : ['a shared writer', `Pass --shared-writer ${sanitize(found)}`];
    throw new InputError(
      `${sanitize(join(folder, file))} has the values of ${kind}, so nothing was written. ${remedy}, or choose another --output-dir`,
    );
  }
}

/** Also covers namespaces that have finished their move, because the guide's loop would give them a second release. */
function otherReleasesIn(folder: string): Map<string, string> {
  const releases = globSync(VALUES_FILES, { cwd: folder })
    .sort()
    .map((file) => [basename(file, '.yaml'), releaseOf(folder, file)] as const);
  return new Map(releases.filter(([, release]) => release !== RELEASE));
}

function releaseOf(folder: string, file: string): string {
  const [values = '', flux = '', ...lists] = ['', '_flux', '_secrets', '_objects'].map((part) =>
    textIfReadable(join(folder, part, file)),
  );
  // An output folder of 1.0.0-rc.2 has only the values, and their release is named `secrets`.
  if (/^secrets:/m.test(values) && ![flux, ...lists].some(Boolean)) return 'secrets';
  return /^ {2}releaseName: ['"]?([a-z0-9.-]+)/m.exec(flux)?.[1] ?? RELEASE;
}

function textIfReadable(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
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
