import type { Fields as Json } from '../../base/json.ts';
import type { Environment } from '../../base/user-text.ts';
import { requestKey, requestProblem, type SecretRequest } from '../request.ts';
import { evaluateTemplate } from './evaluate.ts';
import { type Node, type Operand, Parser, type Pipe } from './parse.ts';
import { type Delimiters, scan } from './scan.ts';
import {
  fromJson,
  inCall,
  isList,
  isMap,
  StrictMap,
  TemplateProblem,
  toBytes,
  toText,
  trim,
  type Value,
} from './values.ts';

/**
 * Answers with the JSON of Vault: `data`, `lease_id` and so on. To keep all digits of numbers, parse
 * it so that they are what `JSON.rawJSON` makes.
 */
export type ReadSecret = (request: SecretRequest) => Promise<Json>;

/** A template that was parsed. */
export interface Template {
  readonly source: string;
  readonly nodes: readonly Node[];
  /** What each rendering asks for. Those inside of `if` or `range` show only while it renders. */
  readonly requests: readonly SecretRequest[];
}

/** A mistake in a template, or a secret that lacks what the template writes. It shows no secret. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';
  /** From 1 on. */
  readonly line: number;
  readonly column: number;

  constructor(source: string, { message, at = 0 }: TemplateProblem) {
    const before = source.slice(0, at).split('\n');
    const column = Array.from(before.at(-1) ?? '').length + 1;
    super(`line ${before.length}, column ${column}: ${message}`);
    this.line = before.length;
    this.column = column;
  }
}

/** What a ConfigMap can hold. */
const LONGEST_SOURCE = 1024 * 1024;
const MOST_SECRETS = 100;
const BRACES: Delimiters = { left: '{{', right: '}}' };

/**
 * Reads a template in the language of Vault Agent: Go's text/template with functions of
 * consul-template.
 * @throws TemplateError
 */
export function parseTemplate(source: string, delimiters: Delimiters = BRACES): Template {
  return withPlace(source, () => {
    if (source.length > LONGEST_SOURCE) throw new TemplateProblem('a template cannot exceed 1 MiB');
    const damaged = source.search(/[\0\uFFFD]/);
    if (damaged >= 0)
      throw new TemplateProblem('this is not UTF-8: save the template as UTF-8', damaged);
    const nodes = new Parser(scan(source, delimiters)).template();
    return { source, nodes, requests: certainRequests(nodes) };
  });
}

/**
 * The file's content. It is not always text: a template may decode a keystore.
 * @param warn hears of a template that renders, but probably not as it was meant
 * @throws TemplateError, and what `read` throws
 */
export async function renderTemplate(
  { source, nodes }: Template,
  read: ReadSecret,
  environment: Environment = {},
  warn?: (request: SecretRequest, message: string) => void,
): Promise<Buffer> {
  const answers = new Map<string, StrictMap>();
  const secrets: [SecretRequest, SecretData][] = [];
  const ask = (name: string, args: readonly Value[]): Value => {
    if (name !== 'secret' && name !== 'pkiCert') return variableOf(name, args, environment);
    const request = requestOf(args);
    const answer = answers.get(requestKey(request));
    if (answer !== undefined) return name === 'pkiCert' ? certificateOf(answer) : answer;
    if (answers.size < MOST_SECRETS) throw new Unanswered(request);
    throw new TemplateProblem(`is used for more than ${MOST_SECRETS} secrets`);
  };
  // Starts again with each answer, so that everything but `read` is synchronous.
  for (;;) {
    try {
      const content = withPlace(source, () => Buffer.from(evaluateTemplate(nodes, ask), 'latin1'));
      for (const [request, data] of secrets)
        if (data.isMisread()) warn?.(request, WRITTEN_FOR_VERSION_1);
      return content;
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error;
      const json = await read(error.request);
      const answer = withPlace(source, () => answerOf(json));
      answers.set(requestKey(error.request), answer);
      const data = answer.get('Data');
      if (data instanceof SecretData) secrets.push([error.request, data]);
    }
  }
}

const WRITTEN_FOR_VERSION_1 =
  'a template finds no field at .Data.NAME and goes on without it: in KV version 2, write .Data.data.NAME';

/** The `.Data` of an answer, which notes the fields that a template asks for. */
class SecretData extends Map<string, Value> {
  readonly #asked = new Set<string>();

  override get(name: string): Value | undefined {
    this.#asked.add(name);
    return super.get(name);
  }

  /** Whether the template has looked for a field of KV version 2 only where version 1 has it. */
  isMisread(): boolean {
    const inner = super.get('data') ?? null;
    if (!isMap(inner) || !this.has('metadata') || this.#asked.has('data')) return false;
    return [...this.#asked].some((name) => inner.has(name) && !this.has(name));
  }
}

function withPlace<T>(source: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw error instanceof TemplateProblem ? new TemplateError(source, error) : error;
  }
}

class Unanswered extends Error {
  readonly request: SecretRequest;

  constructor(request: SecretRequest) {
    super();
    this.request = request;
  }
}

/** `env`, `mustEnv` and `envOrDefault`. */
function variableOf(how: string, args: readonly Value[], from: Environment): Value {
  const [name, fallback = ''] = args;
  if (typeof name !== 'string') throw new TemplateProblem('takes the name of a variable');
  const value = Object.hasOwn(from, name) ? from[name] : undefined;
  if (how === 'mustEnv' && !value)
    throw new TemplateProblem('needs this variable in the init container');
  return value === undefined ? fallback : toBytes(value);
}

function requestOf(values: readonly Value[]): SecretRequest {
  const [target = '', ...pairs] = values.map((value) => {
    if (typeof value === 'string') return toText(value).trim();
    throw new TemplateProblem('takes strings: "PATH", and "NAME=VALUE" for a write');
  });
  // Such as `secret/data/shop?version=3`.
  const [, path = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(trim('/', target)) ?? [];
  if (path === '') throw new TemplateProblem('needs the path of a secret');
  const args = pairs.filter(Boolean).map((pair): [string, string] => {
    const at = pair.indexOf('=');
    if (at > 0) return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()];
    throw new TemplateProblem('takes "NAME=VALUE" after the path');
  });
  const request = { path, query, args: pairs.length === 0 ? undefined : Object.fromEntries(args) };
  const problem = requestProblem(request);
  if (problem !== undefined) throw new TemplateProblem(`is refused, because ${problem}`);
  return request;
}

/** Vault Agent gives what is around `data` the names of Go's fields: `lease_id` is `.LeaseID`. */
function answerOf({ data, auth, ...others }: Json): StrictMap {
  const value = fromJson(data ?? null);
  return new StrictMap([
    ...goFields({ ...others, warnings: others['warnings'] ?? [] }),
    ['Auth', auth ? new StrictMap(goFields(auth)) : null],
    ['Data', isMap(value) ? new SecretData(value) : value],
  ]);
}

function goFields(json: object): [string, Value][] {
  const intOrFloat = (text: string) => (/^-?\d+$/.test(text) ? BigInt(text) : Number(text));
  return Object.entries(json).map(([name, value]) => [
    name.replace(/(?:^|_)(id$|ttl$|[a-z])/g, (_, start: string) => start.toUpperCase()),
    fromJson(value, intOrFloat),
  ]);
}

/** `pkiCert` gives each part as PEM that ends with a line break. */
function certificateOf(answer: StrictMap): Value {
  const data = answer.get('Data') ?? null;
  const pemsIn = (name: string) => {
    const found = isMap(data) ? (data.get(name) ?? null) : null;
    const pems = isList(found) ? found : [found];
    return pems.flatMap((pem) => (typeof pem === 'string' ? `${pem.trimEnd()}\n` : []));
  };
  const [Cert = '', Key = '', CA = ''] = ['certificate', 'private_key', 'issuing_ca'].map(
    (name) => pemsIn(name)[0],
  );
  const fields = Object.entries({ Cert, Key, CA, CAChain: pemsIn('ca_chain') });
  return new StrictMap([...fields, ['Data', new StrictMap(fields)]]);
}

/** In the order in which they are made. */
function certainRequests(nodes: readonly Node[]): SecretRequest[] {
  return nodes.flatMap((node) => {
    if (!('pipe' in node)) return [];
    const [first] = node.pipe.commands.at(-1) ?? [];
    // Both branches are read, so that their requests are checked.
    const [body = []] = 'body' in node ? [node.body, node.otherwise].map(certainRequests) : [];
    // A secret is never empty, so what is inside of `with secret` is always rendered.
    const inside = node.kind === 'with' && isRequest(first) ? body : [];
    return [...requestsIn(node.pipe), ...inside];
  });
}

function requestsIn(pipe: Pipe): SecretRequest[] {
  return pipe.commands.flatMap(([first, ...operands], index) => {
    const name = first.kind === 'function' ? first.name : '';
    const certain = name === 'and' || name === 'or' ? operands.slice(0, 1) : operands;
    const inner = [first, ...certain].flatMap((one) => ('pipe' in one ? requestsIn(one.pipe) : []));
    const texts = operands.flatMap((one) => (one.kind === 'value' ? [one.value] : []));
    const isKnown = isRequest(first) && index === 0 && texts.length === operands.length;
    return isKnown ? [...inner, inCall(name, first.at, () => requestOf(texts))] : inner;
  });
}

function isRequest(operand: Operand | undefined): boolean {
  return operand?.kind === 'function' && (operand.name === 'secret' || operand.name === 'pkiCert');
}
