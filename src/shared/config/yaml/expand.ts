import { cleanText, type Environment, unexpandedVariable } from '../../base/user-text.ts';
import {
  type ConfigPath,
  type ConfigProblem,
  type Flaw,
  keyPath,
  safeToQuote,
} from '../problem.ts';
import type { YamlTree } from './tree.ts';

/**
 * Replaces `$NAME` and `${NAME}` in all values by environment variables, and cleans the result like
 * all text from people. `$$` is a dollar sign, and a `$` before anything else stays. Keys are not
 * changed, nor are the values whose mistakes it adds to `problems`.
 */
export function expandTree(
  root: YamlTree,
  environment: Environment,
  problems: ConfigProblem[],
): YamlTree {
  const expand = (tree: YamlTree, path: ConfigPath): YamlTree => {
    if (tree.kind === 'scalar') {
      const { flaws, ...expanded } = expandScalar(tree.text, environment);
      for (const flaw of flaws) problems.push({ at: tree.at, key: keyPath(path), ...flaw });
      return flaws.length > 0 ? tree : { ...tree, ...expanded };
    }
    const children = new Map(tree.children);
    for (const [step, child] of tree.children) children.set(step, expand(child, [...path, step]));
    return { ...tree, children };
  };
  return expand(root, []);
}

function expandScalar(written: string, environment: Environment) {
  const { text: expanded, flaws } = expandText(written, environment);
  const text = cleanText(expanded);
  const isExpanded = expanded !== written;
  const unexpanded = unexpandedVariable(text);
  if (unexpanded !== undefined && !text.startsWith('~')) {
    flaws.push(isExpanded ? unexpandedValue(written) : foreignNotation(unexpanded));
  }
  if (!isExpanded) return { text, flaws };
  // A variable can hold what YAML reads as null.
  return { text: /^(?:~|null)$/i.test(text) ? '' : text, expandedFrom: written, flaws };
}

/** Matches `$$`, `$NAME`, and `${` up to its brace, if there is one. */
const VARIABLE = /\$(?:\$|([A-Za-z_]\w*)|\{([^}]*)(\}?))/g;
const NAME = /^[A-Za-z_]\w*$/;
/** What a shell accepts after a name: `${NAME:-default}`. */
const WITH_DEFAULT = /^([A-Za-z_]\w*):?[-=+?]/;

function expandText(text: string, environment: Environment): { text: string; flaws: Flaw[] } {
  const flaws: Flaw[] = [];
  const expanded = text.replace(VARIABLE, (_, bare?: string, braced?: string, closed?: string) => {
    const name = bare ?? braced;
    if (name === undefined) return '$';
    if (closed === '' || !NAME.test(name)) {
      const named = WITH_DEFAULT.exec(name)?.[1];
      flaws.push(named === undefined || closed === '' ? MALFORMED : withDefault(named));
      return '';
    }
    const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
    if (value === undefined) flaws.push(unset(name));
    return value ?? '';
  });
  return { text: expanded, flaws };
}

const MALFORMED: Flaw = {
  message: `"\${" must be followed by a variable name and "}"`,
  remedy: `write "\${NAME}", or "$\${" for the literal characters`,
};

function withDefault(name: string): Flaw {
  return {
    message: `gives ${name} a default value as in a shell, which is not supported`,
    remedy: `write "\${${name}}" and set the variable, or write the value itself`,
  };
}

function unset(name: string): Flaw {
  return {
    message: `the environment variable ${name} is not set`,
    remedy: `set it, or write "$$${name}" for a literal dollar sign`,
  };
}

function foreignNotation(reference: string): Flaw {
  return {
    message: `holds ${reference}, which Kubernetes expands only in a pod spec`,
    remedy: `write "\${${reference.slice(2, -1)}}"`,
  };
}

/** Does not repeat the value, which can be a secret. */
function unexpandedValue(written: string): Flaw {
  return {
    message: `the value of ${safeToQuote(written)} holds a $(NAME) that Kubernetes could not expand`,
    remedy: "define that variable before this one in the pod's env list",
  };
}
