import { readFileSync } from 'node:fs';

/** Reads an audit log, without a last line that is still being written. */
export function jsonLines<T>(file: string): T[] {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter((line) => line.endsWith('}')).map((line) => JSON.parse(line) as T);
}
