import type { Fields as Json } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { type Environment, MISDECODED } from '../../../shared/base/user-text.ts';
import {
  inFolder,
  NO_FOLDER,
  requestFor,
  requestKey,
  requestProblem,
  type SecretRequest,
  slashOf,
} from '../read/request.ts';
import { type EvaluationOptions, evaluateTemplate, UNREAD_SECRET } from './evaluate.ts';
import { type Gap, GapTracker } from './gaps.ts';
import { type Node, type Operand, Parser, type Pipe } from './parse.ts';
import { type Delimiters, scan } from './scan.ts';
import { includes } from './search.ts';
import { sourceFieldOf } from './source-field.ts';
import {
  decodeText,
  fromByteString,
  fromJson,
  inCall,
  isList,
  isMap,
  NotText,
  OverLimit,
  StrictMap,
  TemplateProblem,
  toByteString,
  trim,
  type Value,
} from './values.ts';

/**
 * Fetches a secret, and resolves with Vault's JSON answer (`data`, `lease_id` and so on). To keep all digits of a
 * number, pass it as a `JSON.rawJSON` value.
 */
export type ReadSecret = (request: SecretRequest, upcoming: Upcoming) => Promise<Json>;

/**
 * Lists the requests that a rendering makes from the current one on, whatever the unread secrets contain, unless it
 * fails because of one of them. The list ends before the first request that `accepts` rejects.
 */
export type Upcoming = (accepts: (request: SecretRequest) => boolean) => SecretRequest[];

export interface Template extends EvaluationOptions {
  readonly source: string;
  readonly nodes: readonly Node[];
  /** The requests that every rendering makes. Those inside `if` or `range` are discovered only during rendering. */
  readonly requests: readonly SecretRequest[];
  /** What `./` stands for in a path. */
  readonly folder?: string | undefined;
  /** Is called after a rendering, for each null or missing field that it has printed. */
  readonly onGap?: (gap: Gap) => void;
  /** Decides when each evaluation may block the process. By default, it runs at once. */
  readonly inCpuTurn?: InCpuTurn | undefined;
}

export type InCpuTurn = <T>(compute: () => T) => Promise<T>;

/** Thrown if a template is invalid, or if a secret lacks a field that it uses. The message never contains a secret. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';
  readonly line: number;
  /** The message without the number of the line. */
  readonly inLine: string;
  /** Set if the template is in order, but a secret lacks one of its own fields. */
  readonly missingField: { readonly request: SecretRequest; readonly name: string } | undefined;
  /** The name of a field that is missing from any map, if the template spells it out. */
  readonly missingName: string | undefined;
  /** Whether `mustEnv` has found no value. */
  readonly lacksVariable: boolean;
  readonly isOverLimit: boolean;

  constructor(source: string, problem: TemplateProblem, secrets: ReadSecrets = []) {
    const { offset = 0, missingField } = problem;
    const message = problem instanceof NotText ? withField(problem, secrets) : problem.message;
    const before = source.slice(0, offset).split('\n');
    const column = Array.from(before.at(-1) ?? '').length + 1;
    const inLine = `column ${column}: ${message}`;
    super(`line ${before.length}, ${inLine}`);
    this.line = before.length;
    this.inLine = inLine;
    this.isOverLimit = problem instanceof OverLimit;
    this.lacksVariable = problem instanceof MissingVariableProblem;
    const [request] = secrets.find(([, data]) => data.ownFields() === missingField?.map) ?? [];
    const name = fromByteString(missingField?.name ?? '');
    // A name that the template doesn't spell out may come from a secret.
    this.missingName = missingField && includes(source, name) ? name : undefined;
    this.missingField = request && this.missingName !== undefined ? { request, name } : undefined;
  }
}

type ReadSecrets = readonly (readonly [SecretRequest, SecretData])[];

function withField(problem: NotText, secrets: ReadSecrets): string {
  const field = sourceFieldOf(
    problem.revealBytes(),
    secrets.map(([, data]) => data.ownFields()),
  );
  const origin = field === undefined ? '' : `, from the field ${sanitize(field)}`;
  return `${problem.message}${origin}: ${problem.remedy}`;
}

/** A ConfigMap cannot hold a larger template. */
const MAX_SOURCE_LENGTH = 1024 * 1024;
const MAX_SECRETS = 100;
const DEFAULT_DELIMITERS: Delimiters = { left: '{{', right: '}}' };

/**
 * Parses a template in Vault Agent's language: Go's text/template with functions from consul-template.
 * @throws TemplateError
 */
export function parseTemplate(
  source: string,
  delimiters: Delimiters = DEFAULT_DELIMITERS,
): Template {
  return withPosition(source, () => {
    if (source.length > MAX_SOURCE_LENGTH)
      throw new TemplateProblem('a template cannot exceed 1 MiB');
    const invalidAt = source.search(MISDECODED);
    if (invalidAt >= 0)
      throw new TemplateProblem('this is not UTF-8: save the template as UTF-8', invalidAt);
    const nodes = new Parser(scan(source, delimiters)).template();
    return { source, nodes, requests: unconditionalRequests(nodes) };
  });
}

/**
 * Renders a template. The result is a Buffer because it may be binary, such as a decoded keystore.
 * @param warn is called if the template renders, but probably not as its author intended
 * @throws TemplateError, and whatever `read` throws
 */
export async function renderTemplate(
  template: Template,
  read: ReadSecret,
  environment: Environment = {},
  warn?: (request: SecretRequest, message: string) => void,
): Promise<Buffer> {
  const { source, nodes, folder, onGap, inCpuTurn = async (compute) => compute() } = template;
  const answers = new Map<string, StrictMap>();
  const secrets: [SecretRequest, SecretData][] = [];
  const evaluate = (onUnread: (request: SecretRequest) => Value, gaps?: GapTracker) => {
    const callExternal = (name: string, args: readonly Value[]): Value => {
      if (name !== 'secret' && name !== 'pkiCert') return readEnvironment(name, args, environment);
      const request = inFolder(requestOf(args), folder);
      if (request === undefined) throw new TemplateProblem(`is refused, because ${NO_FOLDER}`);
      const answer = answers.get(requestKey(request));
      if (answer !== undefined) return name === 'pkiCert' ? certificateOf(answer) : answer;
      if (answers.size < MAX_SECRETS) return onUnread(request);
      throw new TemplateProblem(`is used for more than ${MAX_SECRETS} secrets`);
    };
    return evaluateTemplate(nodes, callExternal, template, gaps);
  };
  const upcoming: Upcoming = (accepts) => {
    const found = new Map<string, SecretRequest>();
    try {
      evaluate((request) => {
        if (answers.size + found.size >= MAX_SECRETS || !accepts(request)) interrupt(request);
        found.set(requestKey(request), found.get(requestKey(request)) ?? request);
        return UNREAD_SECRET;
      });
    } catch (error) {
      // The rendering reports a problem itself, if it gets that far.
      if (!(error instanceof TemplateProblem || error instanceof SecretNeededError)) throw error;
    }
    return [...found.values()];
  };
  // The evaluator is synchronous. When it needs a secret that has not been read yet, it throws SecretNeededError, and the
  // evaluation starts over once that secret has been read.
  for (;;) {
    try {
      const gaps = onGap && new GapTracker();
      // The evaluator's strings hold one byte per character, and the latin1 encoding keeps those bytes unchanged.
      const content = await inCpuTurn(() =>
        withPosition(source, () => Buffer.from(evaluate(interrupt, gaps), 'latin1'), secrets),
      );
      for (const [request, data] of secrets)
        if (data.wasReadAsKvV1()) warn?.(request, KV_V1_WARNING);
      for (const gap of gaps?.found(source) ?? []) onGap?.(gap);
      return content;
    } catch (error) {
      if (!(error instanceof SecretNeededError)) throw error;
      const json = await read(error.request, upcoming);
      const answer = withPosition(source, () => toSecretValue(json));
      answers.set(requestKey(error.request), answer);
      const data = answer.get('Data');
      if (data instanceof SecretData) secrets.push([error.request, data]);
    }
  }
}

const KV_V1_WARNING =
  'a template finds no field at .Data.NAME and continues without it: in KV version 2, write .Data.data.NAME';

/** The `.Data` of an answer. It records which fields the template looks up. */
class SecretData extends Map<string, Value> {
  readonly #accessed = new Set<string>();

  override get(name: string): Value | undefined {
    this.#accessed.add(name);
    return super.get(name);
  }

  /** KV version 2 nests the secret's own fields. */
  ownFields(): ReadonlyMap<string, Value> {
    const inner = super.get('data') ?? null;
    return isMap(inner) && this.has('metadata') ? inner : this;
  }

  /** Whether the template looked for a field of a KV version 2 secret at `.Data.NAME`, and never at `.Data.data`. */
  wasReadAsKvV1(): boolean {
    const inner = this.ownFields();
    if (inner === this || this.#accessed.has('data')) return false;
    return [...this.#accessed].some((name) => inner.has(name) && !this.has(name));
  }
}

/** Runs an operation, and converts a TemplateProblem into a TemplateError with a line and a column. */
function withPosition<T>(source: string, operation: () => T, secrets: ReadSecrets = []): T {
  try {
    return operation();
  } catch (error) {
    throw error instanceof TemplateProblem ? new TemplateError(source, error, secrets) : error;
  }
}

/** Interrupts the evaluation of a template, so that `renderTemplate` can read a secret. */
class SecretNeededError extends Error {
  readonly request: SecretRequest;

  constructor(request: SecretRequest) {
    super();
    this.request = request;
  }
}

function interrupt(request: SecretRequest): never {
  throw new SecretNeededError(request);
}

class MissingVariableProblem extends TemplateProblem {}

/** Implements the functions `env`, `mustEnv` and `envOrDefault`. */
function readEnvironment(
  functionName: string,
  args: readonly Value[],
  environment: Environment,
): Value {
  const [name, fallback = ''] = args;
  if (typeof name !== 'string') throw new TemplateProblem('takes the name of a variable');
  const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
  if (functionName === 'mustEnv' && !value)
    throw new MissingVariableProblem('needs this variable in the init container');
  return value === undefined ? fallback : toByteString(value);
}

/** Converts the arguments of `secret` or `pkiCert` into a request to Vault. */
export function requestOf(values: readonly Value[]): SecretRequest {
  const [target = '', ...pairs] = values.map((value) => {
    if (typeof value === 'string') return decodeText(value).trim();
    throw new TemplateProblem('takes strings: "PATH", and "NAME=VALUE" for a write');
  });
  // The target may include a query, as in `secret/data/shop?version=3`.
  const { path: typed, query } = requestFor(trim('/', target));
  // As with Vault Agent, `a//b` and `a/./b` mean `a/b`. A `..` stays and is refused, so no path can leave its folder.
  const path = typed.replace(/\/\.?(?=\/)/g, '');
  if (path === '') throw new TemplateProblem('needs the path of a secret');
  const args = pairs.filter(Boolean).map((pair): [string, string] => {
    const offset = pair.indexOf('=');
    if (offset > 0) return [pair.slice(0, offset).trim(), pair.slice(offset + 1).trim()];
    throw new TemplateProblem('takes "NAME=VALUE" after the path');
  });
  const request = {
    path,
    query,
    args: pairs.length === 0 ? undefined : Object.fromEntries(args),
    ...slashOf(target),
  };
  const problem = requestProblem(request);
  if (problem !== undefined) throw new TemplateProblem(`is refused, because ${problem}`);
  return request;
}

/**
 * Converts Vault's JSON into the value that `secret` returns. As in Vault Agent, the fields outside `data` get Go-style
 * names, so `lease_id` becomes `.LeaseID`.
 */
function toSecretValue({ data, auth, ...others }: Json): StrictMap {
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

/** Builds the result of `pkiCert`, in which each part is PEM with a trailing newline. */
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

/** Lists, in order, the requests that the template makes whatever the secrets contain. */
function unconditionalRequests(nodes: readonly Node[]): SecretRequest[] {
  return nodes.flatMap((node) => {
    if (!('pipe' in node)) return [];
    const [first] = node.pipe.commands.at(-1) ?? [];
    // Both branches are visited, so that an invalid request in either one is reported at parse time.
    const [body = []] =
      'body' in node ? [node.body, node.otherwise].map(unconditionalRequests) : [];
    // A secret is never empty, so the body of `with secret` is always rendered.
    const inside = node.kind === 'with' && isSecretFunction(first) ? body : [];
    return [...requestsIn(node.pipe), ...inside];
  });
}

/** Lists the requests in a pipeline that have only literal arguments and that `and` or `or` cannot skip. */
export function requestsIn(pipe: Pipe): SecretRequest[] {
  return pipe.commands.flatMap(([first, ...operands], index) => {
    const name = first.kind === 'function' ? first.name : '';
    const alwaysEvaluated = name === 'and' || name === 'or' ? operands.slice(0, 1) : operands;
    const inner = [first, ...alwaysEvaluated].flatMap((operand) =>
      'pipe' in operand ? requestsIn(operand.pipe) : [],
    );
    const literals = operands.flatMap((operand) =>
      operand.kind === 'value' ? [operand.value] : [],
    );
    const isKnown = isSecretFunction(first) && index === 0 && literals.length === operands.length;
    return isKnown ? [...inner, inCall(name, first.offset, () => requestOf(literals))] : inner;
  });
}

export function isSecretFunction(operand: Operand | undefined): boolean {
  return operand?.kind === 'function' && (operand.name === 'secret' || operand.name === 'pkiCert');
}
