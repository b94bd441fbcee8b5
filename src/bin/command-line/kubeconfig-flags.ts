import type { Command } from 'commander';

/** The program takes these flags wherever they stand. A subcommand repeats them for its help and its completion. */
export function withKubeconfigFlags(command: Command): Command {
  return command
    .option('--context <name>', "the kubeconfig's context (default: the current one)")
    .option('--kubeconfig <file>', 'the kubeconfig (default: KUBECONFIG, or ~/.kube/config)');
}
