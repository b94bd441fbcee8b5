import { type Command, Option } from 'commander';
import type { CheckCommand } from '../../cli/check/run-check.ts';
import { CONTROLLER_NAMESPACE } from '../../cli/common/model/target.ts';
import { collect, outputOption, parseNamespace, withKubeconfigFlags } from './common-flags.ts';
import { addInput } from './input-flags.ts';

const KUBECONFIG_FLAGS = {
  kubeconfig: 'kubeconfig',
  context: 'context',
  'kube-context': 'context',
};

export function addCheck(program: Command, choose: (options: CheckCommand) => void): void {
  const check = program
    .command('check')
    .description('find errors in how manifests and charts request secrets')
    .argument(
      '[input...]',
      'files, directories, kustomizations, - for standard input, or a release and its chart',
    );
  const inputOf = addInput(check);
  // The program doesn't parse its own flags after `check`, so these are passed up to it.
  for (const [flag, key] of Object.entries(KUBECONFIG_FLAGS))
    check.on(`option:${flag}`, (value: string) => program.setOptionValue(key, value));
  withKubeconfigFlags(check)
    .addOption(new Option('--kube-context <name>', "Helm's name for --context").hideHelp())
    // Helm has further formats, which must not be rejected.
    .addOption(outputOption().argParser((format) => format.replace(/^=/, '')))
    .option(
      '--exclude <pattern>',
      'skip this path or glob pattern when searching directories; can be repeated',
      collect,
    )
    .option('--strict', 'also fail on warnings')
    .option(
      '--require-rendered',
      'also fail if something that requests secrets was checked only for syntax, such as values without their chart',
    )
    .option(
      '--accept <name>',
      'accept this finding or Secret as a false positive; can be repeated',
      collect,
    )
    .option(
      '--controller-namespace <name>',
      `the controllers' namespace (default: ${CONTROLLER_NAMESPACE})`,
      parseNamespace,
    )
    .option('--vault', 'also read the KV secrets, with VAULT_ADDR and your own token')
    .addOption(
      new Option(
        '--show <name>',
        'print this file or environment variable, including secret values; implies --vault; can be repeated',
      )
        .argParser(collect)
        .implies({ vault: true }),
    )
    .addHelpText('after', NOTES)
    .action((operands: string[], options: CheckCommand) => {
      const { strict, requireRendered, accept, controllerNamespace, vault, show, output } = options;
      choose({
        ...inputOf(operands),
        exclude: options.exclude,
        strict,
        requireRendered,
        accept,
        controllerNamespace,
        vault,
        show,
        output,
      });
    });
}

const NOTES = `
No cluster is required. Charts require Helm 3.13 or later, and kustomizations require kustomize or kubectl.
Other flags of helm install, such as --wait and --username, are also accepted.

Examples:
  kubernetes-vault check web.yaml
  kubernetes-vault check -R . -n shop --strict --access-file access.yaml
  kubernetes-vault check overlays/prod -n shop --strict --vault
  kubernetes-vault check db ./chart -n shop -f db-values.yaml
  kubernetes-vault check db example/db --version 2.1.0 -n shop --set auth.existingSecret=from-vault.db

Exit codes: 0 the check passed; 1 an error or an alarm was reported, or a warning with --strict, or an input that requests secrets was not checked; 2 the command line is invalid, or the input or Vault cannot be read`;
