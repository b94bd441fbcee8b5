/** The form of the access file's `secrets`. The entries have the keys of a VaultSecret's spec, so one can be copied to the other. */
import * as z from 'zod/mini';
import { InvalidValue } from '../../../../shared/config/schema/invalid-value.ts';
import {
  key,
  section,
  textLine,
  value,
  word,
} from '../../../../shared/config/schema/value-types.ts';
import type { ClusterSecret } from '../../../../shared/wire/vault-secret.ts';
import { namespacePatterns, type OptionType, single } from './types.ts';

/** A path or a template. secret-rules.ts parses it. */
const source = (example: string) => value('source', (text) => text).check(z.meta({ example }));

/** Unlike `list`, this doesn't split at commas, which a template may contain. */
const sources = z
  .pipe(
    z.transform((written) => (typeof written === 'string' ? [written] : written)),
    z.array(source('secret/shared/registry')),
  )
  .check(z.meta({ type: ['string', 'array'] }));

/** An empty value counts here, as for the empty key beside a CA's certificate. */
const anyText = z._default(z.string(), '').check(z.meta({ example: 'text' }));

const takeOver = value('takeOver', (text): boolean | 'if-equal' | InvalidValue => {
  if (text === 'if-equal') return text;
  if (text === 'true' || text === 'false') return text === 'true';
  return new InvalidValue('is not one of true, false, if-equal', { text });
}).check(z.meta({ type: ['boolean', 'string'], enum: [true, false, 'if-equal'] }));

function optional<S extends z.ZodMiniType>(schema: S, example: string, description: string) {
  return key(z.optional(schema), { example, description });
}

const entry = section('A real Secret that the platform team puts into namespaces.', {
  namespaces: key(namespacePatterns.schema, {
    example: "['*']",
    description:
      "Names, patterns with a trailing `*`, or `'*'` for every namespace that is served.",
  }),
  name: optional(textLine, 'registry', "The Secret's name. The default is the entry's key."),
  type: optional(textLine, 'kubernetes.io/dockerconfigjson', 'The default is `Opaque`.'),
  from: optional(
    sources,
    'secret/shared/registry',
    'Secrets in Vault, each of whose fields becomes a key.',
  ),
  keys: optional(
    z.record(z.string(), source('secret/shared/mail#password')),
    '{ password: secret/shared/mail#password }',
    'For each key, a field of a secret or a template.',
  ),
  binaryKeys: optional(
    z.record(z.string(), source('secret/shared/truststore#jks')),
    '{ truststore.jks: secret/shared/truststore#jks }',
    'For each key, a field that holds base64.',
  ),
  constants: optional(
    z.record(z.string(), anyText),
    '{ username: shop }',
    "Keys whose values aren't secret.",
  ),
  labels: optional(z.record(z.string(), anyText), '{ team: platform }', "The Secret's labels."),
  annotations: optional(
    z.record(z.string(), anyText),
    '{ owner: platform }',
    "The Secret's annotations.",
  ),
  valuesLike: optional(
    word(['vault-secrets-operator']),
    'vault-secrets-operator',
    "Writes values that aren't text as that operator does.",
  ),
  takeOver: optional(takeOver, 'if-equal', 'Whether to overwrite a Secret that already exists.'),
});

/** The values files and Helm's answers are compared with the entries, and they have no key without a value. */
function withoutMissingKeys(written: z.infer<typeof entry>): ClusterSecret {
  const given = Object.entries(written).filter(([, one]) => one !== undefined);
  return { ...Object.fromEntries(given), namespaces: written.namespaces };
}

export const secretEntries: OptionType<Readonly<Record<string, ClusterSecret>>> = single(
  z.record(z.string(), z.pipe(entry, z.transform(withoutMissingKeys))),
);
