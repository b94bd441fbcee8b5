import { elements, type Fields, fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { evaluate } from './cel.ts';

/** Our MutatingAdmissionPolicy (deploy/helm/kubernetes-vault/files/injection/policy.yaml): its expressions by name. */
interface Policy {
  readonly conditions: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
}

export type Policies = readonly [Policy, ...Policy[]];

/** Our policies among these objects. There is one for each installation. */
export function policiesIn(objects: readonly unknown[]): Policy[] {
  const byName = (list: unknown): Record<string, string> =>
    Object.fromEntries(
      elements(list).map((one) => [fields(one)['name'], fields(one)['expression']]),
    );
  return objects
    .map((object) => fields(fields(object)['spec']))
    .filter((spec) => 'mutations' in spec)
    .map((spec) => ({
      conditions: byName(spec['matchConditions']),
      variables: byName(spec['variables']),
    }))
    .filter(({ conditions, variables }) => 'watched' in conditions && 'roleIds' in variables);
}

/** The label that switches on the annotations of the Vault Agent Injector in a namespace. */
export const AGENT_LABEL = 'pod.boostport.com/vault-agent-annotations';

/** The variables of the policy that this program reads. The policy explains them. */
interface Review {
  readonly env: Readonly<Record<string, string>>;
  readonly asksUs: boolean;
  readonly asksAgent: boolean;
  readonly role: string;
  readonly agent: Readonly<Record<string, string>>;
  readonly pod: Fields;
  readonly problems: readonly string[];
  readonly unsupported: readonly string[];
  readonly warnings: readonly string[];
  readonly patch: readonly Fields[];
}

/** A pod or workload, and what the policy makes of it. */
export interface App {
  /** Such as `Deployment shop/web`. */
  readonly title: string;
  readonly namespace: string;
  /** Whether a controller watches the namespace. */
  readonly isWatched: boolean;
  readonly review: Review;
}

/** @param hasLabel whether the namespace has AGENT_LABEL */
export function appOf(
  object: Fields,
  policies: Policies,
  defaultNamespace: string,
  hasLabel: boolean,
): App {
  const metadata = fields(object['metadata']);
  const namespace = text(metadata['namespace']) ?? defaultNamespace;
  const name = text(metadata['name'] ?? metadata['generateName']) ?? '';
  const covers = ({ conditions }: Policy) =>
    evaluate(conditions['watched'] ?? 'false', { request: { namespace } }) === true;
  const watching = policies.find(covers);
  return {
    title: sanitize(`${text(object['kind'])} ${namespace}/${name}`),
    namespace,
    isWatched: watching !== undefined,
    review: review(watching ?? policies[0], object, namespace, hasLabel),
  };
}

/** As in the API server, a variable is evaluated when it is first read. */
function review(policy: Policy, object: Fields, namespace: string, hasLabel: boolean): Review {
  const variables = {};
  const activation = {
    variables,
    object: JSON.parse(JSON.stringify(object), asDecoded),
    request: { kind: { kind: text(object['kind']) }, namespace },
    namespaceObject: { metadata: { labels: hasLabel ? { [AGENT_LABEL]: 'enabled' } : {} } },
  };
  for (const [name, expression] of Object.entries(policy.variables)) {
    let value: unknown;
    const get = () => (value ??= evaluate(expression, activation));
    Object.defineProperty(variables, name, { get, enumerable: true });
  }
  return variables as Review;
}

/** The API server drops fields that are null, and CEL's integers are not floating-point numbers. */
function asDecoded(_: string, value: unknown): unknown {
  return typeof value === 'number' && Number.isInteger(value)
    ? BigInt(value)
    : (value ?? undefined);
}

/**
 * Applies the steps of the policy's patch: each value is added at its JSON pointer, and null removes a field.
 * @param prefix the path from `object` to its pod
 */
export function applyPatch(
  object: Fields,
  prefix: readonly string[],
  patch: readonly Fields[],
): void {
  const asJson = (_: string, value: unknown) => (typeof value === 'bigint' ? Number(value) : value);
  for (const [pointer, added] of patch.flatMap((step) => Object.entries(step))) {
    const value: unknown = JSON.parse(JSON.stringify(added, asJson));
    const path = [...prefix, ...pointer.split('/').slice(1)];
    const key = path.pop()?.replaceAll('~1', '/') ?? '';
    const parent = path.reduce<object>((outer, step) => Reflect.get(outer, step), object);
    if (Array.isArray(parent)) parent.splice(key === '-' ? parent.length : Number(key), 0, value);
    else if (value === null) Reflect.deleteProperty(parent, key);
    else Reflect.set(parent, key, value);
  }
}
