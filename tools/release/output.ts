import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder } from '../images/remove-folder.ts';
import { CHECKSUMS, checksums } from './checksums.ts';
import type { Place } from './place.ts';

/**
 * Has `fill` write its files, and adds their checksums. dist/NAME is replaced only when everything is complete.
 * @returns that folder
 */
export async function writeOutput(
  checkout: string,
  name: string,
  fill: (folders: Pick<Place, 'checkout' | 'content' | 'scratch'>) => Promise<void>,
): Promise<string> {
  const dist = join(checkout, 'dist');
  mkdirSync(dist, { recursive: true });
  const scratch = mkdtempSync(join(dist, `.${name}-`));
  process.once('exit', () => removeFolder(scratch));
  const content = join(scratch, 'content');
  mkdirSync(content);
  await fill({ checkout, content, scratch });
  writeFileSync(join(content, CHECKSUMS), await checksums(content));
  const output = join(dist, name);
  rmSync(output, { recursive: true, force: true });
  renameSync(content, output);
  return output;
}
