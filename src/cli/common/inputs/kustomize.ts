import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { fields } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { InputError, MissingProgramError } from '../manifests/input-error.ts';
import type { Source } from '../manifests/origins.ts';
import { exceededLimit, type Limits, optionsFor } from './limits.ts';

export const KUSTOMIZATION_FILES = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];

const BUILDERS = [
  ['kubectl', 'kustomize'],
  ['kustomize', 'build'],
] as const;

/** @throws InputError */
export async function buildKustomization(
  folder: string,
  env: Environment,
  { limits, loadsOuterFiles }: { limits: Limits | undefined; loadsOuterFiles: boolean },
): Promise<Source> {
  // kustomize would clone a discovered directory with a name such as github.com/a/b.
  const path = limits ? resolve(folder) : folder;
  const options = { env, ...optionsFor(limits) };
  const flags = loadsOuterFiles ? ['--load-restrictor=LoadRestrictionsNone'] : [];
  for (const [program, verb] of BUILDERS) {
    try {
      const { stdout } = await promisify(execFile)(program, [verb, ...flags, '--', path], options);
      const input = { kind: 'kustomization', path: folder } as const;
      return { file: `kustomize's output for ${folder}`, text: stdout, input };
    } catch (error) {
      if (fields(error)['code'] === 'ENOENT') continue;
      throw (
        exceededLimit(error) ??
        new InputError(
          `${[program, verb, ...flags, folder].join(' ')} failed. Run it to see why, because its message may quote a Secret. If it needs flags, pipe its output in, and name - as the input`,
        )
      );
    }
  }
  throw new MissingProgramError(
    `${folder} is a kustomization: put kubectl or kustomize on the PATH`,
  );
}
