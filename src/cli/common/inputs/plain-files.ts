/** Distinguishes a manifest, even a broken one, from the other files in a repository. */
import { readFileSync, statSync } from 'node:fs';
import { codeOf } from '../../../shared/base/errors.ts';
import { decodeUnicode } from '../../../shared/base/user-text.ts';
import { InputError } from '../manifests/input-error.ts';
import { invalidBytesIn, isManifestName, legible } from '../manifests/manifest-files.ts';
import { parseManifest } from '../manifests/manifests.ts';
import type { Source } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { isKustomizationFile } from './paths.ts';
import type { Skipped } from './skipped.ts';

export interface PlainFile {
  readonly source: Source;
  readonly objects: readonly ManifestObject[];
}

/** A manifest or a chart with a syntax error. It fails the check. */
export interface Broken {
  readonly error: string;
}

export const MAX_FILE_BYTES = 64 * 2 ** 20;

export const FOREIGN_TEMPLATE = "it is another tool's template. Check that tool's output";

const REQUEST = /boostport\.com|\/vault-(env|secrets|templates)\b|from[-_.]?vault[-_.:/]/i;
const TYPE_KEYS = [/(^|[\s{,])(["']?)apiVersion\2\s*:/, /(^|[\s{,])(["']?)kind\2\s*:/];
const TOP_LEVEL_TYPE_KEY = /^(apiVersion\s*:|kind\s*:\s*[A-Z])/m;

/** An estimate from the text alone, for a file that hasn't been parsed or rendered. */
export const asksForSecrets = (text: string): boolean => REQUEST.test(text);

export const fileAsksForSecrets = (file: string): boolean => fileMatches(file, REQUEST);

export function fileMatches(file: string, pattern: RegExp): boolean {
  try {
    return statSync(file).size <= MAX_FILE_BYTES && pattern.test(decodeUnicode(readFileSync(file)));
  } catch {
    return false;
  }
}

export function readPlainFile(file: string): PlainFile | Skipped | Broken {
  let bytes: Buffer;
  let text: string;
  try {
    bytes = readFileSync(file);
    text = decodeUnicode(bytes);
  } catch (error) {
    return { error: `cannot read ${file} (${codeOf(error)})` };
  }
  const invalid = invalidBytesIn(bytes, text);
  if (invalid !== undefined) {
    const words = legible(text);
    if (asksForSecrets(words) || TYPE_KEYS.every((key) => key.test(words)))
      return { error: `cannot read ${file}: ${invalid}` };
  }
  // A kustomization may omit its kind.
  const typeKeys = TYPE_KEYS.filter((key) => isKustomizationFile(file) || key.test(text)).length;
  const notRead = (reason: string): Skipped => skippedFile(file, 'not-read', reason);
  try {
    // Lock files and dashboards are large, so only what may be a manifest is parsed.
    const { objects, isLossless } = parseManifest(typeKeys > 0 ? text : '', file);
    // A chart's values can have a kind too.
    const isValues = (object: ManifestObject) =>
      !(
        isKustomizationFile(file) || ['apiVersion', 'metadata', 'spec'].some((key) => key in object)
      );
    if (objects.some((object) => 'kind' in object && !isValues(object)))
      return { source: { file, text, isLossless }, objects };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    if (typeKeys === TYPE_KEYS.length || TOP_LEVEL_TYPE_KEY.test(text)) {
      if (isForeignTemplate(text)) return notRead(FOREIGN_TEMPLATE);
      if (!isManifestName(file)) return notRead(error.message);
      return { error: error.message };
    }
  }
  return isManifestName(file) && asksForSecrets(text)
    ? notRead(
        "it has no Kubernetes object. If it has a chart's values, run kubernetes-vault check RELEASE CHART -f with this file",
      )
    : skippedFile(file, 'not-a-manifest', 'it is not a Kubernetes manifest');
}

export function skippedFile(file: string, kind: Skipped['kind'], reason: string): Skipped {
  return { path: file, kind, reason, files: [file] };
}

/** Our own templates have braces too, and a manifest with them must still be valid YAML. */
function isForeignTemplate(text: string): boolean {
  if (/\{%-?\s*(if|for|set|include)\b|\{\{[^{}]*\.(Values|Release)\b/.test(text)) return true;
  return text.includes('{{') && !asksForSecrets(text) && !/\b(secret|pkiCert) +\\?["(`]/.test(text);
}
