import { createHash } from 'node:crypto';
import { createReadStream, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';

/** The name of the file with the checksums of a release. */
export const CHECKSUMS = 'SHA256SUMS';

/** The SHA-256 of every file in `folder`, for `sha256sum --check`. */
export async function checksums(folder: string): Promise<string> {
  const lines: string[] = [];
  for (const name of filesIn(folder))
    lines.push(`${await sha256Of(join(folder, name))}  ${name}\n`);
  return lines.join('');
}

/** The paths of the files below `folder`, except the list of checksums. */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== CHECKSUMS)
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)))
    .sort();
}

export async function sha256Of(file: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(file), hash);
  return hash.digest('hex');
}

/** The names of files that differ between two lists of checksums, or are only in one. */
export function differences(one: string, other: string): string[] {
  const [ofOne, ofOther] = [sumsByName(one), sumsByName(other)];
  const names = new Set([...ofOne.keys(), ...ofOther.keys()]);
  return [...names].filter((name) => ofOne.get(name) !== ofOther.get(name)).sort();
}

function sumsByName(text: string): Map<string, string> {
  const lines = text.split('\n').filter((line) => line !== '');
  return new Map(lines.map((line) => [line.slice(66), line.slice(0, 64)]));
}
