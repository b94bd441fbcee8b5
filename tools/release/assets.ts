/**
 * Writes to dist/assets the files that a release on GitHub offers: those of dist/release, and the manual. GitHub has no
 * folders there, so the two lists of files are rewritten.
 */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readLock } from '../images/lock.ts';
import { runTool } from '../servers/failure.ts';
import { CHECKSUMS, checksums, filesIn } from './checksums.ts';
import { packCompressed } from './pack.ts';
import { readReleaseSettings } from './settings.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');
const RELEASE = join(CHECKOUT, 'dist', 'release');
const ASSETS = join(CHECKOUT, 'dist', 'assets');

await runTool('release-assets', async () => {
  rmSync(ASSETS, { recursive: true, force: true });
  mkdirSync(ASSETS);
  for (const file of filesIn(RELEASE)) {
    cpSync(join(RELEASE, file), join(ASSETS, basename(file)), { force: false, errorOnExist: true });
  }
  const images = join(ASSETS, 'images.txt');
  writeFileSync(images, readFileSync(images, 'utf8').replaceAll(' images/', ' '));
  await packManual();
  writeFileSync(join(ASSETS, CHECKSUMS), await checksums(ASSETS));
  console.log('The files for GitHub are in dist/assets');
});

/** The pages come along as Markdown too, because messages name them by paths such as docs/how-to/rollouts.md. */
async function packManual(): Promise<void> {
  const [{ time }] = (await readReleaseSettings(process.env, CHECKOUT)).platforms;
  const folder = join(ASSETS, 'manual');
  for (const path of ['dist/site', 'docs', 'CHANGELOG.md', 'SECURITY.md']) {
    cpSync(join(CHECKOUT, path), join(folder, basename(path)), { recursive: true });
  }
  await packCompressed(folder, `${folder}-${readLock(CHECKOUT).version}.tgz`, time);
  rmSync(folder, { recursive: true });
}
