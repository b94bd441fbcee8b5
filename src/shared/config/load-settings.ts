import type { Environment, ReadFile } from '../base/user-text.ts';
import { readConfiguredFiles } from './files.ts';
import { type ConfigProblem, type Flaw, inFileOrder, MISSING } from './problem.ts';
import { contradictions, TOKEN_SOURCE_KEYS } from './rules.ts';
import { checkValues } from './schema/check-values.ts';
import { CONFIGURATION } from './schema/configuration.ts';
import { type ControllerSettings, toSettings } from './settings.ts';
import { type ConfigWarning, ignoredVariables, settingsWarnings } from './warnings.ts';
import { expandTree } from './yaml/expand.ts';
import { isEmpty, isSet, parseTree, type YamlTree } from './yaml/tree.ts';

export type LoadedSettings =
  | {
      readonly ok: true;
      readonly settings: ControllerSettings;
      readonly warnings: readonly ConfigWarning[];
    }
  | { readonly ok: false; readonly problems: readonly ConfigProblem[] };

/**
 * Reads a configuration: parses the YAML, expands environment variables, and checks all rules.
 * Reports all problems at once, in the order of the file. Never throws, whatever the text is.
 */
export function loadSettings(
  text: string,
  environment: Environment,
  readFile: ReadFile,
): LoadedSettings {
  const unread: ConfigProblem[] = [];
  const written = parseTree(text, unread);
  if (written === undefined) return { ok: false, problems: unread };
  const flaw = noConfiguration(written);
  if (flaw !== undefined) return { ok: false, problems: [{ at: written.at, key: '', ...flaw }] };
  const tree = expandTree(written, environment, unread);
  const invalid: ConfigProblem[] = [];
  const config = checkValues(CONFIGURATION, tree, invalid);
  invalid.push(...contradictions(tree));
  const files = readConfiguredFiles(tree, readFile, invalid);
  // If a value could not be read, further problems with the same key do not help.
  const keys = new Set(unread.map(({ key }) => key));
  const problems = [...unread, ...withoutConsequences(invalid).filter(({ key }) => !keys.has(key))];
  if (problems.length > 0 || config === undefined) {
    return { ok: false, problems: inFileOrder(problems) };
  }
  const settings = toSettings(config, files);
  const warnings = [...settingsWarnings(settings, tree), ...ignoredVariables(written, environment)];
  return { ok: true, settings, warnings };
}

function noConfiguration(tree: YamlTree): Flaw | undefined {
  if (isSet(tree, 'apiVersion') && isSet(tree, 'kind')) {
    const message = 'this is a Kubernetes manifest, not the configuration inside it';
    return { message, remedy: 'write only the settings, which begin with `vault:`' };
  }
  if (tree.kind === 'mapping') return undefined;
  const nothing: YamlTree = { kind: 'mapping', at: tree.at, children: new Map() };
  const missing: ConfigProblem[] = [];
  checkValues(CONFIGURATION, nothing, missing);
  missing.push(...contradictions(nothing));
  return {
    message: isEmpty(tree) ? 'there are no settings' : 'the settings are not `key: value` lines',
    remedy: `write at least ${missing.map(({ key }) => key).join(', ')}`,
  };
}

/** A key that is misspelt, misplaced or in a section that cannot be read is not missing as well. */
export function withoutConsequences(problems: readonly ConfigProblem[]): ConfigProblem[] {
  const explained = problems.flatMap(({ key, message, meant = [key] }) =>
    message === MISSING ? [] : meant,
  );
  const isExplained = (key: string) =>
    explained.some((one) => key === one || key.startsWith(`${one}.`));
  return problems.filter(({ key, message }) => {
    if (message !== MISSING) return true;
    return !(key === 'vault.token' ? TOKEN_SOURCE_KEYS : [key]).some(isExplained);
  });
}
