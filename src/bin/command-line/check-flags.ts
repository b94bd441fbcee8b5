import { type Command, InvalidArgumentError, Option } from 'commander';
import type { CheckCommand } from '../../cli/check/run-check.ts';
import { CONTROLLER_NAMESPACE, DEFAULT_LAYOUT } from '../../cli/check/uses.ts';
import { collect, parseFolder, parseNamespace } from './common-flags.ts';

const VALUE_FLAGS = {
  '-f, --values <file>': "the chart's values, or - for standard input; can be repeated",
  '--set <key=value>': 'a value, as for Helm; can be repeated',
  '--set-string <key=value>': 'the same, for a string',
  '--set-json <key=json>': 'the same, for JSON',
  '--set-file <key=path>': "the same, for a file's content",
  '--set-literal <key=value>': 'the same, for a string with commas',
  '--kube-version <version>': "the cluster's version (default: Helm's)",
  '--api-versions <apis>': 'further APIs that the cluster has, such as keda.sh/v1alpha1',
};
const CHART_FLAGS = {
  '--version <version>': "the chart's version (default: the latest)",
  '--repo <url>': "the chart's repository",
};

const flagsIn = (names: string) => names.split(/\s+/).map((name) => `--${name}`);

/** Further flags of Helm that decide which chart is rendered, or how. The help leaves them to Helm's own. */
const PASSED = {
  withValue: flagsIn(`username password ca-file cert-file key-file keyring registry-config
    repository-cache repository-config content-cache post-renderer post-renderer-args`),
  switches: flagsIn(`devel verify insecure-skip-tls-verify pass-credentials plain-http
    dependency-update skip-schema-validation enable-dns`),
};
/** These concern the cluster or Helm's output. They must not reach Helm, because some could hide a use of a Secret. */
const IGNORED = {
  withValue: [
    '-l',
    '-o',
    ...flagsIn(`timeout description labels output history-max burst-limit qps color colour
      kubeconfig kube-context kube-apiserver kube-token kube-ca-file kube-as-user kube-as-group
      kube-tls-server-name`),
  ],
  switches: [
    '-i',
    ...flagsIn(`wait wait-for-jobs create-namespace atomic rollback-on-failure cleanup-on-fail
      install replace force force-replace force-conflicts server-side take-ownership no-hooks
      skip-crds dry-run debug hide-notes hide-secret render-subchart-notes reset-values
      disable-openapi-validation kube-insecure-skip-tls-verify`),
  ],
};

export function addCheck(program: Command, choose: (options: CheckCommand) => void): void {
  const check = program
    .command('check')
    .description('find what would keep the pods of a chart or of manifests from their secrets')
    .argument('<release>', "the release's name, or - for manifests on standard input")
    .argument('[chart]', 'the chart, as for helm install')
    .requiredOption('-n, --namespace <name>', "the release's namespace (required)", parseNamespace)
    .option(
      '--accept <name>',
      'let this Secret pass, because you know its alarm to be false; can be repeated',
      collect,
    )
    .option(
      '--controller-namespace <name>',
      `where kubernetes-vault runs (default: ${CONTROLLER_NAMESPACE})`,
      parseNamespace,
    )
    .option(
      '--folder <path>',
      `the namespaces' folders in Vault, such as secret/teams/{namespace} (default: ${DEFAULT_LAYOUT})`,
      parseFolder,
    )
    .option(
      '--env <name=value>',
      "a variable of the installation's injection.env; can be repeated",
      addVariable,
    )
    .option('--vault', 'also read the KV secrets, with VAULT_ADDR and your own token')
    .addOption(
      new Option(
        '--show <name>',
        'print this file or variable, with its secrets; implies --vault',
      ).implies({ vault: true }),
    );
  const valueFlags = addHelmFlags(check, VALUE_FLAGS);
  const chartFlags = addHelmFlags(check, CHART_FLAGS);
  // Commander can't parse Helm's switches, which take a value only after an equals sign, as in --wait=legacy.
  const parseOptions = check.parseOptions.bind(check);
  check.parseOptions = (words) => parseOptions(withoutFurtherFlags(words, chartFlags));
  check
    .addHelpText('after', NOTES)
    .action((name: string, given: string | undefined, options: CheckCommand) => {
      const chart =
        given ?? (name === '-' ? name : check.error("error: missing required argument 'chart'"));
      const { namespace, kubeVersion, accept, controllerNamespace, folder, env, vault, show } =
        options;
      const target = { namespace, kubeVersion, controllerNamespace, folder, env };
      choose({ name, chart, ...target, accept, vault, show, valueFlags, chartFlags });
    });
}

function addVariable(text: string, before: CheckCommand['env']): CheckCommand['env'] {
  const [name, value] = text.split(/=(.*)/s);
  if (!name || value === undefined) throw new InvalidArgumentError('Write NAME=VALUE.');
  return { ...before, [name]: value };
}

/** Returns the arguments for Helm. The list is filled while the command line is parsed. */
function addHelmFlags(command: Command, descriptions: Record<string, string>): string[] {
  const given: string[] = [];
  for (const [flags, description] of Object.entries(descriptions)) {
    const option = new Option(flags, description);
    const note = (value: string) => {
      given.push(`${option.long}=${value}`);
      return value;
    };
    command.addOption(option.argParser(note));
  }
  return given;
}

/** Takes Helm's further flags out of the words, and adds to `passed` those that Helm needs. */
function withoutFurtherFlags(words: readonly string[], passed: string[]): string[] {
  const rest: string[] = [];
  const queue = [...words];
  for (let word = queue.shift(); word !== undefined; word = queue.shift()) {
    const [flag = ''] = word.split('=', 1);
    const list = [PASSED, IGNORED].find((one) => Object.values(one).flat().includes(flag));
    const isSplit = list?.withValue.includes(word);
    const whole = isSplit ? `${word}=${queue.shift() ?? ''}` : word;
    if (list === PASSED) passed.push(whole);
    // Commander would quote a mistyped --pasword=VALUE, so each value becomes a word of its own.
    else if (list === undefined) rest.push(...(/^(--[^=]+)=(.*)/s.exec(word)?.slice(1) ?? [word]));
  }
  return rest;
}

const NOTES = `
It needs no cluster. For a chart, it needs Helm 3.13 or later.
It also takes the other flags of helm install, such as --wait and --username.

Examples:
  kubernetes-vault check db ./chart -n shop -f db-values.yaml
  kubernetes-vault check db example/db --version 2.1.0 -n shop --set auth.existingSecret=from-vault.db
  kustomize build . | kubernetes-vault check - -n shop --vault

Exit codes: 0 nothing is wrong; 1 there is a mistake or an alarm; 2 the command line is wrong, Helm cannot render the chart, or Vault cannot be read`;
