/**
 * Our annotations of pods and workloads. `make generate` writes the lists in the admission policies, the tables of
 * docs/reference/annotations.md and the promised names from this file. To add one, see deploy/policies/README.md.
 *
 * The init container imports only types from here, so that the manual's text stays out of every pod's memory.
 */

export const ANNOTATION_PREFIX = 'pod.boostport.com/';

/** An annotation that a pod's author writes. */
export interface AuthorsAnnotation {
  /** The name after the prefix. */
  readonly name: `vault-${string}`;
  /** Which of the manual's tables lists it. */
  readonly topic: 'secrets' | 'changes' | 'login' | 'init container';
  /** This and `effect` are its row in that table, in Markdown. */
  readonly value: string;
  readonly effect: string;
  /** What the pod asks for with it. Any such annotation is a reason to add our init container. */
  readonly asksFor?: Request;
  /** The admission policy reports any other value as a mistake, and the pod doesn't start. */
  readonly format?: keyof typeof FORMATS;
  /** It also applies to a pod with the Vault Agent Injector's annotations. Any other one of ours switches those off. */
  readonly worksWithInjector?: true;
  /** `kubectl apply` does not warn if it is on a workload instead of on its pod template. */
  readonly isSilentOnWorkload?: true;
}

/** An annotation that kubernetes-vault writes. */
export interface WrittenAnnotation {
  readonly name: string;
  readonly writtenBy: string;
  readonly content: string;
}

/** `references` are the variables and volumes that name a virtual Secret. */
export type Request = 'login' | 'secrets' | 'references';

const TABLE = {
  approle: {
    name: 'vault-approle',
    topic: 'login',
    value: 'The name of an AppRole',
    effect: 'Authenticates with this AppRole instead',
    asksFor: 'login',
  },
  role: {
    name: 'vault-role',
    topic: 'login',
    value: "A role of Vault's Kubernetes or JWT auth method",
    effect: 'Authenticates with this existing role instead',
    asksFor: 'login',
  },
  roleId: {
    name: 'vault-role-id',
    topic: 'login',
    value: 'A role_id',
    effect: 'Supplies the role_id of a named AppRole',
    isSilentOnWorkload: true,
  },

  env: {
    name: 'vault-env',
    topic: 'secrets',
    value: 'Lines of `NAME = PATH#FIELD`',
    effect: 'Sets [environment variables](#secrets-as-environment-variables)',
    asksFor: 'secrets',
  },
  secrets: {
    name: 'vault-secrets',
    topic: 'secrets',
    value: 'Lines of `FILE = PATH`',
    effect: 'Writes files to `/var/run/secrets/boostport.com`',
    asksFor: 'secrets',
  },
  templates: {
    name: 'vault-templates',
    topic: 'secrets',
    value: "A ConfigMap in the pod's namespace",
    effect: 'Writes a file for each template in the ConfigMap',
    asksFor: 'secrets',
    format: 'configMap',
  },
  asSecret: {
    name: 'vault-as-secret',
    topic: 'secrets',
    value: 'Lines of `SECRET/ = PATH`',
    effect: 'Defines [a virtual Secret](../how-to/charts.md#any-name-and-any-path) for this pod',
    asksFor: 'references',
  },
  folder: {
    name: 'vault-folder',
    topic: 'secrets',
    value: 'A path, such as `/run/secrets`',
    effect: 'Sets [the directory](#the-secrets-directory) in which the files are mounted',
    format: 'folder',
  },
  containers: {
    name: 'vault-containers',
    topic: 'secrets',
    value: 'Names, such as `web, migrate`',
    effect: 'Delivers the files and environment variables only to these containers',
  },

  onChange: {
    name: 'vault-on-change',
    topic: 'changes',
    value: '`rollout` or `restart`',
    effect: 'Replaces the pods, or restarts the app inside its pod',
    format: 'onChange',
  },
  // This has no `format`, because a wrong value must never stop a pod. Any other value counts as no annotation.
  onExpiry: {
    name: 'vault-on-expiry',
    topic: 'changes',
    value: '`ignore`',
    effect: 'Accepts that a secret expires while the app is running',
  },
  renew: {
    name: 'vault-renew',
    topic: 'changes',
    value: '`"true"` or `"false"`',
    effect: 'Controls whether the init container keeps running as a sidecar',
    format: 'boolean',
  },
  refresh: {
    name: 'vault-refresh',
    topic: 'changes',
    value: 'A duration, such as `1m`',
    effect: 'Sets how often the sidecar reads the secrets again. Default: `5m`',
    format: 'duration',
    isSilentOnWorkload: true,
  },
  refreshAt: {
    name: 'vault-refresh-at',
    topic: 'changes',
    value: 'Any new value, such as the time',
    effect:
      "When changed on a running pod, [refreshes the pod's secrets immediately](#refresh-now)",
    worksWithInjector: true,
  },
  keepAlive: {
    name: 'vault-keep-alive',
    topic: 'changes',
    value: '`"false"`',
    effect: "Stops the controllers from renewing and revoking this pod's token",
    worksWithInjector: true,
    isSilentOnWorkload: true,
  },
  keepPods: {
    name: 'vault-keep-pods',
    topic: 'changes',
    value: '`"true"`, `freeze` for a change freeze, or `"false"`',
    effect:
      'When set on the workload itself, [prevents the controllers](healing.md#exempt-a-workload) from deleting its pods or rolling it out',
    worksWithInjector: true,
    isSilentOnWorkload: true,
  },

  requestsCpu: {
    name: 'vault-requests-cpu',
    topic: 'init container',
    value: 'A quantity, such as `50m`',
    effect: "Sets the init container's CPU request. See [Resources](#resources)",
    format: 'cpu',
    isSilentOnWorkload: true,
  },
  limitsCpu: {
    name: 'vault-limits-cpu',
    topic: 'init container',
    value: 'A quantity',
    effect: 'Sets the CPU limit',
    format: 'cpu',
    isSilentOnWorkload: true,
  },
  requestsMemory: {
    name: 'vault-requests-memory',
    topic: 'init container',
    value: 'A quantity, such as `128Mi`',
    effect: 'Sets the memory request',
    format: 'size',
    isSilentOnWorkload: true,
  },
  limitsMemory: {
    name: 'vault-limits-memory',
    topic: 'init container',
    value: 'A quantity',
    effect: 'Sets the memory limit',
    format: 'size',
    isSilentOnWorkload: true,
  },
  requestsEphemeralStorage: {
    name: 'vault-requests-ephemeral-storage',
    topic: 'init container',
    value: 'A quantity',
    effect: 'Sets the ephemeral storage request',
    format: 'size',
    isSilentOnWorkload: true,
  },
  limitsEphemeralStorage: {
    name: 'vault-limits-ephemeral-storage',
    topic: 'init container',
    value: 'A quantity',
    effect: 'Sets the ephemeral storage limit',
    format: 'size',
    isSilentOnWorkload: true,
  },
  initPort: {
    name: 'vault-init-port',
    topic: 'init container',
    value: 'A port. Default: `"50000"`, or `"61000"` for a sidecar whose app declares 50000',
    effect:
      "Sets the init container's port. Required if the default port is in use by the node, or by an app that doesn't declare it",
    worksWithInjector: true,
    isSilentOnWorkload: true,
  },
  agentAnnotations: {
    name: 'vault-agent-annotations',
    topic: 'init container',
    value: '`disabled`',
    effect: 'Leaves this app to the Vault Agent Injector',
    isSilentOnWorkload: true,
  },

  initContainer: {
    name: 'vault-init-container',
    writtenBy: 'The admission policy',
    content: 'The name of the init container',
  },
  versions: {
    name: 'vault-versions',
    writtenBy: 'The leader',
    content: 'The versions of the secrets that started a rollout',
  },
  warnings: {
    name: 'warnings',
    writtenBy: 'The admission policy',
    content: "The pod's [warnings](#warnings)",
  },
} as const satisfies Record<string, AuthorsAnnotation | WrittenAnnotation>;

/** The values that an annotation can be limited to, in RE2. `text` completes the sentence "vault-renew must be …". */
export const FORMATS = {
  boolean: { pattern: /^(true|false)$/, text: '"true" or "false"' },
  onChange: { pattern: /^(restart|rollout)$/, text: '"restart" or "rollout"' },
  folder: {
    pattern: /^(\/\.?[\w@+-][\w.@+-]*)+\/?$/,
    text: 'the absolute path of a folder, such as /etc/shop/secrets',
  },
  configMap: {
    pattern: /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/,
    text: 'the name of one ConfigMap, such as shop-templates',
  },
  duration: { pattern: /^(\d{1,5}[hms]){1,3}$/, text: 'a time with a unit, such as 30s or 1h' },
  cpu: { pattern: /^(\d{1,6}m|\d{0,3}\.?\d{1,3})$/, text: 'an amount of CPU, such as 100m' },
  size: { pattern: /^(0|\d{1,9}(\.\d{1,3})?([kMG]|[KMG]i))$/, text: 'a size, such as 128Mi' },
} as const;

/**
 * For an unknown annotation, the warning suggests the first of these whose pattern matches the name in lower case. So
 * the narrow patterns come first. An annotation without a pattern is never suggested.
 */
export const SPELLING_HINTS: readonly (readonly [AnnotationName, RegExp?])[] = [
  ['vault-role-id', /role.?id/],
  ['vault-requests-cpu', /req.*cpu|cpu.*req/],
  ['vault-limits-cpu', /cpu/],
  ['vault-requests-memory', /req.*mem|mem.*req/],
  ['vault-limits-memory', /mem|limit/],
  ['vault-folder', /fold|dir|path|mount/],
  ['vault-templates', /templ|config.?map/],
  ['vault-refresh-at', /refr.*(at|now)$/],
  ['vault-refresh', /refr|interval/],
  ['vault-on-expiry', /expir/],
  ['vault-on-change', /rollout/],
  ['vault-as-secret', /as.?sec/],
  ['vault-approle', /app|rol/],
  ['vault-env', /env|evn|var/],
  ['vault-secrets', /sec|crets?$|file/],
  ['vault-on-change', /cha|restart/],
  ['vault-renew', /ren/],
  ['vault-keep-pods', /ke+p.*pod/],
  ['vault-keep-alive', /ke+p|live/],
  ['vault-init-container', /init.*con/],
  ['vault-containers', /con|ainer/],
  ['vault-init-port', /port/],
  ['vault-role'],
  ['vault-requests-ephemeral-storage'],
  ['vault-limits-ephemeral-storage'],
  ['vault-agent-annotations'],
];

type Table = typeof TABLE;

/** A name without the prefix, such as `vault-env`. */
export type AnnotationName = Table[keyof Table]['name'];

/** The full name of each annotation: `ANNOTATION.env` is `pod.boostport.com/vault-env`. */
export const ANNOTATION = Object.fromEntries(
  Object.entries(TABLE).map(([key, { name }]) => [key, ANNOTATION_PREFIX + name]),
) as { readonly [Key in keyof Table]: `${typeof ANNOTATION_PREFIX}${Table[Key]['name']}` };

export const ALL_ANNOTATIONS: readonly (AuthorsAnnotation | WrittenAnnotation)[] =
  Object.values(TABLE);

export const AUTHORS_ANNOTATIONS = ALL_ANNOTATIONS.filter((annotation) => 'topic' in annotation);

/** The full names of the annotations with which a pod asks for any of these. */
export function annotationsAskingFor(...requests: readonly Request[]): string[] {
  return AUTHORS_ANNOTATIONS.filter(({ asksFor }) => asksFor && requests.includes(asksFor)).map(
    ({ name }) => ANNOTATION_PREFIX + name,
  );
}
