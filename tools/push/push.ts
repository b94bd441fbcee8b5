/**
 * Builds the images, and pushes them and the charts to a registry: docs/start/install.md. Settings come from the
 * environment: those of destination.ts, and those of `make images`.
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { buildIntoStore, type Stored } from '../images/build-all.ts';
import { type Engine, findEngine } from '../images/engine/engine.ts';
import { readLock } from '../images/lock.ts';
import { removeFolder } from '../images/remove-folder.ts';
import { readSettings } from '../images/settings.ts';
import { CHARTS, copyChart } from '../release/charts.ts';
import { policyFlag } from '../servers/buildah.ts';
import { pathOfInstalled } from '../servers/cache.ts';
import { Failure, runTool } from '../servers/failure.ts';
import { run } from '../servers/run.ts';
import { step } from '../servers/step.ts';
import { adviceFor } from './advice.ts';
import { type Destination, readDestination } from './destination.ts';
import { findLogin, type Login } from './login.ts';

const CHECKOUT = join(import.meta.dirname, '..', '..');

interface Push extends Destination {
  readonly engine: Engine;
  readonly login: Login;
  readonly version: string;
  readonly scratch: string;
}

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
  const push: Push = { ...destination, engine, login, version: lock.version, scratch };

  // Only a write proves that the login may push. The charts take a second, so they go before the build.
  const charts = await pushCharts(push);
  const folders = { checkout: CHECKOUT, output: scratch, scratch };
  const { images } = await buildIntoStore({ settings, folders, engine, lock });
  for (const image of images) {
    await step(`Pushing ${image.tag}`, image.name, () => pushImage(push, image));
  }
  console.log(`\nPushed, for nodes with linux/${settings.platform.architecture}:`);
  for (const name of [...images.map(({ tag }) => tag), ...charts]) console.log(`  ${name}`);
  console.log(
    '\nA node that already has an image of the same name and tag keeps running the old code. ' +
      'To upgrade within one version, push to a new path: docs/how-to/upgrading.md#get-the-new-version',
  );
});

/** @returns their addresses */
async function pushCharts({
  charts,
  images,
  isPlainHttp,
  login,
  version,
  scratch,
}: Push): Promise<string[]> {
  if (charts === undefined) return [];
  await step(`Pushing the charts to ${charts}`, 'charts', async () => {
    for (const name of CHARTS) {
      const helm = (...args: string[]) => send(`the chart ${name}`, ['helm', ...args], login);
      const copy = join(scratch, 'charts', name);
      copyChart(join(CHECKOUT, 'deploy', 'helm', name), copy, images);
      await helm('package', copy, '--destination', scratch);
      const archive = join(scratch, `${name}-${version}.tgz`);
      await helm('push', archive, charts, ...(isPlainHttp ? ['--plain-http'] : []));
    }
  });
  return CHARTS.map((name) => `${charts}/${name}:${version}`);
}

async function pushImage({ engine, isPlainHttp, login }: Push, { tag }: Stored): Promise<void> {
  const flags = ['--quiet'];
  // Docker's daemon decides by itself which registries need TLS.
  if (isPlainHttp && engine.name !== 'docker') flags.push('--tls-verify=false');
  // Buildah has built with a HOME of its own, but credential helpers need the user's.
  const { HOME = '', ...variables } = engine.env;
  if (engine.name === 'buildah') flags.push(policyFlag(HOME));
  await send(tag, [...engine.command, 'push', ...flags, tag], login, variables);
}

/** @throws Failure with the program's message, and then the remedy if one is known */
async function send(
  what: string,
  [program, ...args]: readonly [string, ...string[]],
  login: Login,
  variables: NodeJS.ProcessEnv = {},
): Promise<void> {
  const env = { ...process.env, ...variables, ...login.variables };
  const { ok, tail } = await run(program, args, { env });
  if (ok) return;
  const advice = adviceFor(tail, login.command);
  throw new Failure(`${what} was not pushed:\n${tail}${advice ? `\n\n${advice}` : ''}`);
}
