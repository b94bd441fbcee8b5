import { cpSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { extname, join, relative } from 'node:path';
import { untar } from '../images/engine/archive.ts';
import { IMAGES } from '../images/programs.ts';
import { Failure } from '../servers/failure.ts';
import { obtained } from '../servers/obtained.ts';
import { run } from '../servers/run.ts';
import { CHARTS, copyChart } from './charts.ts';
import { packCompressed } from './pack.ts';
import type { Place } from './place.ts';

/** The manifests to render, by their folder in deploy: whole installations, and a single component. */
const RENDERED = {
  base: { resources: ['base'] },
  'quick-start': { resources: ['quick-start'] },
  'secured-external-ca': { resources: ['secured-external-ca'] },
  monitoring: { components: ['monitoring'] },
} as const;

/** The sources for your own overlays. */
const SOURCES = [
  'argo-cd',
  'base',
  'components',
  'examples',
  'helm/kubernetes-vault/files',
  'keep-secrets',
  'monitoring',
  'quick-start',
  'secured-external-ca',
];

/** Keys and tokens from experiments in these folders must not be copied. */
const KINDS = ['', '.yaml', '.yml', '.json', '.hcl', '.sql', '.md'];

/**
 * Packages the charts, and renders the manifests. The sources of both go into an archive with the paths of a checkout, so
 * that the commands in the manual and in messages work wherever it is unpacked.
 */
export async function releaseChartsAndManifests(place: Place): Promise<void> {
  const folder = join(place.content, 'manifests');
  mkdirSync(folder, { recursive: true });
  for (const [name, parts] of Object.entries(RENDERED)) {
    writeFileSync(join(folder, `${name}.yaml`), await rendered(name, parts, place));
  }
  const sources = join(place.scratch, 'sources');
  for (const name of SOURCES) {
    const from = join(place.checkout, 'deploy', name);
    const filter = (path: string) => KINDS.includes(extname(path));
    cpSync(from, join(sources, 'deploy', name), { recursive: true, dereference: true, filter });
  }
  for (const name of CHARTS) {
    await untar(await releaseChart(place, name), join(sources, 'deploy', 'helm'));
  }
  await packCompressed(sources, join(folder, `deploy-${place.version}.tgz`), place.time);
}

type Parts = Readonly<Record<string, readonly string[]>>;

/** The folders as kustomize renders them, with the names of the images. */
async function rendered(name: string, parts: Parts, place: Place): Promise<string> {
  const { checkout, scratch, prefix } = place;
  const overlay = join(realpathSync(scratch), `render-${name}`);
  mkdirSync(overlay);
  const deploy = relative(overlay, realpathSync(join(checkout, 'deploy')));
  const kustomization = {
    ...Object.fromEntries(
      Object.entries(parts).map(([kind, names]) => [kind, names.map((of) => join(deploy, of))]),
    ),
    images: IMAGES.map((image) => ({ name: image.name, newName: `${prefix}${image.name}` })),
  };
  writeFileSync(join(overlay, 'kustomization.yaml'), JSON.stringify(kustomization));
  return await tool('kubectl', ['kustomize', overlay], scratch);
}

/**
 * Packages a Helm chart, and packs it again, because helm writes the current time into the archive.
 * @returns the archive
 */
async function releaseChart(place: Place, name: string): Promise<string> {
  const { checkout, content, scratch, time, version, prefix } = place;
  const archive = `${name}-${version}.tgz`;
  const [copy, unpacked] = [join(scratch, 'helm', name), join(scratch, `chart-${name}`)];
  copyChart(join(checkout, 'deploy', 'helm', name), copy, prefix.replace(/\/$/, ''));
  await tool('helm', ['package', copy, '--destination', scratch], scratch);
  await untar(join(scratch, archive), unpacked);
  const folder = join(content, 'chart');
  mkdirSync(folder, { recursive: true });
  await packCompressed(unpacked, join(folder, archive), time);
  return join(folder, archive);
}

/**
 * Runs helm or kubectl without the user's own settings, and waits for its end. Obtains it if it is missing.
 * @param home a folder for its files
 * @returns its output
 * @throws Failure with its message if it does not exit with 0
 */
async function tool(
  name: 'helm' | 'kubectl',
  args: readonly string[],
  home: string,
): Promise<string> {
  const program = await obtained(name, process.env);
  const env = { PATH: process.env['PATH'], HOME: home };
  const { ok, stdout, tail } = await run(program, args, { env });
  if (!ok) throw new Failure(`${name} ${args.slice(0, 2).join(' ')} failed: ${tail}`);
  return stdout;
}
