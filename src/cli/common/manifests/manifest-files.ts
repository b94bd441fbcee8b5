import { readdirSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { decodeUnicode } from '../../../shared/base/user-text.ts';

/**
 * The files that `-f PATH` stands for, as for kubectl: the path itself, or a folder's manifests in the order of their names.
 * @throws Error
 */
export function manifestFiles(path: string, isRecursive: boolean): string[] {
  if (path === '-' || !statSync(path).isDirectory()) return [path];
  const files = filesIn(path, isRecursive);
  if (files.length > 0) return files;
  const advice = isRecursive ? '' : '. To read its subfolders, add -R';
  throw new Error(`the folder has no .yaml, .yml or .json file${advice}`);
}

/** @throws Error */
export function filesIn(folder: string, isRecursive: boolean): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return isRecursive ? filesIn(path, true) : [];
      return isManifestName(path) ? [path] : [];
    });
}

export function isManifestName(path: string): boolean {
  return /\.(ya?ml|json)$/.test(path);
}

/** Such as `values.yaml`, `prod.yaml.gotmpl` or `_helpers.tpl`, but not `README.md.gotmpl`. */
export function isYamlOrTemplateName(path: string): boolean {
  const template = /(\.ya?ml|(^|\/)[^./]+)\.(gotmpl|tmpl|tpl|tftpl|j2|jinja2?|template)$/;
  return isManifestName(path) || template.test(path);
}

/** @throws Error */
export async function readManifest(file: string): Promise<string> {
  const { stdin } = process;
  if (file === '-' && stdin.isTTY) throw new Error('pipe in a manifest, or pass one with -f');
  return decodeUnicode(await (file === '-' ? buffer(stdin) : readFile(file)));
}
