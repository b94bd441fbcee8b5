import type * as z from 'zod/mini';
import { nearestName } from '../../base/nearest-name.ts';
import { type ConfigPath, type ConfigProblem, keyPath, MISSING, safeToQuote } from '../problem.ts';
import {
  isEmpty,
  positionOf,
  positionOfKey,
  scalarAt,
  valueAt,
  type YamlTree,
} from '../yaml/tree.ts';
import type { FileFormat } from './file-format.ts';
import { InvalidValue } from './invalid-value.ts';
import { splitList } from './value-types.ts';

/** Checks each value by itself. Adds what is wrong to `problems`, with its line and how to fix it. */
export function checkValues<T>(
  format: FileFormat<T>,
  tree: YamlTree,
  problems: ConfigProblem[],
): T | undefined {
  const { data, error } = format.schema.safeParse(plain(format, tree, []), { reportInput: true });
  for (const issue of error?.issues ?? []) problems.push(...explain(format, tree, issue));
  return data;
}

function plain(format: FileFormat, tree: YamlTree, path: ConfigPath): unknown {
  // Templates often leave empty keys. They count as missing, unless that would allow more.
  if (isEmpty(tree) && !format.isLimit(path)) return undefined;
  if (tree.kind === 'scalar') return tree.text || null;
  const entries = [...tree.children].map(([step, child]) => [
    step,
    plain(format, child, [...path, step]),
  ]);
  return tree.kind === 'list' ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

function explain(format: FileFormat, tree: YamlTree, issue: z.core.$ZodIssue): ConfigProblem[] {
  const path = issue.path.filter((step) => typeof step !== 'symbol');
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((name) => unknownKey(format, tree, path, name));
  }
  if (issue.input instanceof InvalidValue) return [refused(format, tree, path, issue.input)];
  return [problem(format, tree, path, wrongShape(valueAt(tree, path), issue))];
}

function wrongShape(written: YamlTree | undefined, issue: z.core.$ZodIssue): string {
  if (written === undefined) return MISSING;
  if (isEmpty(written) || issue.code !== 'invalid_type') return 'is empty';
  const is = { scalar: 'single value', list: 'list', mapping: 'map' }[written.kind];
  if (issue.expected === 'object' || issue.expected === 'record')
    return `is a ${is}, but must be a map`;
  return `is a ${is}, but must be a ${issue.expected === 'array' ? 'list' : 'single value'}`;
}

function refused(
  format: FileFormat,
  tree: YamlTree,
  path: ConfigPath,
  { message, details }: InvalidValue,
): ConfigProblem {
  // The items of a list that is written as text are not in the tree.
  const listText = scalarAt(tree, path.slice(0, -1));
  const isOnlyItem = listText !== undefined && splitList(listText.text).length === 1;
  const expandedFrom = (listText ?? scalarAt(tree, path))?.expandedFrom;
  const mayRepeat = details.meant !== undefined && expandedFrom === undefined;
  const example = mayRepeat ? safeToQuote(details.meant) : details.example;
  const sentence = `${subject(details, expandedFrom)} ${message}`.trimStart();
  const found = problem(format, tree, isOnlyItem ? path.slice(0, -1) : path, sentence, example);
  return details.remedy === undefined ? found : { ...found, remedy: details.remedy };
}

/** Values from environment variables are not shown: the wrong variable may hold a secret. */
function subject(
  { text, isPart }: InvalidValue['details'],
  expandedFrom: string | undefined,
): string {
  if (text === undefined) return '';
  if (expandedFrom === undefined) return `"${safeToQuote(text)}"`;
  return isPart ? 'a part of it' : `the value of ${safeToQuote(expandedFrom)}`;
}

function problem(
  format: FileFormat,
  tree: YamlTree,
  path: ConfigPath,
  message: string,
  example?: string,
): ConfigProblem {
  const remedy = whatToWrite(format, path, example);
  return { at: positionOf(tree, path), key: keyPath(path), message, remedy };
}

function whatToWrite(format: FileFormat, path: ConfigPath, example: string | undefined): string {
  const keys = format.keysAt(path);
  if (keys.length > 0) return `write its keys below it, indented: ${keys.join(', ')}`;
  const name = path.at(-1);
  const value = example ?? String(format.schemaAt(path)?.['example']);
  return typeof name === 'number' ? `write \`- ${value}\`` : `write \`${name}: ${value}\``;
}

function unknownKey(
  format: FileFormat,
  tree: YamlTree,
  section: ConfigPath,
  name: string,
): ConfigProblem {
  const at = positionOfKey(tree, [...section, name]);
  const key = keyPath([...section, name]);
  return { at, key, message: 'is not a known key', ...suggestion(format, section, name) };
}

function suggestion(
  format: FileFormat,
  path: ConfigPath,
  written: string,
): Pick<ConfigProblem, 'remedy' | 'meant'> {
  // In braces, YAML needs a space after the colon, unless the key is in quotes.
  const [name = '', value] = written.split(':', 2);
  const known = format.keysAt(path);
  const near = nearestName(name, known);
  if (near !== undefined) {
    const remedy =
      value === undefined ? `did you mean \`${near}\`?` : 'write a space after the colon';
    return { remedy, meant: [keyPath([...path, near])] };
  }
  const elsewhere = sectionsWithKey(format, name, path);
  if (elsewhere.length === 0) return { remedy: `valid keys here are ${known.join(', ')}` };
  const meant = elsewhere.map((section) => (section === '' ? name : `${section}.${name}`));
  return { remedy: `it belongs to ${elsewhere.map(inSection).join(' or ')}`, meant };
}

function inSection(section: string): string {
  return section === '' ? 'the top level' : `\`${section}\``;
}

/** The sections with a key or a section of this name. Prefers the top level, and sections inside `path`. */
function sectionsWithKey(format: FileFormat, name: string, path: ConfigPath): string[] {
  const places = format
    .knownKeys()
    .map((key) => key.slice(0, key.indexOf(name) + 1))
    .filter((place) => place.length > 0)
    .map((place) => keyPath(place.slice(0, -1)).replace('[0]', ''));
  const sections = [...new Set(places)];
  const near = sections.filter((section) => section === '' || section.startsWith(keyPath(path)));
  return near.length > 0 ? near : sections;
}
