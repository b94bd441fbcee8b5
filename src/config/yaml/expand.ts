import type { Environment } from '../../base/user-text.ts';
import { cleanText, unexpandedVariable } from '../../base/user-text.ts';
import { keyPath, type Path, type Problem, repeatable } from '../problem.ts';
import type { Entry, Scalar, Tree } from './tree.ts';

/**
 * Replaces `$NAME` and `${NAME}` in all values by environment variables, and cleans the result like
 * all text from people. `$$` is a dollar sign, and a `$` before anything else stays. Keys are not
 * changed.
 */
export function expandTree(
  tree: Tree,
  environment: Environment,
): { tree: Tree; problems: readonly Problem[] } {
  const problems: Problem[] = [];
  return { tree: expand(tree, [], environment, problems), problems };
}

function expand(tree: Tree, path: Path, environment: Environment, problems: Problem[]): Tree {
  const inside = (value: Tree, step: string | number) =>
    expand(value, [...path, step], environment, problems);
  if (tree.kind === 'list') return { ...tree, items: tree.items.map(inside) };
  if (tree.kind === 'mapping') {
    const entries = [...tree.entries].map(([name, entry]): [string, Entry] => [
      name,
      { ...entry, value: inside(entry.value, name) },
    ]);
    return { ...tree, entries: new Map(entries) };
  }
  const { scalar, flaws } = expandScalar(tree, environment);
  for (const flaw of flaws) problems.push({ at: tree.at, key: keyPath(path), ...flaw });
  return flaws.length > 0 ? tree : scalar;
}

type Flaw = Pick<Problem, 'wrong' | 'write'>;

function expandScalar(written: Scalar, environment: Environment) {
  const { text: expanded, flaws } = expandText(written.text, environment);
  const text = cleanText(expanded);
  const isExpanded = expanded !== written.text;
  const unexpanded = unexpandedVariable(text);
  if (unexpanded !== undefined && !text.startsWith('~')) {
    flaws.push(isExpanded ? unexpandedValue(written.text) : foreignNotation(unexpanded));
  }
  if (!isExpanded) return { scalar: { ...written, text }, flaws };
  // A variable can hold what YAML reads as null.
  const value = /^(?:~|null)$/i.test(text) ? '' : text;
  return { scalar: { ...written, text: value, expandedFrom: written.text }, flaws };
}

/** Matches `$$`, `$NAME`, and `${` up to its brace, if there is one. */
const VARIABLE = /\$(?:\$|(?<bare>[A-Za-z_]\w*)|\{(?<braced>[^}]*)(?<closed>\}?))/g;
const NAME = /^[A-Za-z_]\w*$/;
/** What a shell accepts after a name: `${NAME:-default}`. */
const WITH_DEFAULT = /^([A-Za-z_]\w*):?[-=+?]/;

function expandText(text: string, environment: Environment): { text: string; flaws: Flaw[] } {
  const flaws: Flaw[] = [];
  const expanded = text.replace(VARIABLE, (...match) => {
    const groups: { bare?: string; braced?: string; closed?: string } = match.at(-1);
    const name = groups.bare ?? groups.braced;
    if (name === undefined) return '$';
    if (groups.closed === '' || !NAME.test(name)) {
      const named = WITH_DEFAULT.exec(name)?.[1];
      flaws.push(named === undefined || groups.closed === '' ? MALFORMED : withDefault(named));
      return '';
    }
    const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
    if (value === undefined) flaws.push(unset(name));
    return value ?? '';
  });
  return { text: expanded, flaws };
}

const MALFORMED: Flaw = {
  wrong: `"\${" must be followed by a variable name and "}"`,
  write: `write "\${NAME}", or "$\${" for the literal characters`,
};

function withDefault(name: string): Flaw {
  return {
    wrong: `gives ${name} a default value as in a shell, which is not supported`,
    write: `write "\${${name}}" and set the variable, or write the value itself`,
  };
}

function unset(name: string): Flaw {
  return {
    wrong: `the environment variable ${name} is not set`,
    write: `set it, or write "$$${name}" for a literal dollar sign`,
  };
}

function foreignNotation(reference: string): Flaw {
  return {
    wrong: `holds ${reference}, which Kubernetes expands only in a pod spec`,
    write: `write "\${${reference.slice(2, -1)}}"`,
  };
}

/** Does not repeat the value, which can be a secret. */
function unexpandedValue(written: string): Flaw {
  return {
    wrong: `the value of ${repeatable(written)} holds a $(NAME) that Kubernetes could not expand`,
    write: "define that variable before this one in the pod's env list",
  };
}
