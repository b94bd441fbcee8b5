/**
 * Builds the images into dist/images: for each an archive that docker, podman and containerd load, and an
 * SBOM. Settings come from the environment: ENGINE (docker, podman, buildah), BASE (the name of an image, or
 * the folder of a root filesystem), PLATFORM (linux/amd64, linux/arm64), IMAGE_PREFIX, SOURCE (the address of
 * the source, for a label), SOURCE_DATE_EPOCH and REVISION.
 */
import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { runTool } from '../servers/failure.ts';
import { step } from '../servers/step.ts';
import { buildAll, type Folders } from './build-all.ts';
import { measured, sizesTable } from './measure.ts';
import { removeFolder } from './remove-folder.ts';
import { readSettings, type Settings } from './settings.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');

await runTool('images', async () => {
  const settings = await readSettings(process.env, CHECKOUT);
  const built = await buildAll(settings, foldersFor(settings), process.env);
  const sizes = await step('Measuring them: about 10 seconds', 'sizes', async () =>
    measured(built),
  );
  console.log(sizesTable(sizes));
});

/** Archives for another architecture have a folder of their own. */
function foldersFor({ isForeign, platform }: Settings): Folders {
  const images = join(CHECKOUT, 'dist', 'images');
  const output = isForeign ? join(images, platform.architecture) : images;
  mkdirSync(output, { recursive: true });
  const scratch = mkdtempSync(join(output, '.work-'));
  process.once('exit', () => removeFolder(scratch));
  return { checkout: CHECKOUT, output, scratch };
}
