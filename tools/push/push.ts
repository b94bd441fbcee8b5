/**
 * Builds the images, and pushes them and the charts to a registry: docs/start/install.md. Settings come from the
 * environment: ASSUME_NEW, those of destination.ts, and those of `make images`.
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { buildIntoStore } from '../images/build-all.ts';
import { findEngine } from '../images/engine/engine.ts';
import { readLock } from '../images/lock.ts';
import { IMAGES } from '../images/programs.ts';
import { removeFolder } from '../images/remove-folder.ts';
import { readSettings } from '../images/settings.ts';
import { CHARTS } from '../release/charts.ts';
import { pathOfInstalled } from '../servers/cache.ts';
import { Failure, runTool } from '../servers/failure.ts';
import { step } from '../servers/step.ts';
import { adviceFor, adviceForConflicts, adviceForUnknown, adviceForUnreadable } from './advice.ts';
import { readDestination } from './destination.ts';
import { findLogin } from './login.ts';
import { presenceAfter } from './presence.ts';
import { chartUpload, imageUpload, type Push, type Upload } from './uploads.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');

await runTool('push', async () => {
  const { env } = process;
  const destination = readDestination(env);
  const settings = await readSettings({ ...env, IMAGE_PREFIX: destination.images }, CHECKOUT);
  if (destination.charts && !pathOfInstalled('helm', env)) {
    throw new Failure(
      'helm is not in your PATH. Install Helm 3.15 or later, or add WITHOUT=charts.',
    );
  }
  const scratch = mkdtempSync(join(CHECKOUT, 'dist', '.push-'));
  process.once('exit', () => removeFolder(scratch));
  const engine = await findEngine(env, scratch);
  const login = findLogin(engine.name, destination.host, env, scratch);
  const lock = readLock(CHECKOUT);
  const folders = { checkout: CHECKOUT, output: scratch, scratch };
  const push: Push = { ...destination, settings, folders, engine, lock, login };

  const { charts: folder } = destination;
  const charts = folder
    ? await Promise.all(CHARTS.map((name) => chartUpload(push, folder, name)))
    : [];
  const images = IMAGES.map((image) => imageUpload(push, image));
  const missing = await step('Comparing with the tags in the registry', 'comparison', () =>
    findMissing(push, [...charts, ...images], env['ASSUME_NEW'] === '1'),
  );
  const isMissing = (upload: Upload) => missing.has(upload);

  if (images.some(isMissing)) await buildIntoStore(push);
  for (const image of images.filter(isMissing)) await send(push, image);
  // Flux and Argo CD may install a chart as soon as it is published, so its images must exist by then.
  for (const chart of charts.filter(isMissing)) await send(push, chart);

  console.log(`\nPushed, for nodes with linux/${settings.platform.architecture}:`);
  for (const upload of [...images, ...charts]) {
    console.log(`  ${upload.address}${isMissing(upload) ? '' : ' (already there)'}`);
  }
});

/**
 * Returns what the registry doesn't have yet. A tag that has the same code is left alone, so an interrupted push can be
 * repeated, even if the registry's tags are immutable.
 * @param assumesNew whether a tag whose manifest can't be read counts as missing
 * @throws Failure if a tag has other content, or if that can't be determined
 */
async function findMissing(
  { host, images, login }: Push,
  uploads: readonly Upload[],
  assumesNew: boolean,
): Promise<Set<Upload>> {
  const missing = new Set<Upload>();
  const conflicts: string[] = [];
  for (const upload of uploads) {
    const { address } = upload;
    const { ok, stdout, tail } = await upload.pull();
    if (ok) {
      const difference = await upload.difference();
      if (difference) conflicts.push(`${address} ${difference}`);
      continue;
    }
    const presence = presenceAfter(`${stdout}\n${tail}`, host);
    if (presence === 'other-platform') conflicts.push(`${address} is for another PLATFORM`);
    else if (presence === 'unreadable') throw new Failure(adviceForUnreadable(address, tail));
    else if (presence === 'absent' || assumesNew) missing.add(upload);
    else throw new Failure(adviceForUnknown(address, tail, login.command));
  }
  if (conflicts.length > 0) throw new Failure(adviceForConflicts(conflicts, images));
  return missing;
}

/** @throws Failure with the program's message, and then the remedy if one is known */
function send({ login }: Push, { name, address, push }: Upload): Promise<void> {
  return step(`Pushing ${address}`, name, async () => {
    const { ok, tail } = await push();
    if (ok) return;
    const advice = adviceFor(tail, login.command);
    throw new Failure(`${address} was not pushed:\n${tail}${advice ? `\n\n${advice}` : ''}`);
  });
}
