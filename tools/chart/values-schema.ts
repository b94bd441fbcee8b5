import type { JsonSchema } from './config-schema.ts';
import { VALUE_RULES } from './value-rules.ts';
import { type DescribedValue, describedValues } from './values-file.ts';

const TYPE_OF_DEFAULT: Readonly<Record<string, string>> = {
  string: 'string',
  boolean: 'boolean',
  number: 'integer',
};

/** `helm upgrade --reuse-values` keeps the defaults of the old chart, which lack these. */
const ADDED_LATER: readonly string[] = [
  'controllers',
  'injection',
  'injection.agentAnnotations',
  'injection.fromVault',
  'injection.imagePullSecrets',
  'injection.login',
  'injection.login.audience',
  'injection.manual',
  'injection.matchingLimits',
  'injection.mesh',
  'injection.meshOptions',
  'injection.minRefresh',
  'namespaceRoles',
  'namespaceRoles.grants',
  'namespaceRoles.managedBy',
  'namespaceRoles.reversePort',
  'rollouts',
  'rollouts.interval',
  'rollouts.paths',
  'status',
  'tokens',
  'vault.ca.pem',
  'vault.tlsServerName',
];

/**
 * The schema of the chart's values, from the text of its values.yaml. It allows only these values, each with
 * the type of its default, of VALUE_RULES, or of the configuration's schema. None can be null, because Helm
 * removes a default then.
 */
export function valuesSchema(text: string): JsonSchema {
  const values = describedValues(text);
  const unknown = Object.keys(VALUE_RULES).filter(
    (rule) => !values.some(({ path }) => path.join('.') === rule),
  );
  if (unknown.length > 0) throw new Error(`unknown values: ${unknown.join(', ')}`);
  const { properties, ...top } = groupSchema(values, []);
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Values of the chart kubernetes-vault',
    ...top,
    properties: {
      ...(properties as object),
      enabled: {
        description: 'A parent chart can use this as its condition. This chart does not read it.',
        type: 'boolean',
      },
    },
  };
}

function groupSchema(values: readonly DescribedValue[], path: readonly string[]): JsonSchema {
  const own = values.filter(
    (value) =>
      value.path.length === path.length + 1 && path.every((step, at) => value.path[at] === step),
  );
  const required = own.filter((value) => !ADDED_LATER.includes(value.path.join('.')));
  return {
    type: 'object',
    // A parent chart also shares values for its other subcharts.
    additionalProperties: path[0] === 'global',
    ...(path[0] === 'global' ? {} : { required: required.map((value) => value.path.at(-1)) }),
    properties: Object.fromEntries(
      own.map((value) => [value.path.at(-1), valueSchema(values, value)]),
    ),
  };
}

function valueSchema(values: readonly DescribedValue[], value: DescribedValue): JsonSchema {
  const { path, fallback, comment: description } = value;
  const rule = VALUE_RULES[path.join('.')];
  if (rule?.['type'] !== undefined) return { ...rule, description };
  if (isGroup(fallback)) return { description, ...groupSchema(values, path) };
  const type = TYPE_OF_DEFAULT[typeof fallback];
  if (type === undefined) throw new Error(`VALUE_RULES needs a type for ${path.join('.')}`);
  return { description, type, ...rule };
}

function isGroup(fallback: unknown): boolean {
  const isObject = typeof fallback === 'object' && fallback !== null && !Array.isArray(fallback);
  return isObject && Object.keys(fallback).length > 0;
}
