import { chmodSync, globSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { aptGet, suiteOptions } from './apt.ts';
import { requireSpace } from './disk-space.ts';
import { Failure } from './failure.ts';
import { placeAtOnce } from './place.ts';
import { run } from './run.ts';
import type { DebianSource, Server } from './server.ts';
import { step } from './step.ts';

/** The folder with a program's unpacked packages, beside the script that runs it. */
const PACKAGES = 'packages';

/**
 * Obtains a program from a Debian package into the folder `target`. Installing the package would take root,
 * and start services, so it is only unpacked. apt verifies the package.
 */
export async function obtainDebian(
  server: Server,
  source: DebianSource,
  target: string,
): Promise<void> {
  const { name, takes } = server;
  await step(`Downloading the Debian package of ${name}: ${takes}`, name, () =>
    placeAtOnce(target, async (content, scratch) => {
      await requireSpace(scratch, server.needsMegabytes, name);
      const unpacked = await unpackedPackages(server, source, scratch);
      const program = join(content, server.file);
      if (source.libraries === undefined) {
        const [member = source.member] = globSync(source.member, { cwd: unpacked });
        renameSync(join(unpacked, member), program);
        chmodSync(program, 0o755);
      } else {
        renameSync(unpacked, join(content, PACKAGES));
        writeFileSync(program, withLibraries(source, content), { mode: 0o755 });
      }
    }),
  );
}

/** A script that runs the program with the libraries beside it. */
function withLibraries({ member }: DebianSource, content: string): string {
  const files = globSync(`${PACKAGES}/**/*.so*`, { cwd: content });
  const folders = [...new Set(files.map((file) => `$here/${dirname(file)}`))];
  const program = `$here/${PACKAGES}/${member}`;
  return `#!/bin/sh
here=$(dirname "$(readlink -f "$0")")
LD_LIBRARY_PATH="${folders.join(':')}" exec "${program}" "$@"
`;
}

async function unpackedPackages(
  server: Server,
  source: DebianSource,
  scratch: string,
): Promise<string> {
  const { package: wanted, libraries = [], suite } = source;
  const [folder, unpacked] = [join(scratch, 'package'), join(scratch, 'unpacked')];
  mkdirSync(folder);
  const instead = `name the program in ${server.env}`;
  const advice = suite ? instead : `install the package ${wanted}, or ${instead}`;
  const missing = (why: string) =>
    new Failure(`${server.name} is missing: ${advice} (${why.replaceAll('\n', ' ')})`);
  const options = suite ? await suiteOptions(scratch, suite) : [];
  const download = async () =>
    aptGet([...options, 'download', await packageWithProgram(source), ...libraries], folder);
  let outcome = await download();
  if (!outcome.ok && (suite || process.getuid?.() === 0)) {
    await aptGet([...options, 'update'], folder);
    outcome = await download();
  }
  const files = readdirSync(folder);
  if (!outcome.ok || files.length <= libraries.length) throw missing(outcome.tail);
  for (const file of files) {
    const { ok, tail } = await run('dpkg-deb', ['-x', join(folder, file), unpacked]);
    if (!ok) throw missing(tail);
  }
  return unpacked;
}

/** If apt doesn't know a metapackage, its own name is returned, so that the download explains the problem. */
async function packageWithProgram({ package: name, isMetapackage }: DebianSource): Promise<string> {
  if (!isMetapackage) return name;
  const outcome = await run('apt-cache', ['depends', name], {
    env: { ...process.env, LC_ALL: 'C' },
  }).catch(() => undefined);
  return /\bDepends: (\S+)/.exec(outcome?.stdout ?? '')?.[1] ?? name;
}
