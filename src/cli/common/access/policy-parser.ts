/** Reads the rules of one of Vault's ACL policies, in HCL or in JSON. */
import { elements } from '../../../shared/base/json.ts';

/** One `path` block. */
export interface Rule {
  /** `+` stands for one part of the path, a final `*` for any rest, and `{{…}}` for a property of the token's entity. */
  readonly path: string;
  readonly capabilities: readonly string[];
  readonly requiredParameters: readonly string[];
  readonly allowedParameters: ReadonlyMap<string, readonly Value[]>;
  readonly deniedParameters: ReadonlyMap<string, readonly Value[]>;
}

/** Vault tells `600` from `"600"`, so whole numbers are numbers. Other numbers and booleans are kept as text. */
type Value = string | number | readonly Value[] | Block;

/** A list rather than a record, because a key such as `path` can be repeated. */
interface Block {
  readonly entries: readonly (readonly [key: string, value: Value])[];
}

const COMMENT = /#.*|\/\/.*|\/\*[\s\S]*?\*\//;
const HEREDOC = /<<-?(\w+)\r?\n[\s\S]*?^\s*\1\r?$/;
const STRING = /"(?:[^"\\]|\\.)*"/;
const WORD_OR_BRACKET = /[\w.+-]+|[{}[\]=]/;
/** Commas and colons match nothing, and are skipped. Without them, JSON reads like HCL. */
const TOKEN = new RegExp(
  [COMMENT, HEREDOC, STRING, WORD_OR_BRACKET].map(({ source }) => source).join('|'),
  'gm',
);

const ALL = ['create', 'read', 'update', 'delete', 'list'];
/** The capabilities for the older attribute `policy`, which Vault still accepts. */
const OLDER_FORM = new Map([
  ['deny', ['deny']],
  ['read', ['read', 'list']],
  ['write', ALL],
  ['sudo', [...ALL, 'sudo']],
]);

/** Vault stores only policies that it can parse, so this does not look for mistakes. */
export function parsePolicy(policy: string): Rule[] {
  const isJson = policy.trimStart().startsWith('{');
  const tokens = (policy.match(TOKEN) ?? []).filter((token) => !/^[#/]/.test(token)).toReversed();
  const root = isJson ? readValue(tokens, true) : readBlock(tokens, false);
  return valuesAt(root, 'path')
    .flatMap(entriesOf)
    .map(([path, body]) => toRule(path, body));
}

/** Each `path` block of a policy in HCL, exactly as it is written. */
export function ruleSources(policy: string): string[] {
  const sources: string[] = [];
  let depth = 0;
  let start: number | undefined;
  for (const { 0: token, index } of policy.matchAll(TOKEN)) {
    if (depth === 0 && unquoted(token) === 'path') start ??= index;
    if (token === '{') depth += 1;
    if (token !== '}') continue;
    depth -= 1;
    if (depth > 0 || start === undefined) continue;
    sources.push(policy.slice(start, index + 1));
    start = undefined;
  }
  return sources;
}

function toRule(path: string, body: Value): Rule {
  const texts = (key: string) => valuesAt(body, key).flat().map(String);
  const parameters = (key: string) =>
    new Map(
      valuesAt(body, key)
        .flatMap(entriesOf)
        .map(([name, values]) => [name.toLowerCase(), elements(values) as readonly Value[]]),
    );
  return {
    path: path.replace(/^\//, ''),
    capabilities: [
      ...texts('capabilities'),
      ...texts('policy').flatMap((name) => OLDER_FORM.get(name) ?? []),
    ],
    requiredParameters: texts('required_parameters').map((name) => name.toLowerCase()),
    allowedParameters: parameters('allowed_parameters'),
    deniedParameters: parameters('denied_parameters'),
  };
}

/** In JSON, a block can also be written as a list of objects. */
function entriesOf(value: Value): Block['entries'] {
  if (typeof value !== 'object') return [];
  return 'length' in value ? value.flatMap(entriesOf) : value.entries;
}

function valuesAt(block: Value, key: string): Value[] {
  return entriesOf(block).flatMap(([name, value]) => (name === key ? [value] : []));
}

/** These functions take their tokens from the end of `tokens`. */
function readBlock(tokens: string[], isJson: boolean): Block {
  const entries: [string, Value][] = [];
  for (let key = tokens.pop(); key !== undefined && key !== '}'; key = tokens.pop()) {
    entries.push([unquoted(key), isJson ? readValue(tokens, true) : readAfterKey(tokens)]);
  }
  return { entries };
}

/** In HCL, `path "a" { … }` is short for `path = { "a" = { … } }`. */
function readAfterKey(tokens: string[]): Value {
  const next = tokens.at(-1);
  if (next === undefined || next === '{') return readValue(tokens, false);
  tokens.pop();
  if (next === '=') return readValue(tokens, false);
  return { entries: [[unquoted(next), readAfterKey(tokens)]] };
}

function readValue(tokens: string[], isJson: boolean): Value {
  const token = tokens.pop() ?? '';
  if (token === '{') return readBlock(tokens, isJson);
  if (/^-?\d+$/.test(token)) return Number(token);
  if (token !== '[') return unquoted(token);
  const list: Value[] = [];
  while (tokens.length > 0 && tokens.at(-1) !== ']') list.push(readValue(tokens, isJson));
  tokens.pop();
  return list;
}

function unquoted(token: string): string {
  if (!token.startsWith('"')) return token;
  try {
    return String(JSON.parse(token));
  } catch {
    // HCL has a few escapes that JSON lacks.
    return token.slice(1, -1);
  }
}

/** Vault's template for the name of the caller's role. It captures the accessor of the auth mount. */
export const ROLE_TEMPLATE =
  /\{\{ *identity\.entity\.aliases\.([^.{}]+)\.metadata\.role_name *\}\}/g;
