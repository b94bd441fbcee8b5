/** What an ExternalSecret fetches from Vault: its `data` and `dataFrom`. */
import * as z from 'zod/mini';
import { isSecretKey } from '../../pod/secrets/plan/references.ts';
import { fields } from '../../shared/base/json.ts';
import type { Read } from './entry.ts';
import { secretIn, storeFor } from './external-store.ts';
import { FOR_LEASES, isPlainField, type KeySource, type KvSecret } from './kv-secret.ts';
import {
  type InputObject,
  ignored,
  maybeText,
  type Objects,
  UnconvertibleError,
} from './objects.ts';

const STORE_REF = z.optional(
  z.strictObject({
    name: maybeText,
    kind: z.optional(z.enum(['SecretStore', 'ClusterSecretStore'])),
  }),
);
const SOURCE_REF = z.optional(z.strictObject({ storeRef: STORE_REF, generatorRef: ignored }));
const REMOTE_REF = z.strictObject({
  key: z.string(),
  property: maybeText,
  version: maybeText,
  decodingStrategy: z.optional(z.enum(['None', 'Base64', 'Base64URL', 'Auto'])),
  metadataPolicy: z.optional(z.literal('None')),
  // It renames a field that can't be a key. The writer refuses such a field.
  conversionStrategy: ignored,
  nullBytePolicy: ignored,
});
const REWRITE = z.strictObject({
  regexp: z.strictObject({ source: z.string(), target: z.string() }),
});

export const SOURCES = {
  secretStoreRef: STORE_REF,
  data: z.optional(
    z.array(
      z.strictObject({ secretKey: z.string(), remoteRef: REMOTE_REF, sourceRef: SOURCE_REF }),
    ),
  ),
  dataFrom: z.optional(
    z.array(
      z.strictObject({
        extract: z.optional(REMOTE_REF),
        find: ignored,
        rewrite: z.optional(z.array(REWRITE)),
        sourceRef: SOURCE_REF,
      }),
    ),
  ),
};

type RemoteRef = z.infer<typeof REMOTE_REF>;

/** An item of `dataFrom`. */
export interface Extracted {
  /** For the entry's `from`. */
  readonly source: string;
  /** The template expression for its keys. */
  readonly expression: string;
  /** All of its keys begin with this. */
  readonly prefix: string;
  /** Returns the line for one of its keys, if a line can name it. */
  field(key: string): KeySource | undefined;
}

/** An item of `data`. */
interface FetchedKey {
  readonly source: KeySource;
  /** The expression for the secret's fields, if the key is just the field of the same name. */
  readonly namesakeIn?: string | undefined;
  /** @throws UnconvertibleError if no template can compute the value */
  expression(): string;
}

export interface Fetched {
  /** Later ones override earlier ones, and `keys` overrides them all. */
  readonly extracted: readonly Extracted[];
  readonly keys: ReadonlyMap<string, FetchedKey>;
  readonly reads: readonly Read[];
  readonly hasDottedProperty: boolean;
}

/** @throws UnconvertibleError */
export function fetchedBy(
  { secretStoreRef, data = [], dataFrom = [] }: z.infer<z.ZodMiniObject<typeof SOURCES>>,
  object: InputObject,
  objects: Objects,
): Fetched {
  const reads: Read[] = [];
  let hasDottedProperty = false;
  const locate = (ref: RemoteRef | undefined, source: z.infer<typeof SOURCE_REF>) => {
    if (source?.generatorRef !== undefined)
      throw new UnconvertibleError(
        'uses a generator',
        fields(source.generatorRef)['kind'] === 'VaultDynamicSecret'
          ? FOR_LEASES
          : 'store its value in Vault, and write a VaultSecret for that',
      );
    if (ref === undefined)
      throw new UnconvertibleError(
        'searches Vault with dataFrom.find',
        'list the secrets in a VaultSecret by hand',
      );
    const { kind = 'SecretStore', name = '' } = source?.storeRef ?? secretStoreRef ?? {};
    const store = storeFor(object, kind, name, objects);
    const secret = secretIn(store, ref);
    reads.push({ secret, parts: ref.property ? [ref.property] : undefined });
    // The provider for OpenBao takes every property as the name of a field.
    hasDottedProperty ||= !store.isOpenBao && /[^\\]\./.test(ref.property ?? '');
    return [secret, ref] as const;
  };
  const extracted = dataFrom.map(({ extract, sourceRef, rewrite = [] }) =>
    extractedFrom(...locate(extract, sourceRef), prefixOf(rewrite)),
  );
  const keys = data.map(({ secretKey, remoteRef, sourceRef }) => {
    if (!isSecretKey(secretKey))
      throw new UnconvertibleError("has a secretKey that a Secret can't have");
    return [secretKey, fetchedKey(secretKey, ...locate(remoteRef, sourceRef))] as const;
  });
  return { extracted, keys: new Map(keys), reads, hasDottedProperty };
}

/** The operator first looks for a field of that name, and only then reads a property as a path in GJSON's syntax. */
function fieldOf({ property = '' }: RemoteRef): string | undefined {
  const field = property.replaceAll('\\.', '.');
  if (field === '' || isPlainField(field)) return field || undefined;
  throw new UnconvertibleError('has a property with special characters');
}

function fetchedKey(key: string, secret: KvSecret, ref: RemoteRef): FetchedKey {
  const { decodingStrategy: decoding = 'None' } = ref;
  const field = fieldOf(ref);
  if (decoding === 'Auto' || (decoding !== 'None' && field === undefined)) {
    throw new UnconvertibleError(
      `has decodingStrategy: ${decoding}, whose result depends on the value`,
      'name a property, and change the strategy to None or Base64',
    );
  }
  if (field === undefined) {
    const json = `toJSON ${secret.fields}`;
    return { source: { kind: 'keys', text: `{{ ${json} }}` }, expression: () => `(${json})` };
  }
  const value = /^[a-z_]\w*$/i.test(field)
    ? `${secret.fields}.${field}`
    : `(index ${secret.fields} "${field}")`;
  const namesakeIn = key === field ? secret.fields : undefined;
  if (decoding === 'None')
    return { source: secret.field(field), namesakeIn, expression: () => value };
  return {
    source: { ...secret.field(field), kind: 'binaryKeys' },
    expression() {
      if (decoding === 'Base64') return `(base64Decode ${value})`;
      throw new UnconvertibleError('uses a key with decodingStrategy: Base64URL in a template');
    },
  };
}

function extractedFrom(secret: KvSecret, ref: RemoteRef, prefix: string): Extracted {
  if ((ref.decodingStrategy ?? 'None') !== 'None')
    throw new UnconvertibleError(
      'decodes all fields of a secret',
      'list them below binaryKeys in a VaultSecret',
    );
  const field = fieldOf(ref);
  const members = field
    ? `(parseJSONRounded (index (textFields ${secret.fields}) "${field}"))`
    : secret.fields;
  const expression = prefix ? `(prefixKeys "${prefix}" ${members})` : members;
  const plainSource = field ? secret.field(field).text : secret.source;
  return {
    source: prefix ? `{{ toJSON ${expression} }}` : plainSource,
    expression,
    prefix,
    field(key) {
      const name = key.slice(prefix.length);
      return !field && isPlainField(name) ? secret.field(name) : undefined;
    },
  };
}

/** Only Vault knows the names of the fields, so the one rewrite that can be followed is the one that fits all names. */
function prefixOf(rewrites: readonly z.infer<typeof REWRITE>[]): string {
  return rewrites.reduce((inner, { regexp: { source, target } }) => {
    const [, prefix] = /^([\w.-]*)\$(?:1|\{1\})$/.exec(target) ?? [];
    if (prefix !== undefined && /^\^?\(\.[*+]\)\$?$/.test(source)) return prefix + inner;
    throw new UnconvertibleError(
      'has a rewrite that does more than add a prefix',
      'list its keys in a VaultSecret by hand',
    );
  }, '');
}
