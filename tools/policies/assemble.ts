/** Assembles the admission policies that are installed, from their sources in deploy/policies. */
import { Environment } from '@marcbachmann/cel-js';
import { parse } from 'yaml';
import { messageOf } from '../../src/shared/base/errors.ts';
import { type Line, type ReadSource, readSource, SOURCES, sourceLines } from './source-lines.ts';

/** Each source, and its assembled file in the chart's files/injection. */
export const POLICIES = {
  'own-annotations.yaml': 'policy.yaml',
  'agent-annotations.yaml': 'agent-annotations/policy.yaml',
  'warnings.yaml': 'warnings.yaml',
  'errors.yaml': 'errors/policy.yaml',
  'not-injected.yaml': 'not-injected/policy.yaml',
  'event-warnings.yaml': 'event-warnings/policy.yaml',
  'repair.yaml': 'repair/policy.yaml',
} as const;

/** An entry of the policy's `variables`. */
interface Variable {
  readonly name: string;
  readonly place: string;
  /** They begin with the comment directly above it. */
  readonly lines: Line[];
}

/** @throws Error that names the file and line of a mistake in the sources */
export function policyFrom(source: string, read: ReadSource = readSource): string {
  const notice = `# Written by \`make generate\` from ${SOURCES}/${source} and its pieces. Change those.`;
  const texts = usedLines(sourceLines(source, read)).map(({ text }) => text);
  return `${[notice, '#', ...texts].join('\n').replace(/\n{3,}/g, '\n\n')}\n`;
}

/** Leaves out the variables that the policy doesn't use, with their comments. */
function usedLines(lines: readonly Line[]): Line[] {
  const variables = variablesIn(lines);
  checkDefinitions(lines, variables);
  const dropped = new Set(variables.flatMap((variable) => variable.lines));
  const used = new Set(lines.filter((line) => !dropped.has(line)).flatMap(namesUsedBy));
  // A variable uses only those above it, so one pass from the bottom finds them all.
  for (const variable of variables.toReversed()) {
    if (!(used.has(variable.name) || variable.lines.some(({ isKept }) => isKept))) continue;
    for (const name of variable.lines.flatMap(namesUsedBy)) used.add(name);
    for (const line of variable.lines) dropped.delete(line);
  }
  return lines.filter((line) => !dropped.has(line));
}

/** The names and places of the variables in a policy's sources, and whether the assembled policy has each. */
export function definedVariables(source: string, read: ReadSource = readSource) {
  const lines = sourceLines(source, read);
  const used = new Set(usedLines(lines));
  return variablesIn(lines).map(({ name, place, lines: own }) => ({
    name,
    place,
    isUsed: own.some((line) => used.has(line)),
  }));
}

function variablesIn(lines: readonly Line[]): Variable[] {
  const variables: Variable[] = [];
  let comment: Line[] = [];
  for (const line of lines.slice(lines.findIndex(({ text }) => text === '  variables:') + 1)) {
    const { text, place } = line;
    const [, name] = /^ {4}- name: (\w+)$/.exec(text) ?? [];
    if (/^ {2}\w/.test(text)) break;
    if (name !== undefined) variables.push({ name, place, lines: [...comment, line] });
    else if (/^ {5}/.test(text)) variables.at(-1)?.lines.push(line);
    comment = text.startsWith('    #') ? [...comment, line] : [];
  }
  return variables;
}

/** The variables that an expression reads, or that a line `# keep NAME…` lists. */
function namesUsedBy({ text }: Line): string[] {
  const [, kept] = /^ *# keep (.+)$/.exec(text) ?? [];
  if (kept !== undefined) return kept.split(' ');
  return /^ *(#|\/\/)/.test(text) ? [] : (text.match(/(?<=\bvariables\.)\w+/g) ?? []);
}

/** The API server would find these mistakes only when the policy is installed, or when it meets a pod. */
function checkDefinitions(lines: readonly Line[], variables: readonly Variable[]): void {
  const checkUses = (users: readonly Line[], defined: ReadonlyMap<string, string>) => {
    for (const line of users) {
      const name = namesUsedBy(line).find((one) => !defined.has(one));
      if (name) throw new Error(`${line.place}: the variable ${name} is not defined above its use`);
    }
  };
  const places = new Map<string, string>();
  for (const variable of variables) {
    const { name, place } = variable;
    checkSyntax(variable);
    checkUses(variable.lines, places);
    if (places.has(name)) {
      throw new Error(`${place}: the variable ${name} is already defined at ${places.get(name)}`);
    }
    places.set(name, place);
  }
  checkUses(lines, places);
}

const CEL = new Environment({ enableOptionalTypes: true });

function checkSyntax({ name, place, lines }: Variable): void {
  try {
    CEL.parse(parse(lines.map(({ text }) => text).join('\n'))[0].expression);
  } catch (cause) {
    const [reason] = messageOf(cause).split('\n');
    throw new Error(`${place}: the variable ${name} is malformed: ${reason}`, { cause });
  }
}
