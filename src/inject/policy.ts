import { elements, type Fields, fields, text } from '../base/json.ts';
import { evaluate } from './cel.ts';

/** Our MutatingAdmissionPolicy (deploy/helm/kubernetes-vault/files/injection/policy.yaml): its expressions by name. */
export interface Policy {
  readonly conditions: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
}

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

export function covers({ conditions }: Policy, namespace: string): boolean {
  return evaluate(conditions['watched'] ?? 'false', { request: { namespace } }) === true;
}

const TEMPLATE = ['spec', 'template'];

/** Where objects of each kind have their pod. */
export const POD_PATHS: ReadonlyMap<unknown, readonly string[]> = new Map([
  ['Pod', []],
  ['Deployment', TEMPLATE],
  ['StatefulSet', TEMPLATE],
  ['DaemonSet', TEMPLATE],
  ['ReplicaSet', TEMPLATE],
  ['ReplicationController', TEMPLATE],
  ['Job', TEMPLATE],
  ['CronJob', ['spec', 'jobTemplate', ...TEMPLATE]],
]);

/** The label that switches on the annotations of the Vault Agent Injector in a namespace. */
export const AGENT_LABEL = 'pod.boostport.com/vault-agent-annotations';

/** The variables of the policy that this program reads. The policy explains them. */
export interface Review {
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

export interface Namespace {
  readonly name: string;
  /** Whether it has AGENT_LABEL. */
  readonly agentAnnotations: boolean;
}

/** What the policy makes of a pod or workload. As in the API server, a variable is evaluated when it is first read. */
export function review(policy: Policy, object: Fields, namespace: Namespace): Review {
  const variables = {};
  const activation = {
    variables,
    object: JSON.parse(JSON.stringify(object), asDecoded),
    request: { kind: { kind: text(object['kind']) }, namespace: namespace.name },
    namespaceObject: {
      metadata: { labels: namespace.agentAnnotations ? { [AGENT_LABEL]: 'enabled' } : {} },
    },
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
