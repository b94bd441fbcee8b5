/** Checks the imports of src against the table in src/README.md: `node tools/lint/imports.ts`. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path/posix';
import { parseSync, Visitor } from 'oxc-parser';

const TABLE = 'src/README.md';

/** What the files of one folder may import. All paths are relative to src. */
interface ImportRule {
  readonly folder: string;
  readonly allowed: readonly string[];
  readonly forbidden: readonly string[];
  /** Every npm package, or only these entry points. */
  readonly packages: 'all' | readonly string[];
}

/** Reads the table's rows: `| folders | may import | npm packages |`. */
function parseImportRules(markdown: string): ImportRule[] {
  const paths = (cell: string) => [...cell.matchAll(/`([^`]+)`/g)].map(([, path = '']) => path);
  const rows = markdown.split('\n').filter((line) => line.startsWith('| `'));
  return rows.flatMap((row) => {
    const [, folders = '', imports = '', packages = ''] = row.split('|');
    const [allowed = '', forbidden = ''] = imports.split(' except ');
    return paths(folders).map((folder) => ({
      folder,
      allowed: allowed.includes('every folder') ? ['*/'] : paths(allowed),
      forbidden: paths(forbidden),
      packages: packages.trim() === 'yes' ? 'all' : paths(packages),
    }));
  });
}

/** One message for each import that the rules do not allow. `file` is relative to src. */
function checkImports(rules: readonly ImportRule[], file: string, source: string): string[] {
  const [rule] = rules
    .filter(({ folder }) => matches(file, folder))
    .sort((a, b) => b.folder.length - a.folder.length);
  if (rule === undefined) return [`src/${file}: the table in ${TABLE} has no row for this folder`];

  return findImports(file, source).flatMap(({ specifier, offset }) => {
    const target = forbiddenTarget(rule, file, specifier);
    if (target === undefined) return [];
    const line = source.slice(0, offset).split('\n').length;
    return [`src/${file}:${line}: ${rule.folder} may not import ${target} (see ${TABLE})`];
  });
}

/** Names what the specifier leads to, unless the rule allows it. */
function forbiddenTarget(rule: ImportRule, file: string, specifier: string): string | undefined {
  if (specifier.startsWith('node:')) return undefined;
  if (!specifier.startsWith('.')) {
    const isAllowed = rule.packages === 'all' || rule.packages.includes(specifier);
    return isAllowed ? undefined : `the npm package ${specifier}`;
  }
  const target = join(dirname(file), specifier);
  const isIn = (paths: readonly string[]) => paths.some((path) => matches(target, path));
  return isIn([rule.folder, ...rule.allowed]) && !isIn(rule.forbidden) ? undefined : target;
}

/** A path that ends in a slash stands for a folder with all its subfolders. */
function matches(file: string, path: string): boolean {
  return matchesGlob(file, path.endsWith('/') ? `${path}**` : path);
}

/** Every way to name another module: imports and re-exports of values or types, `import()` and `require()`. */
function findImports(file: string, source: string): { specifier: string; offset: number }[] {
  const found: { specifier: string; offset: number }[] = [];
  const add = (node: { readonly start: number } | null | undefined) => {
    if (node && 'value' in node && typeof node.value === 'string') {
      found.push({ specifier: node.value, offset: node.start });
    }
  };
  new Visitor({
    ImportDeclaration: (node) => add(node.source),
    ExportNamedDeclaration: (node) => add(node.source),
    ExportAllDeclaration: (node) => add(node.source),
    ImportExpression: (node) => add(node.source),
    TSImportType: (node) => add(node.source),
    CallExpression({ callee, arguments: [first] }) {
      if (callee.type === 'Identifier' && callee.name === 'require') add(first);
    },
  }).visit(parseSync(file, source).program);
  return found;
}

const rules = parseImportRules(readFileSync(TABLE, 'utf8'));
const problems = globSync('**/*.{ts,tsx}', { cwd: 'src' }).flatMap((file) =>
  checkImports(rules, file, readFileSync(join('src', file), 'utf8')),
);
for (const problem of problems) console.error(problem);
process.exitCode = problems.length === 0 ? 0 : 1;
