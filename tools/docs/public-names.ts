import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { parseAllDocuments } from 'yaml';
import { addScripts } from '../../src/bin/command-line/setup-flags.ts';
import { ACCESS_FILE } from '../../src/cli/common/access/options/access-file.ts';
import { SCRIPT_COMMANDS } from '../../src/cli/setup/script.ts';
import { USAGE } from '../../src/pod/settings/usage.ts';
import { fields } from '../../src/shared/base/json.ts';
import { keyPath } from '../../src/shared/config/problem.ts';
import { knownKeys } from '../../src/shared/config/schema/configuration.ts';
import { EVENT_REASONS } from '../../src/shared/kube/events/reasons.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { describedValues } from '../chart/values-file.ts';
import { allCommands, wordsOf } from './commands.ts';
import { listedMetrics } from './metrics.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const found = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(([, one = '']) => one);

/**
 * The names that users write into configurations, manifests, queries and scripts, each as `KIND NAME`. The last kind,
 * `word`, has every string of the source, and the annotations, which the source puts together from parts.
 */
export function publicNames(): Set<string> {
  const source = globSync('src/**/*.ts', { cwd: ROOT }).map(read).join('\n');
  const kinds: Readonly<Record<string, readonly string[]>> = {
    key: knownKeys().map(keyPath),
    'access-key': ACCESS_FILE.knownKeys().map(keyPath),
    schema: globSync('docs/*.schema.json', { cwd: ROOT }),
    flag: allCommands().flatMap(flagsOf),
    'script-flag': scriptFlags(),
    annotation: Object.values(ANNOTATION),
    variable: found(USAGE, /^ {2}([A-Z][A-Z_]+) {2,}/gm),
    metric: listedMetrics().map(({ name, type, labels }) => [name, type, ...labels].join(' ')),
    event: Object.entries(EVENT_REASONS).map(([reason, { type }]) => `${reason} ${type}`),
    alert: found(read('deploy/monitoring/alerts.yaml'), /- alert: (\w+)/g),
    'log-field': logFields(source),
    'chart-value': describedValues(read('deploy/helm/kubernetes-vault/values.yaml')).map(
      ({ path }) => path.join('.'),
    ),
    'vault-secrets-value': schemaKeys(
      JSON.parse(read('deploy/helm/vault-secrets/values.schema.json')),
    ),
    folder: globSync('deploy/**/kustomization.yaml', {
      cwd: ROOT,
      exclude: ['deploy/examples'],
    }).map((file) => file.replace('/kustomization.yaml', '')),
    object: globSync(
      'deploy/{base,components,monitoring,quick-start,secured-external-ca}/**/*.yaml',
      // Its objects only serve kustomize, and never reach a cluster.
      { cwd: ROOT, exclude: ['deploy/monitoring/alerts-patch'] },
    )
      .flatMap((file) => parseAllDocuments(read(file), { merge: true }))
      .flatMap((document) => namesIn(document.toJS())),
    word: [...found(source, /'([^'\s]+)'/g), ...Object.values(ANNOTATION)],
  };
  return new Set(
    Object.entries(kinds).flatMap(([kind, names]) => names.map((name) => `${kind} ${name}`)),
  );
}

function flagsOf(command: Command): string[] {
  return command
    .createHelp()
    .visibleOptions(command)
    .flatMap(({ short, long }) => [short, long])
    .filter((flag) => flag !== undefined)
    .map((flag) => [...wordsOf(command), flag].join(' '));
}

/** The flags of the scripts that `setup` prints. */
function scriptFlags(): string[] {
  const program = new Command();
  addScripts(program, () => {});
  return Object.entries(SCRIPT_COMMANDS).flatMap(([script, name]) =>
    (program.commands.find((one) => one.name() === name)?.options ?? [])
      .filter(({ hidden }) => !hidden)
      .map(({ long }) => `${script} ${long}`),
  );
}

/** The fields in calls such as `logger.info({ field: value }, 'message')`. */
function logFields(source: string): string[] {
  return found(source, /\b(?:\w+\.(?:debug|info|warn|error)\(|warn\(\s*logger,)\s*\{([^}]*)\}/g)
    .flatMap((fields) => fields.split(','))
    .flatMap((field) => /^\s*(\w+)/.exec(field)?.[1] ?? []);
}

interface Manifest {
  readonly kind?: string;
  readonly metadata?: { readonly name: string; readonly namespace?: string };
  readonly spec?: { readonly template?: { readonly spec?: PodSpec } };
}

type PodSpec = Readonly<
  Partial<Record<'initContainers' | 'containers' | 'volumes', readonly { readonly name: string }[]>>
>;

/** An object, and the parts of its pods that patches name. */
function namesIn({ kind, metadata, spec }: Manifest): string[] {
  if (kind === undefined || metadata === undefined) return [];
  const object = `${kind} ${metadata.namespace ?? ''}/${metadata.name}`;
  const { initContainers = [], containers = [], volumes = [] } = spec?.template?.spec ?? {};
  const parts = [...initContainers, ...containers, ...volumes].map(({ name }) => name);
  return [object, ...parts.map((name) => `${object} ${name}`)];
}

/** The list of the names that a version has offered, and that must stay. */
export const PROMISED_NAMES = 'test/unit/docs/promised-names.txt';

export function promisedNames(): string[] {
  return read(PROMISED_NAMES).trim().split('\n');
}

/**
 * The list with today's names added, except for the words, of which people use few. No name is ever taken off:
 * one that was never released is deleted by hand.
 */
export function withNewNames(list: string): string {
  const today = [...publicNames()].filter((name) => !name.startsWith('word '));
  const all = new Set([...list.trim().split('\n'), ...today]);
  return `${[...all].sort().join('\n')}\n`;
}

/** The keys that a JSON schema names, at any depth. `*` stands for a name that the user chooses. */
function schemaKeys(schema: unknown): string[] {
  const { properties, additionalProperties: others } = fields(schema);
  const children = {
    ...fields(properties),
    ...('properties' in fields(others) && { '*': others }),
  };
  return Object.entries(children).flatMap(([key, child]) => [
    key,
    ...schemaKeys(child).map((inner) => `${key}.${inner}`),
  ]);
}
