/** Walks through YAML that hasn't been rendered, including the YAML in its strings, and keeps track of the lines. */
import { fields, isObject, listOf, text } from '../../../../shared/base/json.ts';
import { InputError } from '../../manifests/input-error.ts';
import { isYamlOrTemplateName } from '../../manifests/manifest-files.ts';
import { parseManifest } from '../../manifests/manifests.ts';
import { type Origin, originOf } from '../../manifests/origins.ts';
import type { Step } from '../../manifests/yaml/lines.ts';
import { APP_KINDS } from '../../model/kinds.ts';
import { isVaultSecret } from '../../model/vault-secrets.ts';
import { RELEASE_KINDS, VALUES_FIELDS } from '../../references/releases.ts';
import { excerptsOf, isBeyondRepair, seemsToRequest } from './templates.ts';

export interface Node {
  readonly value: unknown;
  /** It begins at the chart's values, or otherwise at the document. */
  readonly path: readonly Step[];
  /** Whether it is part of a component with `enabled: false`. */
  readonly isDisabled?: boolean | undefined;
  /** Set instead of `value` for a string that should hold YAML, but is invalid. */
  readonly invalidYaml?: { readonly content: string; readonly error: InputError };
  /** @param line a line of the text at `steps`, from 1 */
  originAt(steps?: readonly Step[], line?: number): Origin;
}

/** The kinds that pass our annotations on. In another kind, such as a policy, an annotation's value can be a pattern. */
const KINDS = [...APP_KINDS, ...RELEASE_KINDS, 'ConfigMap', 'Secret', 'Kustomization', 'Component'];

/** A text without a match isn't worth parsing. */
export const MAY_CONCERN_US = /boostport|\/vault|from.?vault|secrets["']?:|vault-secrets/i;

export function nodeOf(object: object): Node {
  return { value: object, path: [], originAt: (steps, line) => originOf(object, steps, line) };
}

/**
 * @param originOfLine finds a line of the text in its file
 * @returns the documents, or the fields that may concern us if the text is not valid YAML
 */
export function parseNodes(
  content: string,
  file: string,
  originOfLine: (line: number | undefined) => Origin = (line) => ({ file, line }),
): { readonly nodes: Node[]; readonly error?: InputError } {
  const nodesIn = (yaml: string, path: readonly Step[] = [], linesBefore = 0): Node[] => {
    const { documents } = parseManifest(yaml, file);
    return documents.map((value, index) => ({
      value,
      path,
      originAt(steps = [], lineInValue) {
        const { line } = originOf(documents, [index, ...steps], lineInValue);
        return originOfLine(line && linesBefore + line);
      },
    }));
  };
  const whole = attempt(() => nodesIn(content));
  if (Array.isArray(whole)) return { nodes: whole };
  const nodes = excerptsOf(content)
    .filter(({ kind }) => kind === undefined || KINDS.includes(kind))
    .map(({ yaml, parent, linesBefore }) => attempt(() => nodesIn(yaml, parent, linesBefore)))
    .flatMap((some) => (Array.isArray(some) ? some : []));
  return { nodes, error: whole };
}

function attempt(parse: () => Node[]): Node[] | InputError {
  try {
    return parse();
  } catch (error) {
    if (error instanceof InputError) return error;
    throw error;
  }
}

export function keyOf({ path }: Node): string {
  return String(path.at(-1) ?? '');
}

export function childOf(node: Node, step: Step): Node {
  return {
    value: Reflect.get(Object(node.value), step),
    path: VALUES_FIELDS.includes(String(step)) ? [] : [...node.path, step],
    isDisabled: node.isDisabled || fields(node.value)['enabled'] === false,
    originAt: (steps = [], line) => node.originAt([step, ...steps], line),
  };
}

/**
 * Lists a node and all that it contains, except for the values that have no effect.
 * @param except the mappings to leave out
 * @param overridden the paths that Argo CD's `parameters` set
 */
export function* nodesUnder(
  node: Node,
  except: readonly unknown[] = [],
  overridden: readonly string[] = [],
): Generator<Node> {
  const { value } = node;
  const { kind, apiVersion } = fields(value);
  const isOurs = KINDS.includes(String(kind)) || isVaultSecret(fields(value));
  if (apiVersion && text(kind) && !isOurs) return;
  if (except.includes(value) || (overridden.length > 0 && overridden.includes(node.path.join('.'))))
    return;
  yield node;
  const parameters = listOf(fields(value), 'parameters').map(({ name }) => unescaped(name));
  for (const child of childrenOf(node))
    yield* nodesUnder(
      child,
      except,
      child.path.length === 0 ? [...overridden, ...parameters] : overridden,
    );
}

function childrenOf(node: Node): Node[] {
  const { value } = node;
  if (typeof value === 'string') return documentsInString(node, value);
  if (Array.isArray(value)) return value.map((_, index) => childOf(node, index));
  const { kind, valuesObject, name, path } = fields(value);
  // Helm's --set and a JSON patch have the annotation's key in another field.
  const [, parent, key] = /^(.*)[./](pod\.boostport\.com\/.*)/.exec(unescaped(name ?? path)) ?? [];
  if (parent && key) return [{ ...childOf(node, 'value'), path: [parent, key] }];
  return Object.keys(fields(value))
    .filter((step) => !(step === 'values' && valuesObject) && step !== 'status')
    .map((step) => childOf(node, step))
    .map((child) => (kind === 'Secret' && child.path.at(-1) === 'data' ? decoded(child) : child));
}

function unescaped(name: unknown): string {
  return (text(name) ?? '').replaceAll('\\', '').replaceAll('~1', '/');
}

function decoded(data: Node): Node {
  const entries = Object.entries(fields(data.value)).map(([key, value]) => [
    key,
    Buffer.from(String(value), 'base64').toString(),
  ]);
  return { ...data, value: Object.fromEntries(entries) };
}

/** A string can hold values or a patch. In a ConfigMap, only the key's extension shows whether it does. */
function documentsInString(node: Node, content: string): Node[] {
  const key = keyOf(node);
  const isYaml = /^(|patch|\d+|\w*values|\w*template)$/i.test(key) || isYamlOrTemplateName(key);
  if (!(isYaml && MAY_CONCERN_US.test(content))) return [];
  const title = `the text in ${node.path.join('.') || 'the values'}`;
  const { nodes, error } = parseNodes(content, title, (line) => node.originAt([], line));
  const mustBeValid = key === '' || key === 'patch' || /\.ya?ml$/.test(key);
  if (error && mustBeValid && seemsToRequest(content) && isBeyondRepair(content))
    return [{ ...node, value: undefined, invalidYaml: { content, error } }];
  return nodes
    .filter(({ value }) => isObject(value) || Array.isArray(value))
    .map((one) => ({ ...one, isDisabled: node.isDisabled }));
}
