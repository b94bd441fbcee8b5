import { parseArgs } from 'node:util';

export const HELP = `Kubernetes-Vault, from nothing to an app that gets a secret by one annotation, and a sample app of
five pods with a Vault token each.

Usage: node quick-start/quick-start.mjs up|status|down [OPTION ...]

  up       install a Vault in development mode, the controllers and the sample app; run it again at
           any time: it skips what is already done
  status   show the running pods, the leader, the apps' credentials, and how to fix problems
  down     remove everything

Requires kubectl and administrator access to a cluster, such as kind, minikube or
OpenShift Local.

Options:
  --context NAME        the context of the kubeconfig (default: the current one)
  --secured             up: use TLS with an external CA, service account authentication instead of a
                        token, and client certificates for metrics
  --image-prefix P      up: pull the images from P/kubernetes-vault:VERSION (and so on)
  --vault-image IMAGE   up: another image of OpenBao or Vault
  --vault-cli bao|vault up: the name of the Vault CLI in that image
  --timeout SECONDS     the timeout for each wait (default: 180)
  --kubectl PATH        the kubectl to use (default: $KUBECTL, or the one on PATH)
  --dry-run             up, down: show the steps and commands, and change nothing
  --yes                 do not ask before changing the cluster
  --help, --version
`;

export type Kind = 'plain' | 'secured';

/** What to install. */
export interface Choice {
  readonly kind: Kind;
  readonly imagePrefix?: string | undefined;
  readonly vaultImage?: string | undefined;
  readonly cli: 'bao' | 'vault';
}

/** What a person asked for. */
export interface Request extends Choice {
  readonly verb: 'up' | 'status' | 'down';
  readonly context: string | undefined;
  readonly kubectl: string;
  readonly timeoutMs: number;
  readonly isDryRun: boolean;
  readonly isAgreed: boolean;
}

const OPTIONS = {
  context: { type: 'string' },
  secured: { type: 'boolean' },
  'image-prefix': { type: 'string' },
  'vault-image': { type: 'string' },
  'vault-cli': { type: 'string' },
  timeout: { type: 'string' },
  kubectl: { type: 'string' },
  'dry-run': { type: 'boolean' },
  yes: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
  version: { type: 'boolean' },
} as const;

/** @throws Error with a message for people, after a mistake */
export function readCommandLine(
  args: string[],
  env: NodeJS.ProcessEnv,
): Request | 'help' | 'version' {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.help || positionals[0] === 'help') return 'help';
  if (values.version) return 'version';
  return {
    verb: verbOf(positionals),
    kind: values.secured ? 'secured' : 'plain',
    context: values.context,
    imagePrefix: values['image-prefix']?.replace(/\/+$/, ''),
    vaultImage: values['vault-image'],
    cli: cliOf(values['vault-cli'], values['vault-image']),
    kubectl: values.kubectl ?? (env['KUBECTL'] || 'kubectl'),
    timeoutMs: secondsOf(values.timeout ?? '180') * 1_000,
    isDryRun: values['dry-run'] ?? false,
    isAgreed: values.yes ?? false,
  };
}

function verbOf([verb, ...more]: readonly string[]): Request['verb'] {
  if (verb === undefined) throw new Error('say what to do: up, status or down');
  if (more.length > 0) throw new Error(`one thing at a time, not ${[verb, ...more].join(' ')}`);
  if (verb === 'up' || verb === 'status' || verb === 'down') return verb;
  throw new Error(`"${verb}" is not up, status or down`);
}

/** HashiCorp's images are called vault, those of OpenBao by its name. */
function cliOf(given: string | undefined, image = 'openbao'): Choice['cli'] {
  const name = given ?? (/(?:^|\/)vault(?:-enterprise)?(?:[:@]|$)/.test(image) ? 'vault' : 'bao');
  if (name === 'bao' || name === 'vault') return name;
  throw new Error(`--vault-cli is bao or vault, not "${name}"`);
}

function secondsOf(text: string): number {
  const seconds = Number(text);
  if (text.trim() !== '' && seconds > 0 && Number.isFinite(seconds)) return seconds;
  throw new Error(`--timeout takes seconds, not "${text}"`);
}
