import { existsSync, mkdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../servers/failure.ts';
import { step } from '../servers/step.ts';
import { bundledPackages } from './bundled-packages.ts';
import { CODE_LABEL, codeDigest } from './code-digest.ts';
import { type Layer, unpackArchive } from './engine/archive.ts';
import {
  type Build,
  buildFolder,
  buildImage,
  call,
  type Engine,
  findEngine,
  saveArguments,
} from './engine/engine.ts';
import { FILE_TIME, writeImageFiles } from './image-files.ts';
import { levelFiles } from './level-files.ts';
import { type Lock, readLock } from './lock.ts';
import { IMAGES, type ImageOfProgram } from './programs.ts';
import { makeDebianRoot } from './runtime/debian-root.ts';
import { nodePackageName } from './runtime/node-package.ts';
import type { System } from './runtime/package-status.ts';
import {
  type Component,
  nodeComponent,
  npmComponent,
  programComponent,
  systemComponent,
} from './sbom/components.ts';
import { sbomOf } from './sbom/sbom.ts';
import type { Settings } from './settings.ts';

/** Folders: the checkout, where results go, and one that is removed at the end. */
export interface Folders {
  readonly checkout: string;
  readonly output: string;
  readonly scratch: string;
}

/** An image that was built, with its layers unpacked. */
export interface Built {
  readonly name: string;
  readonly archive: string;
  readonly layers: readonly Layer[];
}

/** What every step of a build needs. */
export interface Workshop {
  readonly settings: Settings;
  readonly folders: Folders;
  readonly engine: Engine;
  readonly lock: Lock;
}

/** An image in the engine's store. */
export interface Stored extends ImageOfProgram {
  /** Its whole name, with the prefix and the version. */
  readonly tag: string;
  readonly id: string;
}

/**
 * Builds every image, and writes an archive and an SBOM for each.
 * @throws Failure in one line, if something is missing or the engine fails
 */
export async function buildAll(
  settings: Settings,
  folders: Folders,
  env: NodeJS.ProcessEnv,
): Promise<Built[]> {
  const engine = await findEngine(env, folders.scratch);
  const workshop: Workshop = { settings, folders, engine, lock: readLock(folders.checkout) };
  const { images, system } = await buildIntoStore(workshop);
  return await step('Writing the archives: a few seconds', 'archives', async () => {
    const built: Built[] = [];
    for (const image of images) built.push(await save(workshop, image, system));
    return built;
  });
}

/**
 * Builds every image from the bundles in dist/. A folder replaces the Dockerfile's stage `build`, so the build
 * runs and fetches nothing.
 * @throws Failure in one line, if something is missing or the engine fails
 */
export async function buildIntoStore(
  workshop: Workshop,
): Promise<{ images: Stored[]; system: System }> {
  const { settings, folders, engine } = workshop;
  console.log(`Building with ${engine.name} for linux/${settings.platform.architecture}`);
  const files = join(folders.scratch, 'files');
  const system = await writeFiles(workshop, join(files, 'image'));
  // BuildKit reuses its copy of a file from the last build if the size and the time are the same.
  if (engine.name === 'docker') levelFiles(files, Date.now() / 1000);
  const contexts = await buildRuntime(workshop, files);
  const images: Stored[] = [];
  for (const image of IMAGES) {
    const what = `Building ${image.name}: a few seconds`;
    images.push(await step(what, image.name, () => buildProgram(workshop, image, contexts)));
  }
  return { images, system };
}

/** Writes the files of all images, as the Dockerfile's stage `build` does. */
async function writeFiles(workshop: Workshop, folder: string): Promise<System> {
  const { checkout, scratch } = workshop.folders;
  const { platform } = workshop.settings;
  mkdirSync(folder, { recursive: true });
  await takeLibraries(workshop, join(folder, 'runtime'));
  return await writeImageFiles(folder, { checkout, platform, scratch });
}

/**
 * Takes the system's libraries from BASE. Without it, takes them from the Dockerfile's base image if it can
 * be pulled, or from Debian packages, which stay in a folder that the next build can use as BASE.
 */
async function takeLibraries({ settings, folders, engine }: Workshop, into: string) {
  const { platform, base } = settings;
  const { checkout, output, scratch } = folders;
  const take = (from: Pick<Build, 'args' | 'contexts'>) =>
    buildFolder(engine, { checkout, target: 'libraries', platform, ...from }, into);
  if (base && isFolder(base)) return await take({ contexts: { system: base } });
  if (base) return await take({ args: { BASE: base } });
  // This buildah cannot find images by short names (tools/servers/buildah.ts).
  if (engine.name !== 'buildah') {
    try {
      const what = 'Taking the libraries from the base image: about a minute';
      return await step(what, 'base image', () => take({}));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      console.log(`${error.message}\nTaking Debian packages instead`);
    }
  }
  const root = join(output, `base-${platform.architecture}`);
  await makeDebianRoot(root, platform, scratch);
  await take({ contexts: { system: root } });
}

/** Whether it is a folder, and not the name of an image. */
export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/**
 * Builds the shared layer. All engines except Docker give all files of an image the time of the image, so
 * this layer is an image of its own with a fixed time.
 * @returns the replacements for stages of the Dockerfile
 */
async function buildRuntime({ settings, folders, engine }: Workshop, files: string) {
  // BuildKit requests the base image from the registry even if nothing is taken from it.
  const contexts = { build: files, system: files };
  if (engine.name === 'docker') return contexts;
  const { checkout, scratch } = folders;
  const { platform } = settings;
  // No engine looks for a name with this prefix in a registry.
  const tag = `localhost/kubernetes-vault-runtime:${platform.architecture}`;
  const build = { checkout, target: 'runtime', platform, contexts, tag, time: FILE_TIME };
  const what = 'Building the shared layer: a few seconds';
  await step(what, 'runtime', () => buildImage(engine, build, scratch));
  return { ...contexts, runtime: `docker-image://${tag}` };
}

async function buildProgram(
  { settings, folders, engine, lock }: Workshop,
  image: ImageOfProgram,
  contexts: Readonly<Record<string, string>>,
): Promise<Stored> {
  const { platform, time, revision, source } = settings;
  const { checkout, scratch } = folders;
  const { name, target } = image;
  const { version } = lock;
  const tag = `${settings.prefix}${name}:${version}`;
  const labels = {
    ...labelsOf({ version, revision, ...(source === undefined ? {} : { source }) }),
    [CODE_LABEL]: codeDigest(checkout, image, platform, lock),
  };
  const build = { checkout, target, platform, contexts, tag, labels, time };
  return { ...image, tag, id: await buildImage(engine, build, scratch) };
}

async function save(
  { settings, folders, engine, lock }: Workshop,
  { name, bundles, tag, id }: Stored,
  system: System,
): Promise<Built> {
  const { platform, time } = settings;
  const { checkout, output, scratch } = folders;
  const { version } = lock;
  const half = join(scratch, `${name}.tar`);
  await call(engine, saveArguments(engine.name, id, tag, half));
  const layers = await unpackArchive(half, join(scratch, name));
  const archive = join(output, `${name}.tar`);
  renameSync(half, archive);
  const components: Component[] = [
    programComponent(name, version),
    ...bundledPackages(checkout, bundles).map((folder) => npmComponent(folder, lock)),
    nodeComponent(nodePackageName(platform), lock, process.versions),
    ...system.packages.map((one) => systemComponent(one, system)),
  ];
  const sbom = sbomOf({ name, version, id, time }, components);
  writeFileSync(join(output, `${name}.cdx.json`), sbom);
  return { name, archive, layers };
}

function labelsOf(values: Readonly<Record<string, string>>): Record<string, string> {
  const entries = Object.entries(values);
  return Object.fromEntries(
    entries.map(([key, value]) => [`org.opencontainers.image.${key}`, value]),
  );
}
