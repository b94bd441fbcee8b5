import { join } from 'node:path';
import { FIRST_RELEASE, formerCheckout } from '../former/former-dist.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { CHART } from './helm.ts';

export const WRITER_CHART = join(CHART, '..', 'vault-secrets');

/** The folder of the first version of that chart, whose Deployment has the strategy Recreate. */
export async function firstWriterChart(): Promise<string> {
  const checkout = await formerCheckout(FIRST_RELEASE, new ScratchFolder('first-writer').path);
  return join(checkout, 'deploy', 'helm', 'vault-secrets');
}
