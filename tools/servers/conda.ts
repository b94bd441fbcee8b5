import { cpSync, readFileSync, realpathSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { sha256Of } from '../release/checksums.ts';
import supply from '../supply.json' with { type: 'json' };
import { pathOfInstalled } from './cache.ts';
import { requireSpace } from './disk-space.ts';
import { Failure } from './failure.ts';
import { placeAtOnce } from './place.ts';
import { run } from './run.ts';
import type { CondaSource, Server } from './server.ts';
import { step } from './step.ts';

/**
 * Obtains a server from conda-forge, into the folder `target`. tools/supply.json has the SHA-256 of the executable.
 * @throws Failure if micromamba is missing, the download fails, or the SHA-256 is different
 */
export async function obtainConda(
  server: Server,
  source: CondaSource,
  target: string,
): Promise<void> {
  const { name, version, takes, env, file } = server;
  const instead = `set ${env} to the path of a ${name} ${version} that you have`;
  if (process.platform !== 'linux' || process.arch !== 'x64') {
    throw new Failure(`tools/supply.json has ${name} ${version} only for linux on x64: ${instead}`);
  }
  const micromamba = pathOfInstalled('micromamba', process.env);
  if (!micromamba) throw new Failure(`micromamba is missing: install it, or ${instead}`);
  const { build, sha256 } = supply.conda[source.pin].x64;
  const pinned = [source.package ?? source.pin, version, build];
  await step(`Downloading ${name} ${version}: ${takes}`, name, () =>
    placeAtOnce(target, async (content, scratch) => {
      await requireSpace(scratch, server.needsMegabytes, `${name} ${version}`);
      const prefix = join(scratch, 'environment');
      const where = ['--root-prefix', join(scratch, 'root'), '--prefix', prefix];
      const which = ['--override-channels', '--channel', 'conda-forge', pinned.join('=')];
      const { ok, tail } = await run(micromamba, [
        'create',
        '--yes',
        '--quiet',
        `--relocate-prefix=${target}`,
        ...where,
        ...which,
      ]);
      if (!ok) throw new Failure(`micromamba could not download ${name} ${version}: ${tail}`);
      // The installed copy can have the path of its libraries written into it, so the package's own is verified.
      const record = readFileSync(join(prefix, 'conda-meta', `${pinned.join('-')}.json`), 'utf8');
      const executable = join(JSON.parse(record).extracted_package_dir, source.member);
      const actual = await sha256Of(executable);
      if (actual !== sha256) {
        throw new Failure(`${name} has the wrong SHA-256: expected ${sha256}, actual ${actual}`);
      }
      renameSync(join(prefix, source.member), join(content, file));
      for (const library of source.libraries ?? [])
        cpSync(realpathSync(join(prefix, 'lib', library)), join(content, 'lib', library));
    }),
  );
}
