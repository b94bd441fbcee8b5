/**
 * The variable SECRET_REFERENCES. A reference is a variable or a volume of the pod that names a Kubernetes Secret which
 * we serve from Vault, such as `from-vault.db`. The admission policy rewrites each reference, and describes the original
 * here as JSON (deploy/policies/pieces/secret-references.yaml). `kubernetes-vault inject` reads it to undo that.
 */
import { count, elements, fields, text, valueIn } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isFileName } from './grammar.ts';

export interface References {
  /** The folder in Vault for the names from-vault.NAME, such as `secret/apps/{namespace}`. Empty if those are off. */
  readonly folder: string;
  readonly fsGroup: number | undefined;
  readonly env: readonly EnvReference[];
  readonly volumes: readonly VolumeReference[];
  readonly readers: readonly VolumeReader[];
}

/** A `secretKeyRef`. The references of one container are listed in the order of its `env`. */
export interface EnvReference {
  readonly container: string;
  readonly secret: string;
  readonly key: string;
  readonly optional: boolean;
}

export interface VolumeReference {
  readonly name: string;
  readonly kind: 'secret' | 'projected';
  readonly defaultMode: number;
  /** The volume's `defaultUser`. An item's `owner` is its `user`. */
  readonly owner?: number | undefined;
  /** A `secret` volume has exactly one source. */
  readonly sources: readonly {
    readonly secret: string;
    readonly optional: boolean;
    /** If the list is empty, every key of the Secret becomes a file of the same name. */
    readonly items: readonly {
      key: string;
      path: string;
      mode: number | undefined;
      owner?: number | undefined;
    }[];
  }[];
}

/** A container that mounts one of the volumes. */
export interface VolumeReader {
  readonly container: string;
  /** Undefined if the manifest leaves the user to the image. */
  readonly user: number | undefined;
  /** The groups that the manifest gives the container, apart from the fsGroup. The image may add more. */
  readonly groups: readonly number[];
  readonly runAsNonRoot: boolean;
  /** Whether the container, if it runs as root, has the capability to read files whatever their mode. */
  readonly rootReadsAll: boolean;
  /** All of its mounts, also those of other volumes. */
  readonly mounts: readonly { readonly volume: string; readonly path: string }[];
}

/** The volume with the file from which the kubelet reads the variables. No app mounts it. */
export const ENV_VOLUME = 'kubernetes-vault-env';

/** The name under which the kubelet looks for a variable in that file. */
export function envFileKey({ secret, key }: Pick<EnvReference, 'secret' | 'key'>): string {
  return `${secret}#${key}`;
}

/** Returns undefined if the text is not JSON, which happens if a name or path in the pod has a control character. */
export function parseReferences(json: string): References | undefined {
  const parsed = valueIn(json);
  if (parsed === undefined) return undefined;
  const all = fields(parsed);
  const listOf = (value: unknown) => elements(value).map(fields);
  const textOf = (value: unknown) => text(value) ?? '';
  return {
    folder: textOf(all['folder']),
    fsGroup: count(all['fsGroup']),
    env: listOf(all['env']).map(({ container, secret, key, optional }) => ({
      container: textOf(container),
      secret: textOf(secret),
      key: textOf(key),
      optional: optional === true,
    })),
    volumes: listOf(all['volumes']).map(({ name, kind, defaultMode, owner, sources }) => ({
      name: textOf(name),
      kind: kind === 'projected' ? kind : 'secret',
      defaultMode: Number(defaultMode),
      owner: count(owner),
      sources: listOf(sources).map(({ secret, optional, items }) => ({
        secret: textOf(secret),
        optional: optional === true,
        items: listOf(items).map(({ key, path, mode, owner }) => ({
          key: textOf(key),
          path: textOf(path),
          mode: mode === undefined ? undefined : Number(mode),
          owner: count(owner),
        })),
      })),
    })),
    readers: listOf(all['readers']).map((reader) => ({
      container: textOf(reader['container']),
      user: count(reader['user']),
      groups: elements(reader['groups']).map(Number),
      runAsNonRoot: reader['runAsNonRoot'] === true,
      rootReadsAll: reader['rootReadsAll'] === true,
      mounts: elements(reader['mounts'])
        .map(elements)
        .map(([volume, path]) => ({ volume: textOf(volume), path: textOf(path) })),
    })),
  };
}

const SECRET_NAME =
  /^(?=.{1,253}$)[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/;

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

export function isSecretKey(key: string): boolean {
  return /^[\w.-]{1,253}$/.test(key) && isFileName(key);
}

/**
 * Applies Kubernetes' rules for names, keys, paths and modes. The API server validates a pod only after the policy has
 * rewritten it, so it never sees these values. They become paths in Vault and in the file system.
 */
export function validateReferences({ env, volumes }: References): string[] {
  const sources = volumes.flatMap(({ sources }) => sources);
  const items = sources.flatMap(({ items }) => items);
  const invalid = <T extends string | number>(
    values: readonly T[],
    isValid: (value: T) => boolean,
  ) =>
    [...new Set(values)].filter((value) => !isValid(value)).map((value) => sanitize(`"${value}"`));
  const names = [...env, ...sources].map(({ secret }) => secret);
  const keys = [...env, ...items].map(({ key }) => key);
  const paths = items.map(({ path }) => path);
  const modes = [
    ...volumes.map(({ defaultMode }) => defaultMode),
    ...items.flatMap(({ mode }) => mode ?? []),
  ];
  return [
    ...invalid(names, isSecretName).map(
      (name) => `the Secret name ${name}: use lowercase letters, digits, "-" and "."`,
    ),
    ...invalid(keys, isSecretKey).map(
      (key) => `the key ${key}: use letters, digits, "-", "_" and "."`,
    ),
    ...invalid(paths, isRelativePath).map(
      (path) => `the path ${path}: use a relative one without ".."`,
    ),
    ...invalid(modes, (mode) => mode >= 0 && mode <= 0o777).map(
      (mode) => `the mode ${mode}: use a number from 0 to 511, which is 0777 in octal`,
    ),
  ].map((problem) => `has ${problem}`);
}

/** As in Kubernetes, a path may have parts that are empty or `.`, as in `./tls.key`. */
function isRelativePath(path: string): boolean {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  const isValid = (part: string, index: number) =>
    isFileName(part) || (index > 0 && part !== '..' && isFileName(`_${part}`));
  return !path.startsWith('/') && parts.length > 0 && parts.every(isValid);
}
