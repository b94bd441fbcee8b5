/** A pod of the demo: who it is, what it asks for, and when it comes on stage. */
export interface Part {
  readonly namespace: string;
  readonly name: string;
  /** A role that it asks for by mistake, in place of its namespace's. */
  readonly annotatedRole?: string;
  /** Milliseconds after the first pod. */
  readonly entersAfterMs: number;
}

/** Vault has no such role. */
const MISSING_ROLE = 'billing.pay';

const TEAMS = [
  { namespace: 'shop', pods: ['web-0', 'web-1', 'web-2', 'cart-0', 'cart-1'] },
  { namespace: 'billing', pods: ['invoice-0', 'invoice-1', 'refunds-0'] },
  { namespace: 'search', pods: ['api-0', 'api-1', 'crawler-0', 'crawler-1'] },
];

/** The pods of this team have no annotation. They name a Secret, as the pods of a third-party chart do. */
export const TEAM_WITHOUT_ANNOTATIONS = 'search';

const BETWEEN_ENTRANCES_MS = 200;

export const NAMESPACES = TEAMS.map(({ namespace }) => namespace);

/** Twelve pods of three teams, who enter one after the other, whatever team they are of. */
export const CAST: readonly Part[] = inTurns(
  TEAMS.map(({ namespace, pods }) =>
    pods.map((name) => ({
      namespace,
      name,
      ...(name === 'refunds-0' ? { annotatedRole: MISSING_ROLE } : {}),
    })),
  ),
).map((part, turn) => ({ ...part, entersAfterMs: turn * BETWEEN_ENTRANCES_MS }));

/** When half of them have entered, and the next is about to. */
export const HALF_WAY_MS = (CAST.length / 2) * BETWEEN_ENTRANCES_MS;

function inTurns<T>(lists: readonly (readonly T[])[]): T[] {
  const longest = Math.max(...lists.map((list) => list.length));
  return Array.from({ length: longest }, (_, turn) =>
    lists.flatMap((list) => list.slice(turn, turn + 1)),
  ).flat();
}

/** A workload with one pod, with which something goes wrong. */
export interface Workload {
  readonly kind: 'Job' | 'Deployment';
  readonly namespace: string;
  readonly name: string;
  /** Without their prefix. */
  readonly annotations: Readonly<Record<string, string>>;
}

export const JOB: Workload = {
  kind: 'Job',
  namespace: 'billing',
  name: 'migrate',
  annotations: { 'vault-env': 'DB_PASSWORD = secret/apps/shop/db#password' },
};

export const ROLLED_OUT: Workload = {
  kind: 'Deployment',
  namespace: 'shop',
  name: 'checkout',
  annotations: {
    'vault-env': 'API_KEY = secret/apps/shop/checkout#key',
    'vault-on-change': 'rollout',
  },
};

export const WITH_SIDECAR: Workload = {
  kind: 'Deployment',
  namespace: 'search',
  name: 'indexer',
  annotations: {
    'vault-secrets': 'api-key = secret/apps/search/indexer#key',
    'vault-renew': 'true',
    'vault-refresh': '1s',
  },
};
