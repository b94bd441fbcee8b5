import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  type ReadName,
  readFolder,
  readLabel,
  readMount,
  readNamespacePattern,
} from '../../cli/setup/options/names.ts';
import {
  DEFAULT_OPTIONS,
  OUTPUTS,
  PUBLIC_CAS,
  type SetupCommand,
} from '../../cli/setup/options/options.ts';
import { InvalidValue, splitList } from '../../shared/config/schema/value-types.ts';
import { parseServerName } from '../../shared/wire/vault-address.ts';
import { withKubeconfigFlags } from './kubeconfig-flags.ts';

export function addSetup(program: Command, choose: (options: SetupCommand) => void): void {
  const { kv, folder, namespace, output } = DEFAULT_OPTIONS;
  const format = new Option('-o, --output <format>', `what to print (default: ${output})`);
  withKubeconfigFlags(program.command('setup'))
    .description(
      "print a script that prepares Vault for this cluster and writes the chart's values",
    )
    .option(
      '-f, --filename <file>',
      'an access file: these flags as YAML keys, and grants',
      parseOnlyFile,
    )
    .option('--registry <prefix>', 'where you have pushed the images')
    .option('--kv <mount>', `the KV engine (default: ${kv})`, parserOf(readMount))
    .option(
      '--folder <path>',
      `the parent of the namespaces' folders, or a path with {namespace} (default: ${folder})`,
      parserOf(readFolder),
    )
    .option(
      '--namespaces <names>',
      "the namespaces that get a role, such as 'shop,team-*'; required with {namespace} (default: all)",
      parseNamespaces,
    )
    .option(
      '--cluster <name>',
      "the prefix of the mounts' and policies' names (default: from the kubeconfig)",
      parserOf(readLabel),
    )
    .option('--pod-vault-addr <url>', 'the address at which pods reach Vault (default: VAULT_ADDR)')
    .option(
      '--pod-vault-cacert <file>',
      `the CA that pods trust, or "${PUBLIC_CAS}" for the public CAs (default: VAULT_CACERT)`,
    )
    .option(
      '--pod-vault-server-name <name>',
      "the name that pods expect in Vault's certificate (default: VAULT_TLS_SERVER_NAME)",
      parseHost,
    )
    .option(
      '-n, --namespace <name>',
      `the controllers' namespace (default: ${namespace})`,
      parserOf(readLabel),
    )
    .option('--copy-keys', "give Vault a copy of the cluster's keys, and don't try OIDC discovery")
    .addOption(format.choices(OUTPUTS))
    .option('--import', 'with --output terraform, take over what the script has created')
    .option('--remove', 'print a script that removes from Vault what setup has created')
    .addHelpText('after', NOTES)
    .action((options: SetupCommand) => choose(options));
}

const NOTES = `
It reads the kubeconfig's cluster, VAULT_ADDR, VAULT_CACERT, VAULT_TLS_SERVER_NAME and VAULT_NAMESPACE,
and changes nothing. A flag replaces the file's key of the same name.

Examples:
  kubernetes-vault setup > setup.sh && sh setup.sh
  kubernetes-vault setup --context prod --registry registry.example.com/platform > setup.sh
  kubernetes-vault setup --folder 'teams/{namespace}/prod' --namespaces shop,billing > setup.sh
  kubernetes-vault setup -f access.yaml > setup.sh && sh setup.sh --dry-run
  kubernetes-vault setup -f access.yaml --output terraform > printed && mv printed kubernetes-vault.tf
  kubernetes-vault setup -f access.yaml --remove > remove.sh

An access file (docs/reference/setup.md):
  folder: '{namespace}'
  namespaces: [shop, billing]
  grants:
    - { namespaces: [shop, billing], read: [secret/shared/mail] }

Exit codes: 0 printed; 1 the cluster cannot be read; 2 a flag, a variable or the file is wrong, or the cluster is too old`;

function parserOf(read: ReadName): (text: string) => string {
  return (text) => {
    const result = read(text);
    if (result instanceof InvalidValue) throw new InvalidArgumentError(`It ${result.wrong}.`);
    return result;
  };
}

function parseNamespaces(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...splitList(text).map(parserOf(readNamespacePattern))];
}

/** If the last of two files won, the script would take away the grants of the first. */
function parseOnlyFile(file: string, before: string | undefined): string {
  if (before === undefined) return file;
  throw new InvalidArgumentError('Pass only one file, with all grants of the cluster.');
}

function parseHost(text: string): string {
  const name = parseServerName(text);
  if (name !== undefined) return name;
  throw new InvalidArgumentError('Write a host name without a scheme and a port.');
}
