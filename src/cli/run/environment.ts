/** Combines the shell's variables with the container's, and reports what the user may not expect. It prints no value. */
import { resolve } from 'node:path/posix';
import type { Environment } from '../../shared/base/user-text.ts';
import { ABSOLUTE_PATH, pathsNamedIn } from './pod-paths.ts';
import { flagFor } from './refusal.ts';
import type { RenderedApp } from './render-app.ts';

export interface EnvironmentOptions {
  readonly localPaths?: boolean | undefined;
  readonly skip?: readonly string[] | undefined;
}

interface EnvironmentDeps {
  readonly shell: Environment;
  /** The private directory with the files. */
  readonly directory: string;
  /** The values of `--env`, without those that stand for the pod's fields. */
  readonly forTemplates: readonly (readonly [name: string, value: string])[];
  readonly say: (line: string) => void;
}

export const DIRECTORY = 'CREDENTIALS_PATH';

export function environmentFor(
  { variables, paths, sharedParents }: Omit<RenderedApp, 'files'>,
  { localPaths, skip = [] }: EnvironmentOptions,
  { shell, directory, forTemplates, say }: EnvironmentDeps,
): Environment {
  const own = new Map([...variables].filter(([name]) => !skip.includes(name)));
  const set = new Map([...own, [DIRECTORY, directory]]);
  for (const [name, value] of own) {
    if (
      name !== DIRECTORY &&
      pathsNamedIn(value).some((path) => sharedParents.has(path) && !paths.has(path))
    )
      say(
        `${name} names a directory in the pod that contains a mount. It stays unchanged, because the directory may contain other files too`,
      );
    const local = withLocalPaths(value, paths, directory);
    if (local === value || local === set.get(name)) continue;
    if (localPaths) set.set(name, local);
    else say(`${name} names a path in the pod. To point it to the local copy, add --local-paths`);
  }
  if (shell[DIRECTORY] !== undefined)
    say(
      `${DIRECTORY} from your shell is replaced by the directory with the files. To keep yours, put env ${DIRECTORY}="$${DIRECTORY}" after the --`,
    );
  const environment = { ...shell, ...Object.fromEntries(set) };
  for (const [name, value] of forTemplates) {
    if (environment[name] === value) continue;
    const flag = own.has(name) ? ` and add ${flagFor('--skip', name)}` : '';
    say(
      `--env ${name} applies only to templates and Vault paths. For the command, set ${name} in your shell${flag}`,
    );
  }
  return environment;
}

function withLocalPaths(value: string, paths: RenderedApp['paths'], directory: string): string {
  return value.replace(ABSOLUTE_PATH, (path) => {
    const local = paths.get(resolve(path));
    if (local === undefined) return path;
    return resolve(directory + local) + (path.endsWith('/') ? '/' : '');
  });
}
