/** The CustomResourceDefinition of a VaultSecret. The chart adds its labels and annotations. */
import { stringify } from 'yaml';
import {
  REFRESH_AT,
  type ReadyCondition,
  VAULT_SECRET,
  type VaultSecretStatus,
} from '../../src/shared/wire/vault-secret.ts';
import type { JsonSchema } from './config-schema.ts';
import { ENTRY_FIELDS, HAS_SOURCE, SECRET_KEY } from './entry-schema.ts';

const NAME_RULE = {
  rule: "!(has(self.spec.name) ? self.spec.name : self.metadata.name).startsWith('from-vault.')",
  message: 'pods ignore a real Secret whose name begins with from-vault., so choose another name',
};
const TYPE_RULE = {
  rule: "!(self in ['kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token'])",
  message: 'a Secret of this type gives access to the cluster, so the writer may not write it',
};
const KEYS_RULE = {
  rule: `self.all(key, key.matches('${SECRET_KEY}'))`,
  message: "a Secret's key can have up to 253 letters, digits, hyphens, underscores and dots",
};

const CONDITION: Readonly<Record<keyof ReadyCondition, JsonSchema>> = {
  type: { description: 'Always Ready.', type: 'string' },
  status: { description: 'True if the Secret is current, or else False.', type: 'string' },
  reason: { description: 'Synced, or the kind of problem, such as Denied.', type: 'string' },
  message: { description: 'What is wrong, and how to fix it.', type: 'string' },
  lastTransitionTime: {
    description: 'When the status last changed.',
    type: 'string',
    format: 'date-time',
  },
  observedGeneration: {
    description: 'The generation that this condition describes.',
    type: 'integer',
    format: 'int64',
  },
};

const STATUS: Readonly<Record<keyof VaultSecretStatus, JsonSchema>> = {
  observedGeneration: {
    description: 'The generation that the writer has last tried, or -1 if it has tried none.',
    type: 'integer',
    format: 'int64',
    default: -1,
  },
  conditions: {
    description: 'One condition, of the type Ready.',
    type: 'array',
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['type'],
    items: { type: 'object', required: ['type', 'status'], properties: CONDITION },
  },
  refreshedAt: {
    description: `The value of the annotation ${REFRESH_AT} at the start of the last successful refresh.`,
    type: 'string',
  },
  writer: { description: 'The namespace of the writer that has set this status.', type: 'string' },
};

/** A structural schema has no `propertyNames`, and no field with several types. */
function structural({ type, propertyNames, ...rest }: JsonSchema): JsonSchema {
  const types = [type ?? []].flat().filter((one) => one !== 'null');
  return {
    ...rest,
    ...(types.length === 1 ? { type: types[0] } : { 'x-kubernetes-preserve-unknown-fields': true }),
    // Each limit applies only to its own type, so every value but a string or a list with content meets both.
    ...(types.length > 1 && { not: { maxLength: 0, maxItems: 0 } }),
    ...(propertyNames !== undefined && { 'x-kubernetes-validations': [KEYS_RULE] }),
  };
}

function objectSchema(): JsonSchema {
  const fields = Object.entries(ENTRY_FIELDS).map(([name, field]) => [name, structural(field)]);
  return {
    description: `Asks the cluster's writer to keep a Secret in this namespace current with Vault. It reads with the same access as the namespace's pods. The Secret remains when this object is deleted. To refresh it at once, give the annotation ${REFRESH_AT} a new value.`,
    type: 'object',
    required: ['spec'],
    'x-kubernetes-validations': [NAME_RULE],
    properties: {
      apiVersion: { type: 'string' },
      kind: { type: 'string' },
      metadata: { type: 'object' },
      spec: {
        description: 'The Secret. Set at least one of from, keys, binaryKeys and constants.',
        type: 'object',
        ...HAS_SOURCE,
        properties: {
          ...Object.fromEntries(fields),
          name: { ...ENTRY_FIELDS.name, maxLength: 253 },
          type: { ...ENTRY_FIELDS.type, 'x-kubernetes-validations': [TYPE_RULE] },
        },
      },
      status: {
        description: 'Whether the Secret is current. It names paths and fields, but never values.',
        type: 'object',
        // Flux takes an object without a status for ready.
        default: { observedGeneration: -1 },
        properties: STATUS,
      },
    },
  };
}

function readyColumn(name: string, field: keyof ReadyCondition): object {
  return { name, type: 'string', jsonPath: `.status.conditions[?(@.type=="Ready")].${field}` };
}

export function vaultSecretCrd(): string {
  const { apiVersion, kind, plural } = VAULT_SECRET;
  const [group, version] = apiVersion.split('/');
  // Istio has the short name vs, and other operators have a kind VaultSecret too.
  const names = { kind, listKind: `${kind}List`, plural, singular: kind.toLowerCase() };
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names: { ...names, shortNames: ['vsec'] },
      scope: 'Namespaced',
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          subresources: { status: {} },
          additionalPrinterColumns: [
            readyColumn('Ready', 'status'),
            readyColumn('Reason', 'reason'),
            { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
            readyColumn('Message', 'message'),
          ],
          schema: { openAPIV3Schema: objectSchema() },
        },
      ],
    },
  };
  const text = stringify(definition, { lineWidth: 0, aliasDuplicateObjects: false });
  return `# Written by make generate, from tools/chart/vault-secret-crd.ts.\n${text}`;
}
