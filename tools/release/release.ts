/**
 * Makes a release in dist/release, for clusters that reach no registry: docs/how-to/from-release.md#install-in-an-air-gapped-cluster. Settings come
 * from the environment, as for `make images`. PLATFORM can have several values, separated by commas.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runTool } from '../servers/failure.ts';
import { CHECKSUMS } from './checksums.ts';
import { makeRelease } from './make-release.ts';
import { readReleaseSettings } from './settings.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');

await runTool('release', async () => {
  const settings = await readReleaseSettings(process.env, CHECKOUT);
  const release = await makeRelease(settings, CHECKOUT);
  console.log(`\n${readFileSync(join(release, CHECKSUMS), 'utf8')}`);
  const [{ revision }] = settings.platforms;
  const isCommit = /^[0-9a-f]{40}$/.test(revision);
  console.log(
    `The release is in dist/release, of ${isCommit ? 'commit' : 'no commit:'} ${revision}`,
  );
});
