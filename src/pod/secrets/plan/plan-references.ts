/**
 * Plans the files that replace the Secrets which a pod names (references.ts). A Secret is a folder of keys, defined by
 * lines of the annotation vault-as-secret. A Secret `from-vault.NAME` without such a line has the fields of the secret
 * NAME in the namespace's folder.
 */

import { join } from 'node:path/posix';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { withoutFinalSlashes } from '../../../shared/base/slashes.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type { ReportProblem, RequestPart } from './annotations.ts';
import type { PlannedFile } from './planned-file.ts';
import { type FileOwner, modeFor, mountPointsIn, readersOf } from './reference-volumes.ts';
import {
  ENV_VOLUME,
  type EnvReference,
  envFileKey,
  isSecretKey,
  isSecretName,
  parseReferences,
  type References,
  type VolumeReference,
  validateReferences,
} from './references.ts';

export interface PlannedReferences {
  /** Each path is absolute, and begins with the name of a volume, as in `/tls/tls.key`. */
  readonly files: readonly PlannedFile[];
  /** The volumes to fill, each with the folders that it needs as mount points. */
  readonly volumes: readonly { readonly name: string; readonly mountPoints: readonly string[] }[];
}

export const NO_REFERENCES: PlannedReferences = { files: [], volumes: [] };

/** What one container needs of a Secret. */
interface Need extends Omit<EnvReference, 'key'> {
  /** Undefined if the container gets all keys. */
  readonly key: string | undefined;
}

const ANNOTATION = 'the annotation vault-as-secret';
const DEFINITIONS: RequestPart = { kind: 'line', annotation: 'vault-as-secret' };

/** @param definitions the lines of vault-as-secret, whose paths are `SECRET/` or `SECRET/KEY` */
export function planReferences(
  environment: Environment,
  definitions: readonly PlannedFile[],
  report: ReportProblem,
): PlannedReferences {
  const json = environment['SECRET_REFERENCES'];
  if (!json) return NO_REFERENCES;
  const references = parseReferences(json);
  const problems = references
    ? validateReferences(references)
    : ['has a control character in its name, a key or a path: remove that'];
  for (const problem of problems) report('a reference to a Secret', problem, { kind: 'reference' });
  for (const problem of definitions.flatMap(definitionProblem))
    report(ANNOTATION, problem, DEFINITIONS);
  if (references === undefined || problems.length > 0) return NO_REFERENCES;

  const folder = references.folder.replace('{namespace}', environment['POD_NAMESPACE'] ?? '');
  const resolve = (need: Need) => filesFor(need, linesOf(need.secret, definitions, folder), report);
  const owner = { user: process.geteuid?.() ?? 0, group: process.getegid?.() ?? 0 };
  // The kubelet doesn't look for the Secret of a volume that no container mounts.
  const mounted = references.volumes.filter(({ name }) => readersOf(name, references).length > 0);
  const hasVariables = references.env.length > 0;
  return {
    files: [
      ...mounted.map((volume) => planVolume(volume, references, owner, resolve)),
      ...(hasVariables ? [planVariables(references, resolve)] : []),
    ],
    volumes: [
      ...mounted.map(({ name }) => ({
        name,
        mountPoints: mountPointsIn(name, references, environment['APP_FOLDER']),
      })),
      ...(hasVariables ? [{ name: ENV_VOLUME, mountPoints: [] }] : []),
    ],
  };
}

function definitionProblem({ path, mode }: PlannedFile): string[] {
  const [secret = '', key, ...more] = path.split('/');
  if (
    !isSecretName(secret) ||
    key === undefined ||
    more.length > 0 ||
    !(key === '' || isSecretKey(key))
  ) {
    return [`has ${sanitize(path)}: write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD`];
  }
  return mode === undefined
    ? []
    : [`has a mode for ${sanitize(path)}: set defaultMode or mode in the pod's volume instead`];
}

/** Returns the lines that define a Secret. In each, `path` is the key, or '' if each field of a secret is a key. */
function linesOf(
  secret: string,
  definitions: readonly PlannedFile[],
  folder: string,
): PlannedFile[] {
  const lines = definitions
    .filter(({ path }) => path.startsWith(`${secret}/`))
    .map((line) => ({ ...line, path: line.path.slice(secret.length + 1) }));
  if (lines.length > 0 || folder === '' || !secret.startsWith(FROM_VAULT_PREFIX)) return lines;
  const path = `${folder}/${secret.slice(FROM_VAULT_PREFIX.length)}`;
  const request = { path, query: '', args: undefined };
  const allFields = { field: undefined, only: undefined, base64: false, optional: false };
  return [{ path: '', mode: undefined, source: { kind: 'secret', request, ...allFields } }];
}

/** Narrows a Secret's lines down to what a container needs. */
function filesFor(need: Need, lines: readonly PlannedFile[], report: ReportProblem): PlannedFile[] {
  const { container, secret, key, optional } = need;
  const what = key === undefined ? secret : `the key ${key} of ${secret}`;
  const reference = { name: secret, optional };
  const files = lines.flatMap((line): PlannedFile[] => {
    const { path, source } = line;
    if (source.kind !== 'secret')
      return key === undefined || key === path ? [{ ...line, reference }] : [];
    if (key === undefined) {
      return [{ ...line, reference, source: { ...source, optional: optional || source.optional } }];
    }
    const hasKey = path === '' ? (source.only?.includes(key) ?? true) : path === key;
    const field = path === '' ? key : source.field;
    return hasKey
      ? [{ ...line, path: key, reference, source: { ...source, field, optional } }]
      : [];
  });
  if (files.length === 0 && !optional) {
    report(
      ANNOTATION,
      `is missing a line: the container ${sanitize(container)} needs ${what}, so add ${secret}/${key ?? 'KEY'} = PATH#FIELD`,
      DEFINITIONS,
    );
  }
  return files;
}

function planVolume(
  { name, defaultMode, owner: defaultUser, sources }: VolumeReference,
  references: References,
  owner: FileOwner,
  resolve: (need: Need) => PlannedFile[],
): PlannedFile {
  const container = readersOf(name, references)[0]?.container ?? '';
  const place = (file: PlannedFile, path: string, mode = defaultMode, user = defaultUser) => ({
    ...file,
    // With an empty path, this ends with a slash, which stands for a file for each field.
    path: join(`/${name}/`, withoutFinalSlashes(path)),
    mode: modeFor(mode, name, references, owner, user),
  });
  const files = sources.flatMap(({ secret, optional, items }) => {
    const filesOf = (key?: string) => resolve({ container, secret, key, optional });
    return items.length === 0
      ? filesOf().map((file) => place(file, file.path))
      : items.flatMap((item) =>
          filesOf(item.key).map((file) => place(file, item.path, item.mode, item.owner)),
        );
  });
  return { path: `/${name}/`, mode: undefined, source: { kind: 'volume', name, files } };
}

/** Several containers can name one key. It is written once, and is required if any of them requires it. */
function planVariables({ env }: References, resolve: (need: Need) => PlannedFile[]): PlannedFile {
  const variables = [...Map.groupBy(env, envFileKey)].flatMap(([path, needs]) => {
    const need = needs.find(({ optional }) => !optional) ?? needs[0];
    return need === undefined ? [] : resolve(need).map((file) => ({ ...file, path }));
  });
  return { path: `/${ENV_VOLUME}/env`, mode: 0o400, source: { kind: 'variables', variables } };
}
