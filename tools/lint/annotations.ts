/** Finds the places that were forgotten when an annotation was added: `node tools/lint/annotations.ts`. */
import { globSync, readFileSync } from 'node:fs';
import {
  ANNOTATION,
  ANNOTATION_PREFIX,
  AUTHORS_ANNOTATIONS,
  SPELLING_HINTS,
} from '../../src/shared/wire/annotations.ts';
import { shortName } from '../policies/annotation-lists.ts';
import { definedVariables, POLICIES } from '../policies/assemble.ts';

const TABLE = 'src/shared/wire/annotations.ts';

/** These are on an admission policy, or only in a dry run. */
const NEVER_ON_A_POD = ['vault-policy-api', 'vault-stored-policy', 'guard-check'];

/** pieces/resources.yaml reads these by their first word. */
const RESOURCES = /^vault-(requests|limits)-/;

const FULL_NAME = /pod\.boostport\.com(?:\/|~1)([a-z-]*[a-z])(?![a-z-])/g;
const READ_IN_CEL =
  /(?<=')[a-z-]+(?=' in variables\.ourAnnotations)|(?<=ourAnnotations\[\??')[a-z-]+|(?<=ourAnnotations\.)[a-z]+\b(?!\()|(?<=variables\.lines\.)[a-z]+/g;

/** What is known about the annotations. All names are without the prefix, as in `vault-env`. */
interface Facts {
  /** Each annotation in the table, by its key in ANNOTATION. */
  readonly table: Readonly<Record<string, string>>;
  /** Those that a pod's author writes. */
  readonly authors: readonly string[];
  readonly hinted: readonly string[];
  /** The text of each file in src and deploy/policies, by its path. */
  readonly sources: Readonly<Record<string, string>>;
}

function forgottenPlaces({ table, authors, hinted, sources }: Facts): string[] {
  const known = [...Object.values(table), ...NEVER_ON_A_POD];
  const read = new Set<string | undefined>();
  const problems: string[] = [];
  for (const [path, text] of Object.entries(sources)) {
    const inCel = (text.match(READ_IN_CEL) ?? []).map((name) => `vault-${name}`);
    const inTypeScript = (text.match(/(?<=\bANNOTATION\.)\w+/g) ?? []).map((key) => table[key]);
    for (const name of [...inCel, ...inTypeScript]) read.add(name);
    const named = new Set([
      ...inCel,
      ...[...text.matchAll(FULL_NAME)].map(([, name = '']) => name),
    ]);
    for (const name of named.difference(new Set(known))) {
      problems.push(`${path} names the annotation ${name}: add it to ${TABLE}`);
    }
  }
  for (const name of authors) {
    if (!(read.has(name) || RESOURCES.test(name))) {
      const example = `variables.ourAnnotations[?'${shortName(name)}']`;
      problems.push(
        `nothing reads ${name}: use ${example} in deploy/policies, or ANNOTATION in src`,
      );
    }
    if (!hinted.includes(name)) {
      problems.push(`${name} has no spelling hint: add it to SPELLING_HINTS in ${TABLE}`);
    }
  }
  return problems;
}

/** The assembler would silently leave out a variable that was defined but never used. */
function unusedVariables(variables: ReturnType<typeof definedVariables>): string[] {
  return [...Map.groupBy(variables, ({ place }) => place)]
    .filter(([, copies]) => !copies.some(({ isUsed }) => isUsed))
    .map(([place, [first]]) => `${place}: no policy uses the variable ${first?.name}`);
}

function currentFacts(): Facts {
  const withoutPrefix = (name: string) => name.replace(ANNOTATION_PREFIX, '');
  const paths = globSync(['src/**/*.ts', 'deploy/policies/**/*.{yaml,cel}'], { exclude: [TABLE] });
  return {
    table: Object.fromEntries(
      Object.entries(ANNOTATION).map(([key, name]) => [key, withoutPrefix(name)]),
    ),
    authors: AUTHORS_ANNOTATIONS.map(({ name }) => name),
    hinted: SPELLING_HINTS.map(([name]) => name),
    sources: Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'utf8')])),
  };
}

const variables = Object.keys(POLICIES).flatMap((source) => definedVariables(source));
const problems = [...forgottenPlaces(currentFacts()), ...unusedVariables(variables)];
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
