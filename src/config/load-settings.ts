import type { Environment, ReadFile } from '../base/user-text.ts';
import { endsInApiPath } from '../wire/vault-address.ts';
import { readConfiguredFiles } from './files.ts';
import { ignoredVariables } from './ignored-variables.ts';
import { inFileOrder, MISSING, type Problem } from './problem.ts';
import { contradictions, equalPorts, idleRaftKeys, TOKENS } from './rules.ts';
import { checkValues } from './schema/check-values.ts';
import { type Settings, toSettings } from './settings.ts';
import { expandTree } from './yaml/expand.ts';
import { parseTree } from './yaml/parse-tree.ts';
import { foreignComment } from './yaml/syntax-problem.ts';
import { isEmpty, isSet, type Mapping, type Tree } from './yaml/tree.ts';

export type Loaded =
  | {
      readonly ok: true;
      readonly settings: Settings;
      readonly warnings: readonly { readonly key: string; readonly text: string }[];
    }
  | { readonly ok: false; readonly problems: readonly Problem[] };

/**
 * Reads a configuration: parses the YAML, expands environment variables, and checks all rules.
 * Reports all problems at once, in the order of the file. Never throws, whatever the text is.
 */
export function loadSettings(text: string, environment: Environment, readFile: ReadFile): Loaded {
  const loaded = load(text, environment, readFile);
  const comment = loaded.ok ? undefined : foreignComment(text);
  return comment === undefined ? loaded : { ok: false, problems: [comment] };
}

function load(text: string, environment: Environment, readFile: ReadFile): Loaded {
  const parsed = parseTree(text);
  const { tree } = parsed;
  if (tree === undefined) return { ok: false, problems: parsed.problems };
  if (tree.kind !== 'mapping') return { ok: false, problems: [noMapping(tree)] };
  if (['apiVersion', 'kind'].every((key) => isSet(tree, [key]))) {
    return { ok: false, problems: [{ ...MANIFEST, at: tree.at }] };
  }
  const expanded = expandTree(tree, environment);
  const { config, problems: ofValues } = checkValues(expanded.tree);
  const { files, problems: ofFiles } = readConfiguredFiles(expanded.tree, readFile);
  const ofRules = [...contradictions(expanded.tree), ...equalPorts(expanded.tree)];
  const problems = withoutConsequences([...ofValues, ...ofRules, ...ofFiles]);
  const unread = [...parsed.problems, ...expanded.problems];
  if (unread.length > 0 || problems.length > 0 || config === undefined) {
    return { ok: false, problems: inFileOrder([...unread, ...withoutKeysOf(unread, problems)]) };
  }
  const settings = toSettings(config, files);
  const warnings = settingsWarnings(settings, expanded.tree);
  return { ok: true, settings, warnings: [...warnings, ...ignoredVariables(tree, environment)] };
}

/** A key that is misspelt, misplaced or in a section that cannot be read is not missing as well. */
function withoutConsequences(problems: readonly Problem[]): Problem[] {
  const explained = problems.flatMap(({ key, wrong, meant = [key] }) =>
    wrong === MISSING ? [] : meant,
  );
  const isExplained = (key: string) =>
    explained.some((one) => key === one || key.startsWith(`${one}.`));
  return problems.filter(({ key, wrong }) => {
    if (wrong !== MISSING) return true;
    return !(key === 'vault.token' ? TOKENS : [key]).some(isExplained);
  });
}

const MANIFEST = {
  key: '',
  wrong: 'this is a Kubernetes manifest, not the configuration inside it',
  write: 'write only the settings, which begin with `vault:`',
};

function noMapping(tree: Exclude<Tree, Mapping>): Problem {
  const nothing: Tree = { kind: 'mapping', at: tree.at, entries: new Map() };
  const missing = [...checkValues(nothing).problems, ...contradictions(nothing)];
  return {
    at: tree.at,
    key: '',
    wrong: isEmpty(tree) ? 'there are no settings' : 'the settings are not `key: value` lines',
    write: `write at least ${missing.map(({ key }) => key).join(', ')}`,
  };
}

/** If a value could not be read, further problems with the same key do not help. */
function withoutKeysOf(unread: readonly Problem[], problems: readonly Problem[]): Problem[] {
  const keys = new Set(unread.map(({ key }) => key));
  return problems.filter(({ key }) => !keys.has(key));
}

type Warning = readonly [applies: boolean, key: string, text: string];

/** Valid settings, written in `tree`, that are risky or have no effect. */
function settingsWarnings(settings: Settings, tree: Tree) {
  const { vault, kubernetes, authorization, election } = settings;
  const { watch } = kubernetes;
  const warnings: readonly Warning[] = [
    [
      watch.kind === 'one' && watch.name === 'all',
      'kubernetes.watchNamespace',
      'means the namespace called "all"; for all namespaces, write "*"',
    ],
    ...vaultWarnings(vault),
    [
      authorization === undefined,
      'authorization',
      'is not set: anyone who may create pods in a watched namespace can get the credential of any AppRole; restrict this with authorization.rules',
    ],
    [authorization?.length === 0, 'authorization.rules', 'is empty: every pod is refused'],
    [
      election.kind === 'raft' && election.keyFile === undefined,
      'cluster.insecure',
      'lets anyone who can reach the cluster ports join and influence the election; set cluster.keyFile outside of tests',
    ],
  ];
  const idle = 'has no effect: only `election: raft` uses it';
  return [
    ...warnings.flatMap(([applies, key, text]) => (applies ? [{ key, text }] : [])),
    ...idleRaftKeys(tree).map((key) => ({ key, text: idle })),
  ];
}

function vaultWarnings(vault: Settings['vault']): readonly Warning[] {
  const isHttp = vault.url.protocol === 'http:';
  const logsIn = vault.ownToken.kind === 'kubernetes' || vault.ownToken.kind === 'approle';
  return [
    [
      isHttp,
      'vault.addr',
      "is an http:// address: anyone on the network path can read the controller's token and every credential; use https:// outside of tests",
    ],
    [
      endsInApiPath(vault.url),
      'vault.addr',
      'ends in /v1, which is added to every request anyway: remove it, unless a proxy expects it',
    ],
    [
      isHttp && vault.ca.kind === 'mounts',
      'vault.tls.vaultCABackends',
      'has no effect with an http:// address: there is no certificate to verify',
    ],
    [
      isHttp && vault.clientCertificate !== undefined,
      'vault.tls.clientCert',
      'has no effect with an http:// address: Vault asks for no certificate',
    ],
    [
      logsIn && vault.skipTokenRoleNameValidation,
      'vault.skipTokenRoleNameValidation',
      'has no effect with vault.auth: tokens from a login need no token role',
    ],
  ];
}
