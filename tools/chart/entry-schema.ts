/** The schema of an entry (`EntrySpec`), for a VaultSecret, for `realSecrets.secrets`, and for the chart vault-secrets. */
import type { EntrySpec } from '../../src/shared/wire/vault-secret.ts';
import type { JsonSchema } from './config-schema.ts';

const LABEL = '[a-z0-9]([a-z0-9-]*[a-z0-9])?';
const NAME = `^${LABEL}(\\.${LABEL})*$`;
/** A path or a template. */
const SOURCE = { type: 'string', pattern: '/|\\{\\{' };
const TEXTS = { type: ['object', 'null'], additionalProperties: { type: 'string' } };

export const SECRET_KEY = '^[A-Za-z0-9_.-]{1,253}$';

function keysWith(value: JsonSchema): JsonSchema {
  return {
    type: 'object',
    minProperties: 1,
    propertyNames: { pattern: SECRET_KEY },
    additionalProperties: value,
  };
}

export const ENTRY_FIELDS: Readonly<Record<keyof EntrySpec, JsonSchema>> = {
  name: {
    description: "Name of the Secret. The default is the VaultSecret's name, or the entry's key.",
    type: 'string',
    pattern: NAME,
  },
  from: {
    description:
      "A path in Vault, or a list of paths. Each field of those secrets becomes a key of the Secret. In a path such as ./settings, ./ is the namespace's folder.",
    ...SOURCE,
    type: ['string', 'array'],
    minItems: 1,
    items: SOURCE,
  },
  keys: {
    description: 'Single keys of the Secret. Each value is PATH#FIELD or a template.',
    ...keysWith(SOURCE),
  },
  binaryKeys: {
    description: 'Like keys, for values that are base64 in Vault. The Secret gets the bytes.',
    ...keysWith(SOURCE),
  },
  constants: {
    description: 'Keys with a fixed text. Put nothing secret here.',
    ...keysWith({ type: 'string' }),
  },
  type: {
    description: 'Type of the Secret, such as kubernetes.io/tls. The default is Opaque.',
    type: 'string',
    minLength: 1,
  },
  labels: { description: 'Labels of the Secret.', ...TEXTS },
  annotations: { description: 'Annotations of the Secret.', ...TEXTS },
  valuesLike: {
    description: "Formats values that aren't strings as the Vault Secrets Operator does.",
    type: 'string',
    enum: ['vault-secrets-operator'],
  },
  takeOver: {
    description:
      'What happens to an existing Secret that something else has written. false, the default, leaves it alone. if-equal takes it over only if no value would change. true overwrites it.',
    enum: [false, true, 'if-equal'],
  },
};

export const HAS_SOURCE: JsonSchema = {
  anyOf: ['from', 'keys', 'binaryKeys', 'constants'].map((field) => ({ required: [field] })),
};

/** `secrets` of the chart vault-secrets. */
export const OWN_WRITERS_ENTRIES = entries(`^${LABEL}$`, {});

/** `realSecrets.secrets`, whose namespaces can be patterns. */
export const CLUSTERS_ENTRIES = entries(`^${LABEL}$|^([a-z0-9][a-z0-9-]*)?[*]$`, {
  required: ['namespaces'],
});

function entries(namespace: string, rules: JsonSchema): JsonSchema {
  const namespaces = {
    description: 'The namespaces that get the Secret.',
    type: 'array',
    minItems: 1,
    uniqueItems: true,
    items: { type: 'string', maxLength: 63, pattern: namespace },
  };
  return {
    type: 'object',
    // A key can be NAMESPACE.NAME.
    propertyNames: { maxLength: 317, pattern: NAME },
    additionalProperties: {
      type: ['object', 'null'],
      additionalProperties: false,
      ...rules,
      ...HAS_SOURCE,
      properties: { ...ENTRY_FIELDS, namespaces },
    },
  };
}
