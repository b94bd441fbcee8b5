/** The data of the script that `setup` prints, for a Vault administrator to read. Its code begins in script/setup.sh. */
import { stringify } from 'yaml';
import { quoted } from '../../../shared/base/shell-quote.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { ALGORITHMS, IN_CLUSTER } from '../../common/access/issuer.ts';
import {
  COMMAND_MARK,
  connectionVariables,
  EARLIER_MARK,
  EARLIER_RULES,
  mountMark,
  VARIABLES_MARK,
} from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { setupPolicies, splitKvPath } from '../../common/access/policies.ts';
import { type SetupRole, setupRoles } from '../../common/access/roles.ts';
import { overridingValues } from '../../common/access/values.ts';
import { deployAdvice } from '../../common/configure/next-steps.ts';
import { assemble, variables } from './assemble.ts';

export function setupScript(plan: SetupPlan): string {
  return assemble(plan, {
    about: introduction(plan),
    data: [wantedInVault, wantedKeys, wantedValues, expectedEngines, input, nextSteps].map((part) =>
      part(plan),
    ),
    code: [
      'setup',
      'changes',
      'apply',
      'mounts',
      'roles',
      'policies',
      'rules',
      'folders',
      'keys',
      'values',
      'engines',
    ],
  });
}

function introduction({ cluster, kv, folder, namespaces }: SetupPlan): string {
  const who = namespaces ? `these namespaces: ${namespaces.join(', ')}` : 'every namespace';
  return `# Prepares Vault for kubernetes-vault in the cluster ${cluster.name}, and writes values.setup.yaml for the chart.
# Afterwards, pods can read ${kv}/${namespaceFolder(folder, 'NAMESPACE')}/, including what is there already, in ${who}.
# Run it as an administrator of Vault. It is safe to run again.
#   --dry-run          only print what would change
#   --as-given         go on even if setup was given fewer flags or variables than last time
#   --rules-checked    go on even if your own rules are for paths that the script replaces
#   --add-policy NAME  give the controllers this policy too`;
}

function wantedInVault(plan: SetupPlan): string {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const policies = setupPolicies(plan, {
    accountsAccessor: '<accounts-accessor>',
    podsAccessor: '<pods-accessor>',
    dataPrefix: '<kv-data>',
    onMetadata: '<on-metadata>',
  });
  const entries = [
    `want_mount ${accounts} jwt\nwant_mount ${pods} approle`,
    ...setupRoles(plan).map(({ path, settings }) =>
      withText(`want_role ${path}`, settingLines(settings)),
    ),
    ...Object.entries(policies).map(([name, text]) => withText(`want_policy ${name}`, text)),
  ];
  return `# The auth mounts, roles and policies. The script fills in the mounts' accessors, and what depends on the KV engine:
# in version 2, <kv-data> is ${plan.kv}/data and <on-metadata> is read. In version 1, they are ${plan.kv} and deny.
wanted_in_vault() {\n\n${entries.join('\n\n')}\n\n}`;
}

function wantedKeys({ cluster, copyKeys = false }: SetupPlan): string {
  return `# The issuer of the cluster's tokens, and its public keys.\n${variables({
    ISSUER: cluster.issuer,
    IS_LOCAL_ISSUER: IN_CLUSTER.test(cluster.issuer),
    COPY_KEYS: copyKeys,
    ALGORITHMS: settingLines({ jwt_supported_algs: ALGORITHMS }),
    KEYS: settingLines({ jwt_validation_pubkeys: cluster.keys.map((key) => key.trim()) }),
  })}`;
}

/** Helm reads YAML 1.1, in which a name such as `no` needs quotes. */
function wantedValues(plan: SetupPlan): string {
  const options = { lineWidth: 0, singleQuote: true, aliasDuplicateObjects: false };
  const yaml = stringify(
    { ...overridingValues(plan, true), rollouts: undefined },
    { version: '1.1', ...options },
  );
  return `# The chart's values.\nwanted_values() {\n${withText('cat', yaml.trimEnd())}\n}`;
}

/** `setup` has no token, so it takes every path outside of the KV engines that it knows for one of another kind of engine. */
function expectedEngines(plan: SetupPlan): string {
  const { engines = {}, grants = [] } = plan;
  const expectations = new Set([
    ...Object.entries(engines).map(([mount, version]) => `expect_kv ${mount} ${version}`),
    ...grants.flatMap(({ read, write }) => [
      ...write.map((path) => `expect_other_engine write ${quoted(path)}`),
      ...read
        .filter((path) => splitKvPath(plan, path) === undefined)
        .map((path) => `expect_other_engine read ${quoted(path)}`),
    ]),
  ]);
  return `# What the grants assume about Vault's other secrets engines.
expected_engines() {\n  ${[...expectations].join('\n  ') || ': nothing'}\n}`;
}

function input(plan: SetupPlan): string {
  return `# What setup was given, and how Vault remembers that.\n${variables({
    KV: plan.kv,
    FOLDER: plan.folder,
    NAMESPACES: plan.namespaces?.join(' ') ?? '',
    SHARE_FOLDERS_WITH: plan.shareFoldersWith?.join(' ') ?? '',
    OMITTED: [...(plan.invocation?.omitted ?? []), ...connectionVariables(plan).omitted].join(' '),
    MARK: mountMark(plan),
    COMMAND_MARK,
    VARIABLES_MARK,
    EARLIER_MARK,
    EARLIER_RULES,
  })}`;
}

function nextSteps({ cluster, namespace, invocation }: SetupPlan): string {
  const { choice = {} } = cluster;
  return `# The commands that the script prints. It runs none of them.\n${variables({
    COMMAND: (invocation?.command ?? 'kubernetes-vault setup') + choiceFlags(choice, '--context'),
    HELM: `helm upgrade --install kubernetes-vault deploy/helm/kubernetes-vault -n ${namespace} --create-namespace --wait`,
    HELM_CONTEXT: choiceFlags(choice, '--kube-context'),
    DEPLOY_ADVICE: deployAdvice(cluster, choice).join('\n'),
  })}`;
}

/** No text has a line `END`: YAML indents the lines of a value, and the other texts hold only checked names. */
function withText(command: string, text: string): string {
  return `${command} <<'END'\n${text}\nEND`;
}

/** The script compares settings as lines of JSON, spaced as Vault prints them. */
function settingLines(settings: SetupRole['settings']): string {
  return Object.entries(settings)
    .map(([name, value]) => `"${name}": ${JSON.stringify(value).replaceAll('":[', '": [')}`)
    .join('\n');
}
