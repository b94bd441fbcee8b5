/**
 * Writes the files of all images: `tools/node tools/images/image-files.ts FOLDER [linux/arm64]`.
 * FOLDER/runtime must already contain the files of the Dockerfile's stage `libraries`.
 */
import {
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { bundledPackages, licencesOf } from './bundled-packages.ts';
import { levelFiles } from './level-files.ts';
import { type Platform, platformOf } from './platform.ts';
import { IMAGES, type ImageOfProgram } from './programs.ts';
import { nodePackage } from './runtime/node-package.ts';
import { readSystem, type System } from './runtime/package-status.ts';
import { strippedElf } from './runtime/strip-elf.ts';

/**
 * The time of every file, in seconds since 1970, as npm sets it in packages. With the time of the commit,
 * each commit would create another shared layer of 110 MB.
 */
export const FILE_TIME = 499_162_500;

/** Images have no env(1), and a first line can have only one argument. */
const FIRST_LINE = '#!/usr/bin/node';

/** Without it, some versions of the C library ask the name server before they read /etc/hosts. */
const NAME_SERVICES = 'hosts: files dns\n';

/** The sources of the files. */
export interface ImageParts {
  readonly checkout: string;
  readonly platform: Platform;
  /** A folder for downloads. */
  readonly scratch: string;
}

/**
 * Writes the rest of the shared layer, and the layer of each program, into `folder`.
 * @returns the system that the libraries are from
 */
export async function writeImageFiles(folder: string, parts: ImageParts): Promise<System> {
  const system = await writeRuntime(join(folder, 'runtime'), parts);
  for (const image of IMAGES) writeProgram(join(folder, image.target), image, parts.checkout);
  levelFiles(folder, FILE_TIME);
  return system;
}

/** The path of a file in `root`. Creates its folder. */
function place(root: string, ...names: readonly string[]): string {
  const file = join(root, ...names);
  mkdirSync(dirname(file), { recursive: true });
  return file;
}

async function writeRuntime(root: string, parts: ImageParts): Promise<System> {
  const { checkout, platform, scratch } = parts;
  // No program uses the names of libraries with their whole version.
  for (const name of globSync('lib/*.so.*.*', { cwd: root })) rmSync(join(root, name));
  const nodeFolder = await nodePackage(checkout, platform, scratch);
  const node = strippedElf(readFileSync(join(nodeFolder, 'bin', 'node')));
  writeFileSync(place(root, 'usr/bin/node'), node, { mode: 0o755 });
  copyFileSync(join(nodeFolder, 'LICENSE'), place(root, 'usr/share/doc/node/copyright'));
  writeFileSync(place(root, 'etc/nsswitch.conf'), NAME_SERVICES);
  // Node looks for the system's root certificates there, and prints a warning without the folder.
  mkdirSync(join(root, 'etc/ssl/certs'), { recursive: true });
  // The executables of x86-64 name the dynamic linker by this folder.
  if (platform.architecture === 'amd64') symlinkSync('lib', join(root, 'lib64'));
  return listPackages(root);
}

/** Replaces the list of the base image's packages by a list of those that have files here. */
function listPackages(root: string): System {
  const status = join(root, 'var/lib/dpkg/status');
  const release = readFileSync(join(root, 'etc/os-release'), 'utf8');
  const system = readSystem(release, readFileSync(status, 'utf8'));
  rmSync(status);
  // Scanners find the packages of an image without a package manager here.
  for (const { name, stanza } of system.packages) {
    writeFileSync(place(root, 'var/lib/dpkg/status.d', name), `${stanza}\n`);
  }
  return system;
}

/** The bundles in /app, the program's name as a command, and the licences of the bundled packages. */
function writeProgram(root: string, { name, bundles }: ImageOfProgram, checkout: string): void {
  const [program] = bundles;
  const dist = join(checkout, 'dist');
  for (const file of filesOfBundles(dist, bundles)) {
    const text = readFileSync(join(dist, file), 'utf8');
    const mode = file === `${program}.mjs` ? 0o755 : 0o644;
    writeFileSync(place(root, 'app', file), withFirstLine(text), { mode });
  }
  symlinkSync(`../../app/${program}.mjs`, place(root, 'usr/bin', name));
  const own = readFileSync(join(checkout, 'LICENSE'), 'utf8');
  const others = licencesOf(checkout, bundledPackages(checkout, bundles));
  writeFileSync(place(root, 'usr/share/doc', name, 'copyright'), `${own}\n${others}`);
}

/** Parts that are loaded on demand have the name PROGRAM.PART-HASH.mjs. */
export function filesOfBundles(dist: string, bundles: readonly string[]): string[] {
  return bundles.flatMap((bundle) => globSync(`${bundle}{,.*}.mjs`, { cwd: dist }));
}

/** The program with a first line for the image's path of Node. */
export function withFirstLine(program: string): string {
  return program.replace(/^#!.*/, FIRST_LINE);
}

if (import.meta.main) {
  const [folder = '', name] = process.argv.slice(2);
  const scratch = mkdtempSync(join(tmpdir(), 'image-files-'));
  await writeImageFiles(folder, {
    checkout: join(import.meta.dirname, '..', '..'),
    platform: platformOf(name, process.arch),
    scratch,
  });
}
