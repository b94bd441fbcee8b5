import { parseArgs } from 'node:util';

export const HELP = `Tries kubernetes-vault: a development Vault, \`kubernetes-vault apply\`, and two sample apps.

Usage: node quick-start/quick-start.mjs up|status|down [OPTION ...]

  up       install them; run it again after a failure, or after Vault has restarted
  status   show whether Vault and the apps are ready, and run \`kubernetes-vault status\`
  down     remove everything

Requires kubectl, helm, make, and administrator access to a cluster, such as kind or minikube.

Options:
  --context NAME        the context of the kubeconfig (default: the current one)
  --secured             up: use TLS with an external CA, and client certificates for the metrics
                        (requires openssl)
  --image-prefix P      up: pull the images from P/kubernetes-vault:VERSION (and so on)
  --vault-image IMAGE   up: another image of OpenBao or Vault
  --vault-cli bao|vault up: the name of the Vault CLI in that image
  --timeout SECONDS     the timeout for each wait (default: 180)
  --dry-run             up, down: print the steps and their commands, and change nothing
  --yes                 do not ask before changing the cluster
  --help`;

export interface Options {
  readonly verb: 'up' | 'status' | 'down';
  readonly context: string | undefined;
  readonly kind: 'plain' | 'secured';
  readonly imagePrefix: string | undefined;
  readonly vaultImage: string | undefined;
  readonly vaultCli: string;
  /** Such as `180s`. */
  readonly timeout: string;
  readonly isDryRun: boolean;
  readonly isAgreed: boolean;
}

const FLAGS = {
  context: { type: 'string' },
  secured: { type: 'boolean' },
  'image-prefix': { type: 'string' },
  'vault-image': { type: 'string' },
  'vault-cli': { type: 'string' },
  timeout: { type: 'string', default: '180' },
  'dry-run': { type: 'boolean', default: false },
  yes: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h' },
} as const;

const IMAGE = /^\w[\w.:/@-]*$/;
/** These values become parts of shell commands without quotes. */
const FORMATS = [
  ['image-prefix', IMAGE, 'a registry and a path'],
  ['vault-image', IMAGE, 'the name of an image'],
  ['vault-cli', /^(?:bao|vault)$/, 'bao or vault'],
  ['timeout', /^[1-9]\d*$/, 'whole seconds'],
] as const;

/** @throws Error with a message for the user */
export function readCommandLine(args: string[]): Options | 'help' {
  const { values, positionals } = parseArgs({ args, options: FLAGS, allowPositionals: true });
  const verb = positionals.join(' ');
  if (values.help || verb === 'help') return 'help';
  if (verb !== 'up' && verb !== 'status' && verb !== 'down')
    throw new Error('specify one command: up, status or down');
  for (const [flag, format, expected] of FORMATS) {
    const value = values[flag];
    if (value !== undefined && !format.test(value))
      throw new Error(`--${flag} takes ${expected}, not ${JSON.stringify(value)}`);
  }
  const isHashiCorps = /(?:^|\/)vault(?:-enterprise)?(?:[:@]|$)/.test(values['vault-image'] ?? '');
  return {
    verb,
    context: values.context,
    kind: values.secured ? 'secured' : 'plain',
    imagePrefix: values['image-prefix']?.replace(/\/+$/, ''),
    vaultImage: values['vault-image'],
    vaultCli: values['vault-cli'] ?? (isHashiCorps ? 'vault' : 'bao'),
    timeout: `${values.timeout}s`,
    isDryRun: values['dry-run'],
    isAgreed: values.yes,
  };
}
