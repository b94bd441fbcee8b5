import { elements, type Fields, fields, text } from '../base/json.ts';
import { evaluate } from './cel.ts';
import type { Workload } from './workloads.ts';

/** One of our admission policies (deploy/policies), as expressions. */
export interface Policy {
  /** Whether a controller watches `request.namespace`. */
  readonly watched: string;
  readonly variables: Readonly<Record<string, string>>;
}

/** Our policies by their job. Each list has one policy for each installation that has such a policy. */
export interface Policies {
  readonly own: readonly Policy[];
  readonly agent: readonly Policy[];
  readonly warning: readonly Policy[];
}

/**
 * Finds our policies among these objects. Their names are up to the installation, so each is known by a variable.
 * An older release has one mutating policy for all three jobs, which is then in all three lists.
 */
export function policiesIn(objects: readonly unknown[]): Policies {
  const specs = objects.map((object) => fields(fields(object)['spec']));
  const mutating = specs.filter((spec) => 'mutations' in spec).flatMap(asPolicy);
  const validating = specs.filter((spec) => 'validations' in spec).flatMap(asPolicy);
  const own = mutating.filter(({ variables }) => 'asksUs' in variables && 'patch' in variables);
  const agent = mutating.filter(({ variables }) => 'unsupported' in variables);
  return { own, agent, warning: [...own.filter((one) => agent.includes(one)), ...validating] };
}

/** None, if the policy is someone else's. */
function asPolicy(spec: Fields): Policy[] {
  const byName = (list: unknown): Record<string, string> =>
    Object.fromEntries(
      elements(list).map((one) => [fields(one)['name'], fields(one)['expression']]),
    );
  const [conditions, variables] = [byName(spec['matchConditions']), byName(spec['variables'])];
  const watched = conditions['watched'] ?? conditions['watched-namespace'];
  return watched !== undefined && 'roleIds' in variables ? [{ watched, variables }] : [];
}

/** The first of these policies that applies in the namespace. */
export function policyForNamespace(
  policies: readonly Policy[],
  namespace: string,
): Policy | undefined {
  return policies.find(({ watched }) => evaluate(watched, { request: { namespace } }) === true);
}

/** The label that switches on the annotations of the Vault Agent Injector in a namespace. */
export const AGENT_LABEL = 'pod.boostport.com/vault-agent-annotations';

export interface App extends Workload {
  /** Whether the namespace has AGENT_LABEL. */
  readonly hasLabel: boolean;
}

/** What the policies can add to a pod, as far as their text tells. */
export function vocabularyOf({ own, agent }: Policies): Vocabulary {
  const textOf = (policies: readonly Policy[]) =>
    policies.flatMap(({ variables }) => Object.values(variables)).join();
  const paths = textOf(own).matchAll(/\/metadata\/annotations\/([\w.~-]+)/g);
  return {
    annotations: [...paths].map(([, key = '']) => key.replaceAll('~1', '/')),
    words: new Set(textOf([...own, ...agent]).match(/[\w.-]+/g)),
  };
}

export interface Vocabulary {
  /** Those that the policy for our own annotations adds. */
  readonly annotations: readonly string[];
  /** Among them is the name of every variable that our container can get. */
  readonly words: ReadonlySet<string>;
}

/** The variables that this program reads from the policy of each job. The policies explain them. */
export interface Reviews {
  readonly own: {
    readonly asksUs: boolean;
    readonly problems: readonly string[];
    readonly patch: readonly Fields[];
  };
  readonly agent: {
    readonly env: Readonly<Record<string, string>>;
    readonly pod: Fields;
    readonly agent: Readonly<Record<string, string>>;
    readonly asksAgent: boolean;
    readonly role: string;
    readonly problems: readonly string[];
    readonly unsupported: readonly string[];
    /** The policies of older releases lack these three. */
    readonly sizes?: Readonly<Record<string, string>>;
    readonly login?: { readonly mount?: string };
    readonly keepsRole?: boolean;
    /** The others are read only for an app that keeps its role. */
    readonly agentFlags: readonly string[];
    readonly address: string;
    readonly isOtherVault: boolean;
    readonly tls: readonly string[];
    readonly account: { readonly mount: string };
    readonly caConfigMap: string;
    readonly borrowed: readonly { name: string; folder: string; subPath: string }[];
    readonly patch: readonly Fields[];
  };
  readonly warning: { readonly warnings: readonly string[]; readonly remarks?: readonly string[] };
}

/** What a policy makes of an app. As in the API server, a variable is evaluated when it is first read. */
export function review<Job extends keyof Reviews>(
  policy: Policy,
  { object, namespace, hasLabel }: App,
): Reviews[Job] {
  const variables = {};
  const activation = {
    variables,
    object: JSON.parse(JSON.stringify(object), asDecoded),
    request: { kind: { kind: text(object['kind']) }, namespace, dryRun: true },
    namespaceObject: { metadata: { labels: hasLabel ? { [AGENT_LABEL]: 'enabled' } : {} } },
  };
  for (const [name, expression] of Object.entries(policy.variables)) {
    let value: unknown;
    const get = () => (value ??= evaluate(expression, activation));
    Object.defineProperty(variables, name, { get, enumerable: true });
  }
  return variables as Reviews[Job];
}

/** The API server drops fields that are null, and CEL's integers are not floating-point numbers. */
function asDecoded(_: string, value: unknown): unknown {
  return typeof value === 'number' && Number.isInteger(value)
    ? BigInt(value)
    : (value ?? undefined);
}

/** Applies the steps of the policy's patch: each value is added at its JSON pointer, and null removes a field. */
export function applyPatch(pod: Fields, patch: readonly Fields[]): void {
  const asJson = (_: string, value: unknown) => (typeof value === 'bigint' ? Number(value) : value);
  for (const [pointer, added] of patch.flatMap((step) => Object.entries(step))) {
    const value: unknown = JSON.parse(JSON.stringify(added, asJson));
    const path = pointer.split('/').slice(1);
    const key = path.pop()?.replaceAll('~1', '/') ?? '';
    const parent = path.reduce<object>((outer, step) => Reflect.get(outer, step), pod);
    if (Array.isArray(parent)) parent.splice(key === '-' ? parent.length : Number(key), 0, value);
    else if (value === null) Reflect.deleteProperty(parent, key);
    else Reflect.set(parent, key, value);
  }
}
