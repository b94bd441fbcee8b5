/** Builds the earlier releases that the end-to-end tests run, because their node reaches no package registry. */
import { step } from '../../../tools/servers/step.ts';
import { BEFORE_LEASE_REPORTS, BEFORE_RESTORES, formerDist, formerImages } from './former-dist.ts';

await step('Building earlier releases: about 2 minutes the first time', 'releases', async () => {
  await formerImages();
  await formerDist(BEFORE_LEASE_REPORTS);
  if (process.argv.includes('--restore')) await formerImages(BEFORE_RESTORES);
});
