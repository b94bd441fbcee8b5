/** The kinds of value that the options in table.ts have. For another kind, pass a type of the configuration to `single`. */
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import * as z from 'zod/mini';
import { InvalidValue } from '../../../../shared/config/schema/invalid-value.ts';
import {
  file,
  flag,
  hostName,
  key,
  list,
  section,
  splitList,
  textLine,
  value,
  vaultAddress,
  word,
} from '../../../../shared/config/schema/value-types.ts';
import type { Grant, Group } from '../../../../shared/wire/access.ts';
import { parseServerName } from '../../../../shared/wire/vault-address.ts';
import {
  FORMS,
  type ReadName,
  readFolder,
  readGrantedNamespace,
  readGrantedPath,
  readGroupFolder,
  readLabel,
  readMount,
  readNamespacePattern,
  readServiceAccount,
} from './names.ts';

export interface OptionType<T> {
  /** Reads the key's value. */
  readonly schema: z.ZodMiniType<T>;
  /**
   * Reads the flag's argument. The remembered command repeats the result as text, so that text must mean the same.
   * @param before the result so far, if the flag is repeated
   * @throws InvalidArgumentError
   */
  parse(text: string, before: T | undefined): T;
  /** The only arguments of the flag, for its help and its completion. */
  readonly choices?: readonly string[];
  /** Makes the key's value independent of the folder that the access file is in. */
  locate?(value: T, folder: string): T;
}

/** A value that the flag and the key read alike. */
export function single<T>(schema: z.ZodMiniType<T>): OptionType<T> {
  const parse = (text: string): T => {
    const result = schema.safeParse(text, { reportInput: true });
    if (result.success) return result.data;
    const refused = result.error.issues[0]?.input;
    return accepted<T>(refused instanceof InvalidValue ? refused : new InvalidValue('is invalid'));
  };
  return { schema, parse };
}

function accepted<T>(result: T | InvalidValue): T {
  if (result instanceof InvalidValue) throw new InvalidArgumentError(`It ${result.message}.`);
  return result;
}

function name(read: ReadName, ...forms: RegExp[]): OptionType<string> {
  const pattern = forms.map(({ source }) => source.replaceAll('\\/', '/')).join('|');
  return {
    schema: value('name', read).check(z.meta({ pattern })),
    parse: (text) => accepted(read(text)),
  };
}

const asWritten = (text: string): string => text;

export const label = name(readLabel, FORMS.label);
export const clusters = single<readonly string[]>(list(label.schema, 'prod'));
export const mount = name(readMount, FORMS.mount);
export const mounts = single<readonly string[]>(list(mount.schema, 'database'));
export const folder = name(readFolder, FORMS.folder);
export const onOrOff = single(flag);

const withoutScheme = (text: string): string => text.replace(FORMS.registry, '$1');

/**
 * The flag may be empty, as in `--registry "$REGISTRY"`. It is checked in rules.ts, because a refusal here would repeat a
 * password in it.
 */
export const registry: OptionType<string> = {
  schema: z.pipe(textLine, z.transform(withoutScheme)),
  parse: withoutScheme,
};

/** The flag is checked later, because a refusal here would repeat the address with its password. */
export const address: OptionType<string> = {
  schema: z.pipe(
    vaultAddress.check(z.meta({ pattern: '^https?://' })),
    z.transform(({ text }) => text),
  ),
  parse: asWritten,
};

export const serverName: OptionType<string> = {
  schema: hostName,
  parse(text) {
    const host = parseServerName(text);
    if (host !== undefined) return host;
    throw new InvalidArgumentError('Write a host name without a scheme and a port.');
  },
};

export function oneOf<const T extends string>(choices: readonly T[]): OptionType<T> {
  return { ...single(word(choices)), choices };
}

/** The path of a file, or a word with a meaning of its own. */
export function fileOr(special: string): OptionType<string> {
  return {
    schema: file,
    parse: asWritten,
    locate: (path, base) => (path === special ? path : resolve(base, path)),
  };
}

/** If the last of two files won, the run would take away the grants of the first. */
export const onlyFile: OptionType<string> = {
  schema: file,
  parse(path, before) {
    if (before === undefined) return path;
    throw new InvalidArgumentError('Pass only one file, with all grants of the cluster.');
  },
};

const namespacePattern = name(readNamespacePattern, FORMS.label, FORMS.namespacePrefix);

export const namespacePatterns: OptionType<readonly string[]> = {
  schema: list(namespacePattern.schema, 'shop', { atLeast: 1 }),
  parse: (text, before = []) => [
    ...before,
    ...splitList(text).map((one) => namespacePattern.parse(one, undefined)),
  ],
};

const kvVersion = value('version', (text): 1 | 2 | InvalidValue => {
  if (text === '1') return 1;
  return text === '2' ? 2 : new InvalidValue('is not a version of the KV engine, 1 or 2', { text });
}).check(z.meta({ example: '2', enum: [1, 2] }));

/** The versions of KV engines, by their mounts. */
export const kvVersions = single<Readonly<Record<string, 1 | 2>>>(z.record(z.string(), kvVersion));

function paths(example: string, description: string) {
  const items = list(name(readGrantedPath, FORMS.grantedPath).schema, example);
  return key(z._default(items, []), { example: `[${example}]`, description });
}

const PATHS = {
  read: paths(
    'secret/shared/mail',
    'Paths as for `vault kv get` or `vault read`, so without `data/`. A final `/*` means a folder.',
  ),
  write: paths(
    'pki/issue/shop',
    'Paths that take arguments. They can be read too. Not for KV engines.',
  ),
};

const grantedNamespace = name(readGrantedNamespace, FORMS.label, /^\*$/).schema;
const serviceAccount = name(readServiceAccount, FORMS.serviceAccount).schema;

const grant = z.pipe(
  section('Gives pods access to paths outside of their folders.', {
    namespaces: key(list(grantedNamespace, 'shop', { atLeast: 1 }), {
      example: '[shop, billing]',
      description:
        "The exact names of the namespaces, or `'*'` for every namespace that is served.",
    }),
    'service-accounts': key(z.optional(list(serviceAccount, 'ledger', { atLeast: 1 })), {
      example: '[ledger]',
      description: 'Limits the grant to the pods of these service accounts.',
    }),
    ...PATHS,
  }),
  z.transform(({ namespaces, 'service-accounts': serviceAccounts, read, write }) => ({
    namespaces,
    ...(serviceAccounts && { serviceAccounts }),
    read,
    write,
  })),
);

export const grants = single<readonly Grant[]>(z.array(grant));

const group = section('Namespaces that share one role and one folder, such as previews.', {
  name: key(name(readLabel, FORMS.label).schema, {
    example: 'previews',
    description: "The group's role in Vault is `group_NAME`.",
  }),
  namespaces: key(list(namespacePattern.schema, "'pr-*'", { atLeast: 1 }), {
    example: "['pr-*']",
    description: 'Names, or patterns with a trailing `*`.',
  }),
  folder: key(name(readGroupFolder, FORMS.mount).schema, {
    example: 'previews/web',
    description: 'The folder in the KV engine to which `./` and `from-vault.NAME` refer.',
  }),
  ...PATHS,
});

export const groups = single<readonly Group[]>(z.array(group));
