import { type ConfigPath, keyPath } from '../../src/shared/config/problem.ts';
import { knownKeys, schemaAt } from '../../src/shared/config/schema/configuration.ts';
import { replacePart } from './replace-part.ts';

interface KeyDoc {
  /** Such as `text`, `port` or `list of globs`. */
  readonly type: string;
  readonly meaning: string;
  readonly example: string;
  /** Undefined for required keys. */
  readonly default: string | undefined;
}

function docAt(path: ConfigPath): KeyDoc {
  const schema = schemaAt(path) ?? {};
  const isRequired = schemaAt(path.slice(0, -1))?.required?.includes(String(path.at(-1)));
  const otherwise = [schema['otherwise'], schema.default].find((one) => typeof one === 'string');
  return {
    type: schema.title ?? '',
    meaning: schema.description ?? '',
    example: String(schema['example']),
    default: isRequired ? undefined : (otherwise ?? 'none'),
  };
}

/** A key of the reference. In `path`, 0 stands for any item of a list. */
export interface DocumentedKey {
  readonly path: ConfigPath;
  readonly doc: KeyDoc;
}

export function documentedKeys(): DocumentedKey[] {
  return knownKeys().map((path) => ({ path, doc: docAt(path) }));
}

/** The page with its generated parts from the current code. */
export function withGeneratedParts(page: string): string {
  return replacePart(page, 'reference', reference());
}

/** A table for each section of the top level, and one for all other keys. */
function reference(): string {
  const byTable = Map.groupBy(documentedKeys(), ({ path: [first = ''] }) =>
    knownKeys([first]).length > 1 ? String(first) : '',
  );
  return [...byTable].map(([section, keys]) => table(section, keys)).join('\n');
}

function table(title: string, keys: readonly DocumentedKey[]): string {
  const top: ConfigPath = title === '' ? [] : [title];
  const bySection = Map.groupBy(keys, ({ path }) => keyPath(path.slice(top.length, -1)));
  const rows = [...bySection].flatMap(([name, inside]) => {
    const meaning = name === '' ? '' : docAt(inside[0]?.path.slice(0, -1) ?? []).meaning;
    const own = inside.map(({ path, doc }) => row(path.slice(top.length), value(doc), doc.meaning));
    return meaning === '' ? own : [row([name], 'section', meaning), ...own];
  });
  const heading = title === '' ? 'Other keys' : `\`${title}\`\n\n${docAt(top).meaning}`;
  return `### ${heading}\n\n| Key | Value (default) | Meaning |\n|---|---|---|\n${rows.join('\n')}\n`;
}

function value({ type, default: otherwise }: KeyDoc): string {
  if (otherwise === undefined) return `${type}, **required**`;
  return otherwise === 'none' ? type : `${type} (${otherwise})`;
}

function row(path: ConfigPath, ...cells: string[]): string {
  const key = `\`${keyPath(path).replace('[0]', '[]')}\``;
  return `| ${[key, ...cells].map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}
