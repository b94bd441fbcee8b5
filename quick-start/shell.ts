/** A step is a few lines of shell, so that `--dry-run` prints exactly what would run. */
import { spawnSync } from 'node:child_process';
import { delimiter, dirname, join, resolve } from 'node:path';
import { shellCommand } from '../src/shared/base/shell-quote.ts';
import type { Options } from './command-line.ts';

export interface Step {
  readonly title: string;
  /** For the project's directory. They are safe to repeat. */
  readonly commands: string;
  /** What may help if they fail. */
  readonly advice?: readonly string[];
}

/** Ends the program. Its first line says what is wrong, and the others what to do. */
export class Trouble extends Error {
  constructor(what: string, ...advice: readonly string[]) {
    super([what, ...advice].join('\n  → '));
  }
}

/** The beginnings of commands, for the chosen cluster and images. */
export function commandsFor({ context, imagePrefix, vaultImage, vaultCli, timeout }: Options) {
  const inContext = context === undefined ? '' : ` --context ${shellCommand(context)}`;
  const kubectl = `kubectl${inContext}`;
  const edits = [
    imagePrefix && `s|image: kubernetes-vault|image: ${imagePrefix}/kubernetes-vault|`,
    vaultImage && `s|image: openbao/openbao:.*|image: ${vaultImage}|`,
    vaultCli !== 'bao' && `s|- bao$|- ${vaultCli}|`,
  ].filter(Boolean);
  return {
    inContext,
    kubectl,
    /** Vault's CLI in Vault's pod, where it has the root token. */
    bao: `${kubectl} exec -n vault deploy/vault -- ${vaultCli}`,
    /** The same with standard input. Without any input, `exec -i` can hang. */
    baoWithInput: `${kubectl} exec -i -n vault deploy/vault -- ${vaultCli}`,
    applyFolder: (folder: string) =>
      edits.length === 0
        ? `${kubectl} apply -k ${folder}`
        : `kubectl kustomize ${folder} | sed '${edits.join('; ')}' | ${kubectl} apply -f -`,
    waitFor: (namespace: string, deployment: string) =>
      `${kubectl} rollout status -n ${namespace} deployment/${deployment} --timeout=${timeout}`,
  };
}

/** Leaves out the settings for the user's own Vault. The paths must be absolute, because steps change the directory. */
function environment(): NodeJS.ProcessEnv {
  const { KUBECONFIG = '', PATH = '' } = process.env;
  const absolute = (paths: string) =>
    paths
      .split(delimiter)
      .map((path) => path && resolve(path))
      .join(delimiter);
  const kept = Object.entries(process.env).filter(([name]) => !/^(?:VAULT|BAO)_/.test(name));
  return {
    ...Object.fromEntries(kept),
    ...(KUBECONFIG && { KUBECONFIG: absolute(KUBECONFIG) }),
    PATH: `${absolute(PATH)}${delimiter}${dirname(process.execPath)}`,
  };
}

function bash(commands: string, output: 'inherit' | 'pipe') {
  const result = spawnSync('bash', ['-eo', 'pipefail', '-c', commands], {
    cwd: join(import.meta.dirname, '..'),
    env: environment(),
    // A kubeconfig's login plugin may prompt the user.
    stdio: ['inherit', output, output],
    encoding: 'utf8',
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  if (result.error) throw new Trouble('cannot start bash', 'on Windows, run this in WSL');
  return result;
}

/** Shows the commands' output, and returns whether they have succeeded. */
export function run(commands: string): boolean {
  return bash(commands, 'inherit').status === 0;
}

/** Like `run`, without any output. */
export function succeeds(commands: string): boolean {
  return bash(commands, 'pipe').status === 0;
}

/** @throws Trouble, with `advice` */
export function outputOf(command: string, ...advice: readonly string[]): string {
  const { status, stdout, stderr } = bash(command, 'pipe');
  if (status === 0) return stdout.trim();
  throw new Trouble(`this failed: ${command}\n${stderr.trim()}`, ...advice);
}
