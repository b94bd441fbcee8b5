import { FORMS, IMAGE_PATH } from '../../src/cli/common/access/options/names.ts';
import { PLACEHOLDER } from '../../src/shared/base/placeholder.ts';
import { configSchema, type JsonSchema } from './config-schema.ts';
import { CLUSTERS_ENTRIES } from './entry-schema.ts';

const PORT = { type: 'integer', minimum: 1, maximum: 65_535 };
/** Ports and ranges with commas between them. `--set` makes a number of a single port. */
const PORT_LIST = { ...PORT, type: ['string', 'integer'], pattern: '^([0-9]+([,-][0-9]+)*)?$' };
const TEXTS = mapOf({ type: 'string' });
const LABEL_VALUE = { maxLength: 63, pattern: '^$|^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$' };
const LABELS = mapOf({ type: 'string', ...LABEL_VALUE });
const IN_PATH = '[A-Za-z0-9_.~+@/-]';
const VAULT_PATH = { pattern: `^${IN_PATH}*$|\\$` };
const NAME = '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$';
/** A Kubernetes type, which the API server checks. */
const OF_KUBERNETES = { type: 'object' };
const LIST_OF_KUBERNETES = { type: 'array', items: { type: 'object' } };
const LIST_OF_TEXTS = { type: 'array', items: { type: 'string', minLength: 1 } };
const NUMBER_OR_SHARE = { type: ['integer', 'string'], minimum: 0, pattern: '^([0-9]+%)?$' };
const TIME = { pattern: '^$|^([0-9]+(ms|s|m|h))+$' };
const INTERVAL = { pattern: '^([0-9]{1,5}[hms]){1,3}$' };

const POSITIVE_QUANTITY = {
  type: ['string', 'number'],
  exclusiveMinimum: 0,
  pattern: '^([1-9][0-9]*([.][0-9]+)?|0?[.][0-9]*[1-9][0-9]*)(m|[kMGT]|[KMGT]i)?$',
};

const QUANTITIES = orNull(
  mapOf({
    type: ['string', 'number'],
    minimum: 0,
    pattern: '^([0-9]+[.]?[0-9]*|[.][0-9]+)([numkMGTPE]|[KMGTPE]i|[eE][-+]?[0-9]+)?$',
  }),
);

function resourcesOf(quantities: JsonSchema): JsonSchema {
  return orPlaceholder({
    type: 'object',
    additionalProperties: false,
    properties: { requests: quantities, limits: quantities, claims: LIST_OF_KUBERNETES },
  });
}

/** These are passed on as they are, so a placeholder can also stand for a whole map. */
const OWN_RESOURCES = resourcesOf({
  ...QUANTITIES,
  type: ['object', 'string', 'null'],
  pattern: PLACEHOLDER.source,
});

/** Either names or Kubernetes' references. */
const PULL_SECRETS = {
  type: 'array',
  items: {
    type: ['string', 'object'],
    pattern: `^$|${NAME}`,
    additionalProperties: false,
    properties: { name: orNull({ type: 'string', pattern: `^$|${NAME}` }) },
  },
};

const APP_NAMESPACE = {
  type: 'object',
  additionalProperties: false,
  required: ['namespace'],
  properties: {
    namespace: { type: 'string', pattern: '^[a-z0-9]([a-z0-9-]*[a-z0-9])?$' },
    podSelector: OF_KUBERNETES,
    ports: { type: 'array', items: PORT },
    port: { ...PORT, minimum: 1024, maximum: 65_534 },
    allowOtherPorts: { type: 'boolean' },
  },
};

/** The controllers' rules, and the key that only the admission policy gets. */
function rulesWithRoleIds(): JsonSchema {
  const rules = configSchema(['authorization', 'rules']);
  const rule = rules['items'] as { readonly properties: object };
  const roleIds = {
    description: 'The role_id of each AppRole, for `injection`.',
    type: 'object',
    additionalProperties: { type: 'string' },
  };
  return { ...rules, items: { ...rule, properties: { ...rule.properties, roleIds } } };
}

/**
 * Rules for values that their defaults in values.yaml do not show, by path. A rule with a type replaces the
 * type of the default, also for what is below. A rule without one adds to it.
 */
export const VALUE_RULES: Readonly<Record<string, JsonSchema>> = {
  // A parent's `global` has to suit its other charts too. The templates take the names that they find in it.
  'global.imagePullSecrets': { type: ['array', 'object', 'string', 'number', 'boolean'] },
  nameOverride: { pattern: `${LABEL_VALUE.pattern}|\\$` },
  replicas: { minimum: 0 },
  logLevel: { enum: ['debug', 'info', 'warn', 'error'] },
  'image.pullPolicy': { enum: ['Always', 'IfNotPresent', 'Never'] },
  'vault.addr': { pattern: '^$|^https?://\\S+\\s*$|\\$' },
  watchNamespace: {
    // `--set watchNamespace=2048` makes a number.
    type: ['string', 'integer', 'array'],
    pattern: '^$|^~.|^[A-Za-z0-9*?][A-Za-z0-9*?, -]*$',
    items: { type: ['string', 'integer'], pattern: '^~.|^[A-Za-z0-9*?][A-Za-z0-9*?-]*$' },
  },
  'authorization.rules': rulesWithRoleIds(),
  'namespaceRoles.namespaces': {
    ...configSchema(['namespaceRoles', 'namespaces']),
    pattern: '~.|^[A-Za-z0-9*?, -]+$|\\$',
  },
  // The pods get these as they are, without the controllers' defaults.
  'namespaceRoles.mount': { ...VAULT_PATH, minLength: 1 },
  'namespaceRoles.loginMount': { ...VAULT_PATH, minLength: 1 },
  'namespaceRoles.audience': { minLength: 1 },
  // The placeholder is one whole part of the path, and not the mount.
  'namespaceRoles.folder': {
    pattern: `^${IN_PATH}*$|^/*[^{}/]${IN_PATH}*/[{]namespace[}](/${IN_PATH}*)?$|\\$`,
  },
  'namespaceRoles.grants': configSchema(['namespaceRoles', 'grants']),
  'namespaceRoles.groups': configSchema(['namespaceRoles', 'groups']),
  'injection.login.type': { enum: ['', 'kubernetes', 'jwt'] },
  'namespaceRoles.managedBy': { enum: ['script', 'terraform'] },
  'namespaceRoles.reversePort': { ...PORT, minimum: 0 },
  'rollouts.interval': configSchema(['rollouts', 'interval']),
  'rollouts.maxChecksPerSecond': configSchema(['rollouts', 'maxChecksPerSecond']),
  'rollouts.maxConcurrent': configSchema(['rollouts', 'maxConcurrent']),
  'rollouts.minLifetime': configSchema(['rollouts', 'minLifetime']),
  'injection.kvEngines': { type: 'array', items: { type: 'string', ...VAULT_PATH } },
  'rollouts.paths': configSchema(['rollouts', 'paths']),
  'rollouts.leaseMounts': {
    ...configSchema(['rollouts', 'leaseMounts']),
    pattern: VAULT_PATH.pattern,
    items: { type: 'string', ...VAULT_PATH },
  },
  'realSecrets.refresh': { ...INTERVAL, not: { type: 'string', pattern: '^[0hms]*$' } },
  'realSecrets.role': { ...VAULT_PATH, minLength: 1 },
  'realSecrets.audience': { minLength: 1 },
  'realSecrets.secrets': CLUSTERS_ENTRIES,
  'realSecrets.resources': OWN_RESOURCES,
  'injection.minRefresh': INTERVAL,
  'injection.mesh': { enum: ['', 'istio', 'linkerd'] },
  'injection.meshOptions': {
    type: 'object',
    additionalProperties: false,
    properties: {
      excludeVault: { type: 'boolean' },
      defaultInboundPorts: PORT_LIST,
      defaultOutboundPorts: PORT_LIST,
    },
  },
  'injection.matchingLimits': mapOf(POSITIVE_QUANTITY),
  'injection.env': mapOf({ type: ['string', 'boolean', 'integer'] }),
  'injection.resources': resourcesOf(QUANTITIES),
  'injection.securityContext': OF_KUBERNETES,
  config: configSchema(),
  peerPort: PORT,
  election: { enum: ['lease', 'raft'] },
  'cluster.gossipPort': PORT,
  'cluster.raftPort': PORT,
  'cluster.dataSize': { pattern: '^[0-9]+(Ki|Mi|Gi)$' },
  'health.port': PORT,
  'status.port': { ...PORT, minimum: 0 },
  'metrics.port': PORT,
  'metrics.clientCA.vaultMounts': LIST_OF_TEXTS,
  'metrics.serviceMonitor.interval': TIME,
  'metrics.serviceMonitor.scrapeTimeout': TIME,
  'metrics.serviceMonitor.relabelings': LIST_OF_KUBERNETES,
  'metrics.serviceMonitor.metricRelabelings': LIST_OF_KUBERNETES,
  'metrics.clusterLabel': { pattern: '^([A-Za-z_][A-Za-z0-9_]*)?$' },
  'metrics.prometheusRule.disabledAlerts': LIST_OF_TEXTS,
  'networkPolicy.controllers.metricsFrom': LIST_OF_KUBERNETES,
  'networkPolicy.controllers.egress': LIST_OF_KUBERNETES,
  'networkPolicy.apps': { type: 'array', items: APP_NAMESPACE },
  'podDisruptionBudget.maxUnavailable': NUMBER_OR_SHARE,
  'podDisruptionBudget.minAvailable': NUMBER_OR_SHARE,
  updateStrategy: OF_KUBERNETES,
  podSecurityContext: OF_KUBERNETES,
  securityContext: OF_KUBERNETES,
  resources: OWN_RESOURCES,
  startupProbe: OF_KUBERNETES,
  livenessProbe: OF_KUBERNETES,
  readinessProbe: OF_KUBERNETES,
  terminationGracePeriodSeconds: { minimum: 0 },
  tolerations: LIST_OF_KUBERNETES,
  affinity: OF_KUBERNETES,
  topologySpreadConstraints: LIST_OF_KUBERNETES,
  extraEnv: {
    type: 'array',
    items: {
      type: 'object',
      required: ['name'],
      properties: { value: orNull({ type: 'string' }) },
    },
  },
  extraVolumes: LIST_OF_KUBERNETES,
  extraVolumeMounts: LIST_OF_KUBERNETES,
};

/** The same, for the values that have no rule above, by the last part of their path. Each may be a placeholder. */
const RULES_BY_NAME: readonly (readonly [RegExp, JsonSchema])[] = [
  [/labels$|^nodeSelector$/i, LABELS],
  [/^(podA|a)nnotations$/, TEXTS],
  [/(secret|configMap)$|^(name|priorityClassName|fullnameOverride)$/i, { pattern: `^$|${NAME}` }],
  [/^namespace$/, { pattern: `^$|${FORMS.label.source}` }],
  [/^(key|caKey)$/, { pattern: '^[A-Za-z0-9_.-]+$' }],
  [/(mount|role)$|^policy$/i, VAULT_PATH],
  [/serverName$/i, { pattern: '^[A-Za-z0-9_.-]*$|^[0-9A-Fa-f:.]+$|\\$' }],
  [/^imagePullSecrets$/, PULL_SECRETS],
  [/registry$/i, { pattern: `^$|${FORMS.registry.source}` }],
  [/^repository$/, { pattern: `^${IMAGE_PATH}(@sha256)?$` }],
  // Tools that pin images append the digest to the tag.
  [/^tag$/, { pattern: '^$|^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}(@sha256:[0-9a-f]{64})?$' }],
  [/^digest$/, { pattern: '^$|^sha256:[0-9a-f]{64}$' }],
];

export function ruleFor(path: readonly string[]): JsonSchema | undefined {
  const byName = RULES_BY_NAME.find(([name]) => name.test(path.at(-1) ?? ''))?.[1];
  return VALUE_RULES[path.join('.')] ?? (byName && orPlaceholder(byName));
}

/** Lets each pattern in the schema also match a text that is replaced after `helm template`. */
export function orPlaceholder(schema: JsonSchema): JsonSchema {
  return JSON.parse(JSON.stringify(schema), (key, value) =>
    key === 'pattern' && value !== PLACEHOLDER.source ? `${value}|${PLACEHOLDER.source}` : value,
  );
}

/** Values with a Kubernetes type are passed on as a whole. */
export function isWithinAType(path: readonly string[]): boolean {
  return path.some((_, length) => ruleFor(path.slice(0, length))?.['type'] !== undefined);
}

/** Helm leaves a null in place where there is no default to remove, and some versions do in a subchart. */
export function orNull(schema: JsonSchema): JsonSchema {
  const { type, enum: choices } = schema;
  return {
    ...schema,
    type: [type, 'null'].flat(),
    ...(Array.isArray(choices) && { enum: [...choices, null] }),
  };
}

function mapOf(value: JsonSchema): JsonSchema {
  return { type: 'object', additionalProperties: orNull(value) };
}
