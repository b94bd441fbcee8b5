/** The charts and images of a push, and how each is compared with the registry's copy and uploaded. */
import { globSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fields } from '../../src/shared/base/json.ts';
import type { Workshop } from '../images/build-all.ts';
import { CODE_LABEL, codeDigest } from '../images/code-digest.ts';
import { untar } from '../images/engine/archive.ts';
import type { ImageOfProgram } from '../images/programs.ts';
import { copyChart } from '../release/charts.ts';
import { policyFlag } from '../servers/buildah.ts';
import { Failure } from '../servers/failure.ts';
import { type Outcome, run } from '../servers/run.ts';
import type { Destination } from './destination.ts';
import type { Login } from './login.ts';

export interface Push extends Destination, Workshop {
  readonly login: Login;
}

/** Helm and the engine also do the reading, so it uses the same login, CAs and proxy as the upload. */
export interface Upload {
  readonly name: string;
  /** The address in the registry, with the tag. */
  readonly address: string;
  pull(): Promise<Outcome>;
  /** After a pull, says how the registry's copy differs, as a phrase that follows the address. */
  difference(): Promise<string | undefined>;
  push(): Promise<Outcome>;
}

const OTHER_CODE = 'has other code';

/** Packs the chart. */
export async function chartUpload(push: Push, charts: string, name: string): Promise<Upload> {
  const { checkout, scratch } = push.folders;
  const { version } = push.lock;
  const env = { ...process.env, ...push.login.variables };
  const helm = (...args: string[]) => run('helm', args, { env });
  const flags = push.isPlainHttp ? ['--plain-http'] : [];
  const place = (purpose: string) => join(scratch, 'charts', name, purpose);
  copyChart(join(checkout, 'deploy', 'helm', name), place('source'), push.images);
  const packed = await helm('package', place('source'), '--destination', scratch);
  if (!packed.ok) throw new Failure(`the chart ${name} was not packed:\n${packed.tail}`);
  const archive = join(scratch, `${name}-${version}.tgz`);
  const pull = ['pull', `${charts}/${name}`, `--version=${version}`, '--untar'];
  return {
    name,
    address: `${charts}/${name}:${version}`,
    pull: () => helm(...pull, `--untardir=${place('pulled')}`, ...flags),
    // The archives themselves always differ, because they have the time of packing.
    async difference() {
      await untar(archive, place('own'));
      const isSame = isDeepStrictEqual(filesIn(place('own')), filesIn(place('pulled')));
      return isSame ? undefined : OTHER_CODE;
    },
    push: () => helm('push', archive, charts, ...flags),
  };
}

function filesIn(folder: string): Map<string, Buffer> {
  const files = globSync('**/*', { cwd: folder, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  return new Map(files.map((file) => [relative(folder, file), readFileSync(file)]));
}

/** Its `push` requires that the image has been built. */
export function imageUpload(push: Push, image: ImageOfProgram): Upload {
  const { engine, settings, lock } = push;
  const address = `${settings.prefix}${image.name}:${lock.version}`;
  // Docker's progress shows whether it has got the manifest, which its errors don't always.
  const flags = engine.name === 'docker' ? [] : ['--quiet'];
  // Docker's daemon decides by itself which registries need TLS.
  if (push.isPlainHttp && engine.name !== 'docker') flags.push('--tls-verify=false');
  // Buildah builds with a HOME of its own, but credential helpers need the user's.
  const { HOME = '', ...variables } = engine.env;
  if (engine.name === 'buildah') flags.push(policyFlag(HOME));
  const env = { ...process.env, ...variables, ...push.login.variables };
  const [program, ...words] = engine.command;
  const call = (...args: string[]) => run(program, [...words, ...args, address], { env });
  return {
    name: image.name,
    address,
    pull: () => call('pull', `--platform=linux/${settings.platform.architecture}`, ...flags),
    async difference() {
      const { ok, stdout, tail } = await call('inspect', '--type=image');
      if (!ok) throw new Failure(`${engine.name} inspect failed: ${tail}`);
      const { architecture, code } = readInspection(stdout);
      const { platform } = settings;
      if (architecture !== platform.architecture) {
        return `is for linux/${architecture}, but PLATFORM is linux/${platform.architecture}`;
      }
      const isSame = code === codeDigest(push.folders.checkout, image, platform, lock);
      return isSame ? undefined : OTHER_CODE;
    },
    push: () => call('push', ...flags),
  };
}

/** Docker and Podman print a list, and buildah prints an object with the image's configuration. */
export function readInspection(printed: string): { architecture: string; code: unknown } {
  const parsed: unknown = JSON.parse(printed);
  const image = fields(Array.isArray(parsed) ? parsed[0] : fields(parsed)['OCIv1']);
  return {
    architecture: String(image['Architecture'] ?? image['architecture']),
    code: fields(fields(image['Config'] ?? image['config'])['Labels'])[CODE_LABEL],
  };
}
