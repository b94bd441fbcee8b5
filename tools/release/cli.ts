/** Writes only the command line's archives and their checksums, to dist/cli. They are the same as those of a release. */
import { join } from 'node:path';
import { readLock } from '../images/lock.ts';
import { buildTime } from '../images/settings.ts';
import { runTool } from '../servers/failure.ts';
import { cliPlatforms, releaseCliArchive } from './cli-archives.ts';
import { writeOutput } from './output.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');

await runTool('release-cli', async () => {
  const platforms = cliPlatforms(process.env['PLATFORM']);
  const { version } = readLock(CHECKOUT);
  const time = await buildTime(process.env, CHECKOUT);
  await writeOutput(CHECKOUT, 'cli', async (folders) => {
    for (const one of platforms) await releaseCliArchive(one, { ...folders, version, time });
  });
  console.log('The archives and their checksums are in dist/cli');
});
