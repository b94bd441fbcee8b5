import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseLayout } from '../../shared/wire/namespace-folder.ts';

/** The program takes these flags wherever they stand. A subcommand repeats them for its help and its completion. */
export function withKubeconfigFlags(command: Command): Command {
  return command
    .option('--context <name>', 'the kubeconfig context to use (default: the current context)')
    .option('--kubeconfig <file>', 'the kubeconfig file (default: KUBECONFIG, or ~/.kube/config)');
}

/** Reads a flag that can be repeated. */
export function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

export const KUBERNETES_NAME = /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/;

export function parseNamespace(text: string): string {
  if (KUBERNETES_NAME.test(text)) return text;
  throw new InvalidArgumentError('Not a valid namespace name.');
}

export function parseFolder(text: string): string {
  const layout = parseLayout(text);
  if (layout !== undefined) return layout;
  throw new InvalidArgumentError('Write a path such as secret/apps or secret/teams/{namespace}.');
}

export function outputOption(): Option {
  return new Option('-o, --output <format>', 'the output format (default: table)').choices([
    'table',
    'json',
  ]);
}
