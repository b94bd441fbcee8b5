import type * as z from 'zod/mini';
import { nearestName } from '../../base/nearest-name.ts';
import { keyPath, MISSING, type Path, type Problem, repeatable } from '../problem.ts';
import { isEmpty, positionOf, positionOfKey, scalarAt, type Tree, valueAt } from '../yaml/tree.ts';
import { keysAt, knownKeys, SCHEMA, schemaAt, type ValidConfiguration } from './configuration.ts';
import { Refusal, splitList } from './values.ts';

/** Checks each value by itself. Adds what is wrong to `problems`, with its line and how to fix it. */
export function checkValues(tree: Tree, problems: Problem[]): ValidConfiguration | undefined {
  const { data, error } = SCHEMA.safeParse(plain(tree, []), { reportInput: true });
  for (const issue of error?.issues ?? []) problems.push(...explain(tree, issue));
  return data;
}

function plain(tree: Tree, path: Path): unknown {
  // Templates often leave empty keys. In `authorization`, a missing key would allow more.
  if (isEmpty(tree) && path[0] !== 'authorization') return undefined;
  if (tree.kind === 'scalar') return tree.text || null;
  const entries = [...tree.children].map(([step, child]) => [step, plain(child, [...path, step])]);
  return tree.kind === 'list' ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

function explain(tree: Tree, issue: z.core.$ZodIssue): Problem[] {
  const path = issue.path.filter((step) => typeof step !== 'symbol');
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((name) => unknownKey(tree, path, name));
  }
  if (issue.input instanceof Refusal) return [refused(tree, path, issue.input)];
  return [problem(tree, path, wrongShape(valueAt(tree, path), issue))];
}

function wrongShape(written: Tree | undefined, issue: z.core.$ZodIssue): string {
  if (written === undefined) return MISSING;
  if (isEmpty(written) || issue.code !== 'invalid_type') return 'is empty';
  const is = written.kind === 'scalar' ? 'single value' : written.kind;
  if (issue.expected === 'object') return `is a ${is}, not a group of keys`;
  return `is a ${is}, not a ${issue.expected === 'array' ? 'list' : 'single value'}`;
}

function refused(tree: Tree, path: Path, { wrong, details }: Refusal): Problem {
  // The items of a list that is written as text are not in the tree.
  const listText = scalarAt(tree, path.slice(0, -1));
  const isOnlyItem = listText !== undefined && splitList(listText.text).length === 1;
  const expandedFrom = (listText ?? scalarAt(tree, path))?.expandedFrom;
  const mayRepeat = details.meant !== undefined && expandedFrom === undefined;
  const example = mayRepeat ? repeatable(details.meant) : details.example;
  const sentence = `${subject(details, expandedFrom)} ${wrong}`.trimStart();
  return problem(tree, isOnlyItem ? path.slice(0, -1) : path, sentence, example);
}

/** Values from environment variables are not shown: the wrong variable may hold a secret. */
function subject({ text, isPart }: Refusal['details'], expandedFrom: string | undefined): string {
  if (text === undefined) return '';
  if (expandedFrom === undefined) return `"${repeatable(text)}"`;
  return isPart ? 'a part of it' : `the value of ${repeatable(expandedFrom)}`;
}

function problem(tree: Tree, path: Path, wrong: string, example?: string): Problem {
  const write = whatToWrite(path, example);
  return { at: positionOf(tree, path), key: keyPath(path), wrong, write };
}

function whatToWrite(path: Path, example: string | undefined): string {
  const keys = keysAt(path);
  if (keys.length > 0) return `write its keys below it, indented: ${keys.join(', ')}`;
  const name = path.at(-1);
  const value = example ?? String(schemaAt(path)?.['example']);
  return typeof name === 'number' ? `write \`- ${value}\`` : `write \`${name}: ${value}\``;
}

function unknownKey(tree: Tree, section: Path, name: string): Problem {
  const at = positionOfKey(tree, [...section, name]);
  const key = keyPath([...section, name]);
  return { at, key, wrong: 'is not a known key', ...suggestion(section, name) };
}

function suggestion(path: Path, written: string): Pick<Problem, 'write' | 'meant'> {
  // In braces, YAML needs a space after the colon, unless the key is in quotes.
  const [name = '', value] = written.split(':', 2);
  const known = keysAt(path);
  const near = nearestName(name, known);
  if (near !== undefined) {
    const write =
      value === undefined ? `did you mean \`${near}\`?` : 'write a space after the colon';
    return { write, meant: [keyPath([...path, near])] };
  }
  const elsewhere = sectionsWithKey(name, path);
  if (elsewhere.length === 0) return { write: `valid keys here are ${known.join(', ')}` };
  const meant = elsewhere.map((section) => (section === '' ? name : `${section}.${name}`));
  return { write: `it belongs to ${elsewhere.map(inSection).join(' or ')}`, meant };
}

function inSection(section: string): string {
  return section === '' ? 'the top level' : `\`${section}\``;
}

/** The sections with a key or a section of this name. Prefers the top level, and sections inside `path`. */
function sectionsWithKey(name: string, path: Path): string[] {
  const places = knownKeys()
    .map((key) => key.slice(0, key.indexOf(name) + 1))
    .filter((place) => place.length > 0)
    .map((place) => keyPath(place.slice(0, -1)).replace('[0]', ''));
  const sections = [...new Set(places)];
  const near = sections.filter((section) => section === '' || section.startsWith(keyPath(path)));
  return near.length > 0 ? near : sections;
}
