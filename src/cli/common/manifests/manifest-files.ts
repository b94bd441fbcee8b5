import { isUtf8 } from 'node:buffer';
import { createReadStream, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { decodeUnicode, MISDECODED } from '../../../shared/base/user-text.ts';
import { MAX_MANIFEST_BYTES, PIPE_TOO_LARGE, sizeProblem } from './size-limit.ts';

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
  const tooLarge = file === '-' ? undefined : sizeProblem(statSync(file).size);
  if (tooLarge !== undefined) throw new Error(tooLarge);
  const bytes = await readUpToLimit(file === '-' ? stdin : createReadStream(file));
  const text = decodeUnicode(bytes);
  const problem = invalidBytesIn(bytes, text);
  if (problem !== undefined) throw new Error(problem);
  return text;
}

/** @throws Error */
async function readUpToLimit(stream: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    if (size > MAX_MANIFEST_BYTES) throw new Error(PIPE_TOO_LARGE);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Names the first line with invalid bytes, which would silently change a value. The message continues "cannot read FILE: …". */
export function invalidBytesIn(bytes: Buffer, decoded: string): string | undefined {
  // Valid UTF-8 may contain U+FFFD itself, as an export from a cluster sometimes does.
  const offset = decoded.search(isUtf8(bytes) ? /\0/ : MISDECODED);
  if (offset < 0) return undefined;
  return `line ${decoded.slice(0, offset).split('\n').length} is not UTF-8. Save the file as UTF-8`;
}

/** The words of a file even in UTF-16 without a byte-order mark. Use them only to decide whether the file matters. */
export function legible(decoded: string): string {
  return decoded.replaceAll('\0', '');
}
