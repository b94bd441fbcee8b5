import type * as z from 'zod/mini';
import { nearestName } from '../../base/nearest-name.ts';
import { keyPath, MISSING, type Path, type Problem, repeatable } from '../problem.ts';
import { Refusal } from '../values.ts';
import { isEmpty, positionOf, type Tree, valueAt } from '../yaml/tree.ts';
import { SCHEMA, type ValidConfiguration } from './configuration.ts';
import { docAt, keysAt, sectionsWithKey } from './key-docs.ts';
import { splitList } from './keys.ts';

/** Checks each value by itself. Problems have their line, and say how to fix them. */
export function checkValues(tree: Tree): {
  config: ValidConfiguration | undefined;
  problems: Problem[];
} {
  const { data, error } = SCHEMA.safeParse(plain(tree, []), { reportInput: true });
  return { config: data, problems: error?.issues.flatMap((issue) => explain(tree, issue)) ?? [] };
}

function plain(tree: Tree, path: Path): unknown {
  // Templates often leave empty keys. In `authorization`, a missing key would allow more.
  if (isEmpty(tree) && path[0] !== 'authorization') return undefined;
  if (tree.kind === 'scalar') return tree.text || null;
  if (tree.kind === 'list') return tree.items.map((item, index) => plain(item, [...path, index]));
  return Object.fromEntries(
    [...tree.entries].map(([name, { value }]) => [name, plain(value, [...path, name])]),
  );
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
  const outer = valueAt(tree, path.slice(0, -1));
  const isOnlyItem = outer?.kind === 'scalar' && splitList(outer.text).length === 1;
  const written = valueAt(tree, path) ?? outer;
  const expandedFrom = written?.kind === 'scalar' ? written.expandedFrom : undefined;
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
  const value = example ?? docAt(path).example;
  return typeof name === 'number' ? `write \`- ${value}\`` : `write \`${name}: ${value}\``;
}

function unknownKey(tree: Tree, section: Path, name: string): Problem {
  const parent = valueAt(tree, section);
  const entry = parent?.kind === 'mapping' ? parent.entries.get(name) : undefined;
  const at = entry?.keyAt ?? positionOf(tree, section);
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
  if (elsewhere.length > 0) {
    const write = `it belongs to ${elsewhere.map(inSection).join(' or ')}`;
    return {
      write,
      meant: elsewhere.map((section) => (section === '' ? name : `${section}.${name}`)),
    };
  }
  return { write: `valid keys here are ${known.join(', ')}` };
}

function inSection(section: string): string {
  return section === '' ? 'the top level' : `\`${section}\``;
}
