import { type Command, InvalidArgumentError, Option } from 'commander';
import type { CheckCommand } from '../../cli/check/run-check.ts';

/** Only these flags reach Helm. Others, such as --no-hooks or --kube-apiserver, could hide a use of a Secret. */
const VALUE_FLAGS = {
  '-f, --values <file>': "the chart's values; can be repeated",
  '--set <key=value>': 'a value, as for Helm; can be repeated',
  '--set-string <key=value>': 'the same, for a string',
  '--set-json <key=json>': 'the same, for JSON',
  '--set-file <key=path>': "the same, for a file's content",
  '--kube-version <version>': "the cluster's version (default: Helm's)",
  '--api-versions <apis>': 'further APIs that the cluster has, such as keda.sh/v1alpha1',
};
const CHART_FLAGS = {
  '--version <version>': "the chart's version (default: the latest)",
  '--repo <url>': "the chart's repository",
};

export function addCheck(
  program: Command,
  parseNamespace: (text: string) => string,
  choose: (options: CheckCommand) => void,
): void {
  const check = program
    .command('check')
    .description('say whether Secrets from Vault serve a Helm chart, or it needs real ones')
    .argument('<release>', "the release's name")
    .argument('<chart>', 'the chart, as for helm install')
    .requiredOption('-n, --namespace <name>', "the release's namespace (required)", parseNamespace);
  const valueFlags = addHelmFlags(check, VALUE_FLAGS);
  const chartFlags = addHelmFlags(check, CHART_FLAGS);
  check
    .addHelpText('after', NOTES)
    .action((name: string, chart: string, { namespace, kubeVersion }: CheckCommand) =>
      choose({ name, chart, namespace, kubeVersion, valueFlags, chartFlags }),
    );
}

/** Returns the arguments for Helm. The list is filled while the command line is parsed. */
function addHelmFlags(command: Command, descriptions: Record<string, string>): string[] {
  const given: string[] = [];
  for (const [flags, description] of Object.entries(descriptions)) {
    const option = new Option(flags, description);
    const collect = (value: string) => {
      if (/(^|,)(-|\/dev\/stdin)(,|$)/.test(value)) {
        throw new InvalidArgumentError('Name a file, because Helm reads it several times.');
      }
      given.push(`${option.long}=${value}`);
      return value;
    };
    command.addOption(option.argParser(collect));
  }
  return given;
}

const NOTES = `
It needs Helm 3.13 or later, and no cluster. Put from-vault.NAME into the values first.

Examples:
  kubernetes-vault check db ./chart -n shop -f db-values.yaml
  kubernetes-vault check db example/db --version 2.1.0 -n shop --set auth.existingSecret=from-vault.db

Exit codes: 0 every Secret from Vault is served; 1 one is not, or may not be; 2 the command line is wrong, or Helm cannot render the chart`;
