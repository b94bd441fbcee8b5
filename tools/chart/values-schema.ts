import type { JsonSchema } from './config-schema.ts';
import { isWithinAType, orNull, ruleFor, VALUE_RULES } from './value-rules.ts';
import { type DescribedValue, describedValues } from './values-file.ts';

const TYPE_OF_DEFAULT: Readonly<Record<string, string>> = {
  string: 'string',
  boolean: 'boolean',
  number: 'integer',
};

/**
 * These get their default if they are null or missing. Add each new value that can't be empty, because
 * `helm upgrade --reuse-values` leaves it out.
 */
const DEFAULTED: readonly string[] = [
  'controllers',
  'injection',
  'injection.agentAnnotations',
  'injection.matchingLimits',
  'injection.minRefresh',
  'namespaceRoles',
  'namespaceRoles.managedBy',
  'namespaceRoles.reversePort',
  'realSecrets',
  'realSecrets.audience',
  'realSecrets.refresh',
  'realSecrets.resources',
  'realSecrets.role',
  'rollouts',
  'rollouts.interval',
  'status',
  'upgradeCheck',
  'upgradeCheck.enabled',
];

/** The defaults that null removes, and what is left of each. No protection belongs here. */
const REMOVABLE: Readonly<Record<string, unknown>> = {
  'injection.resources': {},
  'metrics.dashboard.labels': {},
  'metrics.serviceMonitor.interval': '',
  'podDisruptionBudget.maxUnavailable': '',
  updateStrategy: {},
  resources: {},
  startupProbe: {},
  livenessProbe: {},
  readinessProbe: {},
  nodeSelector: {},
  topologySpreadConstraints: [],
};

/** What the templates put in place of a null, by the value's path: templates/_values.tpl. */
export function emptyValues(text: string): Record<string, unknown> {
  const entries = describedValues(text)
    .filter(({ path }) => !isWithinAType(path))
    .map((value) => [value.path.join('.'), emptyOf(value)]);
  return Object.fromEntries(entries.filter(([, empty]) => empty !== undefined));
}

/** Undefined if the value can't be null. */
function emptyOf({ path, fallback }: DescribedValue): unknown {
  if (DEFAULTED.includes(path.join('.'))) return fallback;
  const isEmpty = (one: unknown): boolean =>
    one instanceof Object ? Object.values(one).every(isEmpty) : one === '' || one === false;
  if (!isEmpty(fallback)) return REMOVABLE[path.join('.')];
  return isGroup(fallback) ? {} : fallback;
}

/**
 * The schema of the chart's values, from the text of its values.yaml. It allows only these values, each with
 * the type of its default, of VALUE_RULES, or of the configuration's schema. Helm removes a value that is
 * null, so those that can't be empty are required.
 */
export function valuesSchema(text: string): JsonSchema {
  const values = describedValues(text);
  const unknown = [...Object.keys({ ...VALUE_RULES, ...REMOVABLE }), ...DEFAULTED].filter(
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
  const required = own.filter((value) => emptyOf(value) === undefined);
  return {
    type: 'object',
    // A parent chart also shares values for its other subcharts.
    additionalProperties: path[0] === 'global',
    ...(required.length > 0 && { required: required.map((value) => value.path.at(-1)) }),
    properties: Object.fromEntries(
      own.map((value) => {
        const schema = valueSchema(values, value);
        return [value.path.at(-1), emptyOf(value) === undefined ? schema : orNull(schema)];
      }),
    ),
  };
}

function valueSchema(values: readonly DescribedValue[], value: DescribedValue): JsonSchema {
  const { path, fallback, comment: description } = value;
  const rule = ruleFor(path);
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
