/** Combines the flags of `setup` with its access file. A flag replaces the key of the same name. */
import { dirname } from 'node:path';
import { sanitize } from '../../../../shared/base/sanitize.ts';
import type { ReadFile } from '../../../../shared/base/user-text.ts';
import { withoutConsequences } from '../../../../shared/config/load-settings.ts';
import { type ConfigProblem, formatProblems, keyPath } from '../../../../shared/config/problem.ts';
import { checkValues } from '../../../../shared/config/schema/check-values.ts';
import { whyUnreadable } from '../../../../shared/config/unreadable.ts';
import {
  isEmpty,
  parseTree,
  positionOf,
  type YamlTree,
} from '../../../../shared/config/yaml/tree.ts';
import { ACCESS_FILE } from './access-file.ts';
import {
  ALL_OPTIONS,
  DEFAULT_OPTIONS,
  type SetupCommand,
  SetupError,
  type SetupOptions,
} from './options.ts';
import { contradictions, withShortPaths } from './rules.ts';

/** The mistakes in an access file, one per line. Each line begins with the file's name and a position. */
export class AccessFileError extends SetupError {
  constructor(filename: string, problems: readonly ConfigProblem[]) {
    super(formatProblems(sanitize(filename), problems, 'nothing was done').trimEnd());
  }
}

/** @throws SetupError */
export function loadOptions(
  { filename, ...flags }: SetupCommand,
  readFile: ReadFile,
): SetupOptions {
  const file = filename === undefined ? undefined : readAccessFile(filename, readFile);
  const options: SetupOptions = Object.assign({}, DEFAULT_OPTIONS, file?.options, flags);
  const problems = contradictions(options).map(({ path, message, remedy }): ConfigProblem => {
    const [key = ''] = path;
    if (file === undefined || key in flags) throw new SetupError(`--${key} ${message}; ${remedy}`);
    return { at: positionOf(file.tree, path), key: keyPath(path), message, remedy };
  });
  if (filename !== undefined && problems.length > 0) throw new AccessFileError(filename, problems);
  if (options.import && options.output !== 'terraform') {
    throw new SetupError('--import needs --output terraform');
  }
  if (options.remove && options.output === 'terraform') {
    throw new SetupError(
      '--remove prints a script, and the output is terraform. Let Terraform remove what it has created, as in docs/how-to/terraform.md#remove-everything',
    );
  }
  return withShortPaths(options);
}

function readAccessFile(
  filename: string,
  readFile: ReadFile,
): { tree: YamlTree; options: SetupCommand } {
  const text = textOf(filename, readFile);
  const problems: ConfigProblem[] = [];
  const tree = parseTree(text, problems);
  // An empty file is more likely a failed copy than the wish to take all grants away.
  if (tree !== undefined && isEmpty(tree)) {
    const flaw = {
      message: 'the file is empty',
      remedy: 'write at least one key, such as `grants: []`',
    };
    problems.push({ at: tree.at, key: '', ...flaw });
  }
  const values = tree && !isEmpty(tree) ? checkValues(ACCESS_FILE, tree, problems) : undefined;
  if (tree === undefined || values === undefined || problems.length > 0) {
    const cause = unquotedPlaceholder(text);
    throw new AccessFileError(filename, cause ? [cause] : withoutConsequences(problems));
  }
  const given = ALL_OPTIONS.flatMap(({ name, field, type }) => {
    const value = values[name];
    // A key without a value must not hide its default.
    return value === undefined ? [] : [[field, type.locate?.(value, dirname(filename)) ?? value]];
  });
  return { tree, options: Object.fromEntries(given) };
}

function textOf(filename: string, readFile: ReadFile): string {
  try {
    return readFile(filename);
  } catch (error) {
    const why = error instanceof RangeError ? error.message : whyUnreadable(error);
    throw new SetupError(`the access file ${sanitize(filename)} ${why}`);
  }
}

/** YAML takes `folder: {namespace}` for a mapping, and its own complaint would mislead. */
function unquotedPlaceholder(text: string): ConfigProblem | undefined {
  for (const [index, line] of text.split('\n').entries()) {
    const [, before, folder] = /^( *folder: +)(\{namespace\}[\w./-]*)/.exec(line) ?? [];
    if (before === undefined) continue;
    return {
      at: { line: index + 1, column: before.length + 1 },
      key: 'folder',
      message: 'a value that starts with `{` needs quotes',
      remedy: `write \`folder: '${folder}'\``,
    };
  }
  return undefined;
}
