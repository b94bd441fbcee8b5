import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readLock } from '../images/lock.ts';
import { step } from '../servers/step.ts';
import { releaseChartsAndManifests } from './chart-and-manifests.ts';
import { releaseCliArchive } from './cli-archives.ts';
import { imageList, type ReleasedImage, releaseImages } from './images.ts';
import { releaseNpmPackage } from './npm-package.ts';
import { writeOutput } from './output.ts';
import type { Place } from './place.ts';
import type { ReleaseSettings } from './settings.ts';

/**
 * Makes a release of the checkout in its dist/release, which is replaced when everything is complete.
 * @returns that folder
 * @throws Failure in one line, if something is missing or a program fails
 */
export async function makeRelease(settings: ReleaseSettings, checkout: string): Promise<string> {
  const [{ prefix, time }] = settings.platforms;
  const { version } = readLock(checkout);
  return await writeOutput(checkout, 'release', (folders) =>
    fill(settings, { ...folders, version, prefix, time }),
  );
}

async function fill({ platforms, cli, env }: ReleaseSettings, place: Place): Promise<void> {
  const what = 'Packaging the charts and rendering the manifests: a few seconds';
  await step(what, 'charts and manifests', () => releaseChartsAndManifests(place));
  await releaseNpmPackage(place);
  for (const platform of cli) await releaseCliArchive(platform, place);
  const images: ReleasedImage[] = [];
  for (const platform of platforms) images.push(...(await releaseImages(platform, env, place)));
  writeFileSync(join(place.content, 'images.txt'), imageList(images));
}
