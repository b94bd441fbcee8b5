import { nearestName } from '../../base/nearest-name.ts';
import { keyPath, type Path, type Problem } from '../problem.ts';
import { positionOf, type Tree, valueAt } from '../yaml/tree.ts';
import { keysAt, placeAt, sectionsWithKey } from './key-docs.ts';
import { type Refusal, UNKNOWN_KEY } from './kit.ts';

/** Turns what the schema refuses into problems that say how to fix them. */
export function schemaProblems(tree: Tree, refusals: readonly Refusal[]): Problem[] {
  return refusals.map(({ path, wrong, example }) => {
    const key = keyPath(path);
    if (wrong !== UNKNOWN_KEY) {
      return { at: positionOf(tree, path), key, wrong, write: whatToWrite(path, example) };
    }
    const [section, name] = [path.slice(0, -1), String(path.at(-1))];
    const parent = valueAt(tree, section);
    const entry = parent?.kind === 'mapping' ? parent.entries.get(name) : undefined;
    const at = entry?.keyAt ?? positionOf(tree, section);
    return { at, key, wrong, ...suggestion(section, name) };
  });
}

function whatToWrite(path: Path, example: string | undefined): string {
  const place = placeAt(path);
  const name = path.at(-1);
  if (place === undefined || place.kind === 'section') {
    return `write its keys below it, indented: ${keysAt(path).join(', ')}`;
  }
  const value = example ?? place.doc.example;
  return typeof name === 'number' ? `write \`- ${value}\`` : `write \`${name}: ${value}\``;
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
  return { write: `known here are ${known.join(', ')}` };
}

function inSection(section: string): string {
  return section === '' ? 'the top level' : `\`${section}\``;
}
