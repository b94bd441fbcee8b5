/** The local files from which Helm or kustomize has rendered. Their output no longer shows what YAML has dropped. */
import { join, resolve } from 'node:path';
import { elements, fields, text } from '../../../shared/base/json.ts';
import { readTextSync } from '../../../shared/base/user-text.ts';
import { parseDocuments } from '../manifests/yaml/kubectl-values.ts';
import type { Source } from './helm.ts';
import { KUSTOMIZATION_FILES } from './kustomize.ts';

/** The paths that `-f` names. */
export function valuesFilesIn(flags: readonly string[]): string[] {
  return flags.flatMap((flag) => /^--values=(.*)/s.exec(flag)?.[1]?.split(',') ?? []);
}

export function valuesOf(chart: string, flags: readonly string[]): Source[] {
  return [join(chart, 'values.yaml'), ...valuesFilesIn(flags)].flatMap(readIfFile);
}

/** Follows the resources, components and patches. A base that several overlays share is read once. */
export function filesOfKustomizations(folders: readonly string[]): Source[] {
  const seen = new Set<string>();
  return folders.flatMap((folder) => filesOfKustomization(folder, seen));
}

function filesOfKustomization(folder: string, seen: Set<string>): Source[] {
  if (seen.has(resolve(folder))) return [];
  seen.add(resolve(folder));
  const [own] = KUSTOMIZATION_FILES.flatMap((name) => readIfFile(join(folder, name)));
  if (own === undefined) return [];
  const { resources, bases, components, patchesStrategicMerge, patches } = fields(
    parseDocuments(own.text)[0]?.toJS({ maxAliasCount: -1 }),
  );
  const entries = [resources, bases, components, patchesStrategicMerge, patches].flatMap(elements);
  const named = entries.flatMap((entry): Source[] => {
    const { path = entry, patch } = fields(entry);
    const name = text(path);
    if (name === undefined) return [{ file: own.file, text: text(patch) ?? '' }];
    const target = resolve(folder, name);
    return [...readIfFile(target), ...filesOfKustomization(target, seen)];
  });
  return [own, ...named];
}

/** The path may also be a folder or a URL. */
function readIfFile(file: string): Source[] {
  try {
    return [{ file, text: readTextSync(file) }];
  } catch {
    return [];
  }
}
