/** The local files from which Helm or kustomize has rendered. Their output no longer shows what YAML has dropped. */

import { existsSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { elements, type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import { readTextSync } from '../../../shared/base/user-text.ts';
import { ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import { InputError } from '../manifests/input-error.ts';
import { isManifestName } from '../manifests/manifest-files.ts';
import type { Source } from '../manifests/origins.ts';
import { DocumentValues, parseDocuments } from '../manifests/yaml/kubectl-values.ts';
import { filesUnder } from './discovery/tree.ts';
import { KUSTOMIZATION_FILES } from './kustomize.ts';
import { isFile, shown } from './paths.ts';

const LISTS = [
  'resources',
  'bases',
  'components',
  'patchesStrategicMerge',
  'patchesJson6902',
  'patches',
];

/** The paths that `-f` names. */
export function valuesFilesIn(flags: readonly string[]): string[] {
  return flags.flatMap((flag) => /^--values=(.*)/s.exec(flag)?.[1]?.split(',') ?? []);
}

export function valuesOf(chart: string, flags: readonly string[]): Source[] {
  return [join(chart, 'values.yaml'), ...valuesFilesIn(flags)].flatMap(readIfFile);
}

/** Only those with one of our annotations. The list is empty for a remote or packaged chart. */
export function templatesAndSubchartsOf(chart: string): Source[] {
  return ['charts', 'templates']
    .flatMap((folder) => filesUnder(join(chart, folder)))
    .filter((file) => /\.(ya?ml|tpl)$/.test(file) && isFile(file))
    .flatMap(readIfFile)
    .filter((source) => source.text.includes(ANNOTATION_PREFIX));
}

/** Follows the resources, components and patches, and the generators' YAML files. A base that several overlays share is read once. */
export function filesOfKustomization(given: string, seen: Set<string> = new Set()): Source[] {
  // kustomize resolves a symlink before it follows `..`.
  const folder = existsSync(given) ? realpathSync.native(given) : undefined;
  if (folder === undefined || seen.has(folder)) return [];
  seen.add(folder);
  const [own] = KUSTOMIZATION_FILES.flatMap((name) => readIfFile(shown(join(folder, name))));
  if (own === undefined) return [];
  const all = settingsIn(own);
  const generated = [...listOf(all, 'configMapGenerator'), ...listOf(all, 'secretGenerator')]
    .flatMap(({ files }) => elements(files))
    .map((entry) => String(entry).replace(/^.*?=/, ''))
    .filter(isManifestName);
  const entries = [...LISTS.flatMap((field) => elements(all[field])), ...generated];
  const named = entries.flatMap((entry): Source[] => {
    const { path = entry, patch } = fields(entry);
    const name = text(path);
    if (name === undefined) return [{ file: own.file, text: text(patch) ?? '', isExcerpt: true }];
    const target = resolve(folder, name);
    return [...readIfFile(shown(target)), ...filesOfKustomization(target, seen)];
  });
  return [own, ...named];
}

/** kustomize reports a file that is invalid. */
function settingsIn({ file, text: content }: Source): Fields {
  const [document] = parseDocuments(content);
  try {
    return fields(document && new DocumentValues(document, file).toJson(document.contents));
  } catch (error) {
    if (error instanceof InputError) return {};
    throw error;
  }
}

/** The path may also be a folder or a URL. */
function readIfFile(file: string): Source[] {
  try {
    return [{ file, text: readTextSync(file) }];
  } catch {
    return [];
  }
}
