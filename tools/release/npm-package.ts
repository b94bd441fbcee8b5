import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packCompressed } from './pack.ts';
import type { Place } from './place.ts';

/**
 * Packs the built programs for `npm install`. `npm pack` would build them again, and its output depends on npm's version.
 * The file's name differs from the chart's, because a release on GitHub has no folders.
 */
export async function releaseNpmPackage(place: Place): Promise<void> {
  const { checkout, content, scratch, version, time } = place;
  const folder = join(scratch, 'command-line');
  const { name, description, license, type, bin, engines, files } = JSON.parse(
    readFileSync(join(checkout, 'package.json'), 'utf8'),
  );
  for (const file of globSync([...files, 'LICENSE'], { cwd: checkout })) {
    cpSync(join(checkout, file), join(folder, 'package', file));
  }
  const manifest = { name, version, description, license, type, bin, engines };
  writeFileSync(join(folder, 'package', 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  await packCompressed(folder, join(content, `${name}-cli-${version}.tgz`), time);
}
