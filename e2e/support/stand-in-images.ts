/** The node reaches no registry, so the guides' public images get stand-ins, built from this machine's programs. */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { execute } from '../../test/support/execute.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { importImages } from '../cluster/import-images.ts';
import { buildScratchImage } from '../cluster/scratch-image.ts';

/** Each file's path here, by its name in the image's /bin. */
type Files = Readonly<Record<string, string>>;

export function busyboxShell(): Files {
  const busybox = findBinary('busybox-static');
  return { sh: busybox, sleep: busybox, cat: busybox, test: busybox };
}

/** What an image needs for a dynamically linked program, and the command that runs it there. */
export async function withLibraries(
  program: string,
  name: string,
  libraryFolders: readonly string[] = [],
): Promise<{ files: Files; command: string[] }> {
  const env = { ...process.env, LD_LIBRARY_PATH: libraryFolders.join(':') };
  const { stdout } = await execute('ldd', [program], { env });
  const paths = stdout.match(/\/\S+/g) ?? [];
  const files = Object.fromEntries(paths.map((path) => [basename(path), path]));
  const loader = Object.keys(files).find((file) => file.startsWith('ld-')) ?? assert.fail(stdout);
  return {
    files: { ...files, [name]: program },
    command: [`/bin/${loader}`, '--library-path', '/bin', `/bin/${name}`],
  };
}

/** @param name the image's name, which is on Docker Hub unless it begins with a registry's host */
export async function loadStandIn(
  name: string,
  programs: Files,
  entrypoint = ['/bin/sh'],
): Promise<void> {
  const folder = new ScratchFolder('image');
  const fullName = /^[^/]*\.[^/]*\//.test(name) ? name : `docker.io/${name}`;
  const image = { name: fullName, programs, entrypoint, folder: folder.path };
  await importImages(await buildScratchImage(image));
  folder.remove();
}
