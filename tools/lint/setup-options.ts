/**
 * Finds the options of `setup` that would be accepted and then ignored:
 * `node tools/lint/setup-options.ts`. The compiler can't, because it never complains about a field that nothing reads.
 */
import { globSync, readFileSync } from 'node:fs';
import { type BindingPattern, type Node, parseSync, Visitor } from 'oxc-parser';
import { ALL_OPTIONS } from '../../src/cli/common/access/options/options.ts';

const SETUP = 'src/cli/setup';
const CONFIGURE = 'src/cli/common/configure';
const ACCESS = 'src/cli/common/access';
/** The names and the types under which the options are passed around. */
const HOLDER = /^(?:plan|options)$/;
const HOLDER_TYPE = /: (?:Pick<)?Setup(?:Plan|Options|Command)\b(?!\[)/;

/** The fields that the source reads as `plan.field`, `const { field } = plan` or `({ field }: SetupPlan)`. */
export function fieldsReadIn(source: string): string[] {
  const fields: string[] = [];
  const textOf = ({ start, end }: Node) => source.slice(start, end);
  const addKeys = (pattern: BindingPattern) => {
    if (pattern.type !== 'ObjectPattern') return;
    for (const one of pattern.properties) if (one.type === 'Property') fields.push(textOf(one.key));
  };
  new Visitor({
    MemberExpression({ object, property }) {
      if (HOLDER.test(textOf(object))) fields.push(textOf(property));
    },
    VariableDeclarator({ id, init }) {
      if (init && HOLDER.test(textOf(init))) addKeys(id);
    },
    ObjectPattern(pattern) {
      if (HOLDER_TYPE.test(textOf(pattern))) addKeys(pattern);
    },
  }).visit(parseSync('source.ts', source).program);
  return fields;
}

function* problems(): Iterable<string> {
  const read = (glob: string, exclude: string[] = []) =>
    globSync(glob, { exclude }).map((file) => readFileSync(file, 'utf8'));
  // To check an option against the others is not to use it.
  const used = read(`{${SETUP},${CONFIGURE},${ACCESS}}/**/*.ts`, [
    `${ACCESS}/options/rules.ts`,
  ]).flatMap(fieldsReadIn);
  for (const { name, field } of ALL_OPTIONS) {
    if (!used.includes(field)) {
      yield `nothing reads the option ${name}: use plan.${field}, for example in ${ACCESS}/values.ts`;
    }
  }
}

if (import.meta.main) {
  for (const problem of problems()) {
    console.error(`${ACCESS}/options/table.ts: ${problem}`);
    process.exitCode = 1;
  }
}
