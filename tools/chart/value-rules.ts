import { configSchema, type JsonSchema } from './config-schema.ts';

const PORT = { type: 'integer', minimum: 1, maximum: 65_535 };
/** Ports and ranges with commas between them. `--set` makes a number of a single port. */
const PORT_LIST = { ...PORT, type: ['string', 'integer'], pattern: '^([0-9]+([,-][0-9]+)*)?$' };
const TEXTS = { type: 'object', additionalProperties: { type: 'string' } };
/** A Kubernetes type, which the API server checks. */
const OF_KUBERNETES = { type: 'object' };
const LIST_OF_KUBERNETES = { type: 'array', items: { type: 'object' } };
const LIST_OF_TEXTS = { type: 'array', items: { type: 'string', minLength: 1 } };
const NUMBER_OR_SHARE = { type: ['integer', 'string'], minimum: 0, pattern: '^([0-9]+%)?$' };
const DIGEST = { pattern: '^$|^sha256:[0-9a-f]{64}$' };
const TIME = { pattern: '^$|^([0-9]+(ms|s|m|h))+$' };

const POSITIVE_QUANTITY = {
  type: ['string', 'number'],
  exclusiveMinimum: 0,
  pattern: '^([1-9][0-9]*([.][0-9]+)?|0?[.][0-9]*[1-9][0-9]*)(m|[kMGT]|[KMGT]i)?$',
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
  const roleIds = { description: 'The role_id of each AppRole, for `injection`.', ...TEXTS };
  return { ...rules, items: { ...rule, properties: { ...rule.properties, roleIds } } };
}

/**
 * Rules for values that their defaults in values.yaml do not show, by path. A rule with a type replaces the
 * type of the default, also for what is below. A rule without one adds to it.
 */
export const VALUE_RULES: Readonly<Record<string, JsonSchema>> = {
  commonLabels: TEXTS,
  replicas: { minimum: 0 },
  logLevel: { enum: ['debug', 'info', 'warn', 'error'] },
  'image.digest': DIGEST,
  'image.pullPolicy': { enum: ['Always', 'IfNotPresent', 'Never'] },
  'initImage.digest': DIGEST,
  imagePullSecrets: LIST_OF_KUBERNETES,
  'vault.addr': { pattern: '^$|^https?://|\\$' },
  watchNamespace: {
    // `--set watchNamespace=2048` makes a number.
    type: ['string', 'integer', 'array'],
    pattern: '^$|^~.|^[A-Za-z0-9*?][A-Za-z0-9*?, -]*$',
    items: { type: ['string', 'integer'], pattern: '^~.|^[A-Za-z0-9*?][A-Za-z0-9*?-]*$' },
  },
  'authorization.rules': rulesWithRoleIds(),
  'namespaceRoles.namespaces': configSchema(['namespaceRoles', 'namespaces']),
  // The placeholder is one whole part of the path, and not the mount.
  'namespaceRoles.folder': { pattern: '^[^{}]*$|^/*[^{}/][^{}]*/[{]namespace[}](/[^{}]*)?$|\\$' },
  'namespaceRoles.grants': configSchema(['namespaceRoles', 'grants']),
  'namespaceRoles.managedBy': { enum: ['script', 'terraform'] },
  'namespaceRoles.reversePort': { ...PORT, minimum: 0 },
  'rollouts.interval': configSchema(['rollouts', 'interval']),
  'rollouts.paths': configSchema(['rollouts', 'paths']),
  'injection.imagePullSecrets': {
    type: 'array',
    uniqueItems: true,
    items: {
      type: 'object',
      required: ['name'],
      additionalProperties: false,
      properties: {
        name: {
          description: 'The name of the Secret.',
          type: 'string',
          pattern: '^[a-z0-9][a-z0-9.-]*$',
        },
      },
    },
  },
  'injection.minRefresh': { pattern: '^([0-9]{1,5}[hms]){1,3}$' },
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
  'injection.matchingLimits': { type: 'object', additionalProperties: POSITIVE_QUANTITY },
  'injection.env': {
    type: 'object',
    additionalProperties: { type: ['string', 'boolean', 'integer'] },
  },
  'injection.resources': OF_KUBERNETES,
  'injection.securityContext': OF_KUBERNETES,
  config: configSchema(),
  'serviceAccount.annotations': TEXTS,
  peerPort: PORT,
  election: { enum: ['lease', 'raft'] },
  'cluster.gossipPort': PORT,
  'cluster.raftPort': PORT,
  'cluster.dataSize': { pattern: '^[0-9]+(Ki|Mi|Gi)$' },
  'health.port': PORT,
  'status.port': { ...PORT, minimum: 0 },
  'metrics.port': PORT,
  'metrics.clientCA.vaultMounts': LIST_OF_TEXTS,
  'metrics.serviceMonitor.labels': TEXTS,
  'metrics.serviceMonitor.interval': TIME,
  'metrics.serviceMonitor.scrapeTimeout': TIME,
  'metrics.serviceMonitor.relabelings': LIST_OF_KUBERNETES,
  'metrics.serviceMonitor.metricRelabelings': LIST_OF_KUBERNETES,
  'metrics.prometheusRule.labels': TEXTS,
  'metrics.prometheusRule.disabledAlerts': LIST_OF_TEXTS,
  'metrics.dashboard.labels': TEXTS,
  'metrics.dashboard.annotations': TEXTS,
  'networkPolicy.controllers.metricsFrom': LIST_OF_KUBERNETES,
  'networkPolicy.controllers.egress': LIST_OF_KUBERNETES,
  'networkPolicy.apps': { type: 'array', items: APP_NAMESPACE },
  'podDisruptionBudget.maxUnavailable': NUMBER_OR_SHARE,
  'podDisruptionBudget.minAvailable': NUMBER_OR_SHARE,
  updateStrategy: OF_KUBERNETES,
  podAnnotations: TEXTS,
  podLabels: TEXTS,
  podSecurityContext: OF_KUBERNETES,
  securityContext: OF_KUBERNETES,
  resources: OF_KUBERNETES,
  startupProbe: OF_KUBERNETES,
  livenessProbe: OF_KUBERNETES,
  readinessProbe: OF_KUBERNETES,
  terminationGracePeriodSeconds: { minimum: 0 },
  nodeSelector: TEXTS,
  tolerations: LIST_OF_KUBERNETES,
  affinity: OF_KUBERNETES,
  topologySpreadConstraints: LIST_OF_KUBERNETES,
  extraEnv: LIST_OF_KUBERNETES,
  extraVolumes: LIST_OF_KUBERNETES,
  extraVolumeMounts: LIST_OF_KUBERNETES,
};
