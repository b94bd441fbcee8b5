import type { SecretRequest } from '../read/request.ts';
import type { Node, Operand, Pipe } from './parse.ts';
import { isSecretFunction, requestOf, requestsIn, type Template } from './template.ts';
import { Variables } from './variables.ts';

export interface NamedField {
  readonly request: SecretRequest;
  readonly name: string;
}

/** The request from whose answer the dot and each variable come, as far as that is known. */
type Origins = Variables<SecretRequest | undefined>;

/**
 * Lists the fields that a template names in each secret, as in `.Data.a` or `index .Data "a"`, without rendering it.
 * A request whose path or arguments are computed is left out.
 */
export function namedFields({ nodes }: Template): NamedField[] {
  return fieldsIn(nodes, new Variables());
}

function fieldsIn(nodes: readonly Node[], origins: Origins): NamedField[] {
  return nodes.flatMap((node) => {
    if (!('pipe' in node)) return [];
    const operands = operandsOf(node.pipe);
    const requests = requestsIn(node.pipe);
    // In an action with several calls, a field could belong to any of them.
    if (requests.length > 1) return [];
    const originOf = (operand: Operand) => {
      if (operand.kind === 'variable') return origins.get(operand.name);
      return operand.kind === 'dot' ? origins.get('.') : undefined;
    };
    const origin = requests[0] ?? operands.map(originOf).find(Boolean);
    const fields = operands.flatMap((operand) => {
      const request = originOf(operand) ?? origin;
      const literal = operand.kind === 'value' ? operand.value : undefined;
      const names = typeof literal === 'string' ? [literal] : operand.fields;
      return request ? names.map((name) => ({ request, name })) : [];
    });
    const declareVariables = () => {
      for (const variable of node.pipe.variables) origins.declare(variable, origin);
    };
    if (!('body' in node)) {
      declareVariables();
      return fields;
    }
    const fieldsInBranch = (branch: readonly Node[], setsDot: boolean) =>
      origins.inBlock(() => {
        declareVariables();
        if (setsDot) origins.declare('.', origin);
        return fieldsIn(branch, origins);
      });
    const inBody = fieldsInBranch(node.body, node.kind !== 'if');
    return [...fields, ...inBody, ...fieldsInBranch(node.otherwise, false)];
  });
}

/** Lists the path of each call in any branch, without its arguments. A computed or invalid path gives undefined. */
export function possibleRequests(nodes: readonly Node[]): (SecretRequest | undefined)[] {
  return secretCalls(nodes).map(([, path]) => literalRequest(path));
}

/** Lists the calls of `secret` and `pkiCert` in any branch. */
export function secretCalls(nodes: readonly Node[]): Pipe['commands'] {
  return nodes.flatMap((node) => {
    if (!('pipe' in node)) return [];
    const inner = operandsOf(node.pipe).flatMap((one) => ('pipe' in one ? one.pipe : []));
    const calls = [node.pipe, ...inner]
      .flatMap(({ commands }) => commands)
      .filter(([first]) => isSecretFunction(first));
    return 'body' in node ? [...calls, ...secretCalls([...node.body, ...node.otherwise])] : calls;
  });
}

function literalRequest(path: Operand | undefined): SecretRequest | undefined {
  try {
    return path?.kind === 'value' ? requestOf([path.value]) : undefined;
  } catch {
    return undefined;
  }
}

function operandsOf({ commands }: Pipe): Operand[] {
  return commands
    .flat()
    .flatMap((operand) => [operand, ...('pipe' in operand ? operandsOf(operand.pipe) : [])]);
}
