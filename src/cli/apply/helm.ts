/** Runs the user's Helm, on the cluster that this run has read. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Duplex, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { isatty } from 'node:tty';
import type { Environment } from '../../shared/base/user-text.ts';
import { choiceIn, currentContextName } from '../../shared/kube/api/kubeconfig.ts';
import { choiceFlags } from '../../shared/kube/api/kubeconfig-choice.ts';
import { linesOf } from '../common/configure/change.ts';
import { Refusal } from '../common/configure/refusal.ts';

export interface HelmResult {
  readonly output: string;
  /** Helm's message as indented lines, if it has failed. */
  readonly failure: readonly string[] | undefined;
}

/** These could send Helm to another cluster than the kubeconfig's, or make its errors quote the manifests. */
const IGNORED_VARIABLES = /^HELM_(?:KUBE|DEBUG)/;
/**
 * A terminal that closes sends SIGHUP to Helm too, which would end at once and leave the release locked. And if this
 * process is killed, its end of the pipe on descriptor 3 closes without a line, and Helm must not go on beside the next run.
 */
const START = [
  '-c',
  'trap "" HUP; { read -r _ <&3 || kill $$; } >/dev/null 2>&1 & exec helm "$@" 3<&-',
  'sh',
];
const NOT_FOUND = 127;

export class Helm implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'kubernetes-vault-apply-'));
  readonly #variables: Environment;
  readonly #directory: string;
  readonly #namespace: string;
  readonly #cluster: readonly string[];
  readonly #running = new Set<ChildProcess>();
  #isDisposed = false;

  constructor(variables: Environment, directory: string, namespace: string) {
    this.#variables = variables;
    this.#directory = directory;
    this.#namespace = namespace;
    // Another terminal may switch the current context while the question waits.
    const [context, { kubeconfig }] = [currentContextName(variables), choiceIn(variables)];
    this.#cluster = [
      ...(kubeconfig ? [`--kubeconfig=${kubeconfig}`] : []),
      ...(context ? [`--kube-context=${context}`] : []),
    ];
  }

  /** After an interruption, Helm needs a moment to record that it was canceled. Otherwise, the release would stay locked. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true;
    const ended = [...this.#running].map((helm) => once(helm, 'close'));
    for (const helm of this.#running) helm.kill('SIGTERM');
    await Promise.allSettled(ended);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Saves files for Helm, and returns their directory. */
  save(name: string, files: Readonly<Record<string, string>>): string {
    for (const [file, content] of Object.entries(files)) {
      const path = join(this.#folder, name, file);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content);
    }
    return join(this.#folder, name);
  }

  /** The same command, for the user to run on the same cluster. */
  advice(words: string): string {
    const ignored = Object.keys(this.#variables).filter((name) => IGNORED_VARIABLES.test(name));
    const env = ignored.length > 0 ? `env -u ${ignored.join(' -u ')} ` : '';
    return `  ${env}helm ${words} -n ${this.#namespace}${choiceFlags(choiceIn(this.#variables), '--kube-context')}`;
  }

  /** @throws Refusal if Helm is not installed */
  async run(...args: readonly string[]): Promise<HelmResult> {
    if (this.#isDisposed) throw new Error('the run was interrupted');
    const env = Object.fromEntries(
      Object.entries(this.#variables).filter(([name]) => !IGNORED_VARIABLES.test(name)),
    );
    const all = [...args, `--namespace=${this.#namespace}`, ...this.#cluster];
    const helm = spawn('/bin/sh', [...START, ...all], {
      env,
      cwd: this.#directory,
      // A kubeconfig's login plugin may prompt the user.
      stdio: [isatty(0) ? 'inherit' : 'ignore', 'pipe', 'pipe', 'pipe'],
    });
    const [, stdout, stderr, lifeline] = helm.stdio as [
      unknown,
      Readable,
      Readable,
      Duplex,
      unknown,
    ];
    helm.once('exit', () =>
      lifeline
        .on('error', () => {})
        .resume()
        .end('\n'),
    );
    this.#running.add(helm);
    try {
      const [[code, signal], output, errors] = await Promise.all([
        once(helm, 'close'),
        text(stdout),
        errorsOf(stderr),
      ]);
      if (code === NOT_FOUND) {
        throw new Refusal(
          'Found no helm on the PATH. Install Helm 3.15 or later, or pass --skip-helm to stop after the values.',
        );
      }
      const message =
        withoutValues(errors).trim() || `Helm ended with ${signal ?? `exit code ${code}`}`;
      return {
        output,
        failure: code === 0 ? undefined : linesOf(message).map((line) => `  ${line}`),
      };
    } finally {
      this.#running.delete(helm);
    }
  }
}

/** Collects Helm's standard error. What comes before Helm's own messages may be a login plugin's prompt, so a terminal shows it. */
async function errorsOf(stderr: Readable): Promise<string> {
  let [all, shown] = ['', 0];
  for await (const part of stderr.setEncoding('utf8')) {
    all += part;
    const prompts = all.replace(/^(?:Error:|level=).*/ms, '');
    if (isatty(2)) process.stderr.write(prompts.slice(shown));
    shown = prompts.length;
  }
  return all;
}

/**
 * The API server quotes the whole object if it can't decode a patch, and any value in it may be a secret.
 * Helm 4 logs each error before it prints it, with one more level of quotes.
 */
function withoutValues(errors: string): string {
  return errors
    .replace(/^level=\w+ .* error=.*\n/gm, '')
    .replace(/Invalid value: "(?:[^"\\]|\\.)*"/g, 'Invalid value');
}
