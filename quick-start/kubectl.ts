import { execFile } from 'node:child_process';
import { CommandFailed, Trouble } from './trouble.ts';

export interface Answer {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs kubectl for the chosen cluster. A refusal of the cluster is an answer, too. */
export type Kubectl = (args: readonly string[], input?: string) => Promise<Answer>;

/** One run of kubectl. */
export interface Command {
  readonly args: readonly string[];
  /** The lines to type for the same effect. */
  readonly byHand: readonly string[];
  /** Makes the standard input from the output of the previous command. It is never shown. */
  readonly input?: (previous: string) => string;
  /** Whether to remove the input from error messages. */
  readonly isSecret?: true;
}

/** The words after `kubectl`, as typed. Single quotes mean the same to POSIX shells and to PowerShell. */
export function command(line: string, more: Partial<Command> = {}): Command {
  const args = [...line.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word);
  return { args, byHand: [`kubectl ${line}`], ...more };
}

/** @throws CommandFailed */
export async function output(
  kubectl: Kubectl,
  what: Command | string,
  previous = '',
): Promise<string> {
  const { args, byHand, input, isSecret } = typeof what === 'string' ? command(what) : what;
  const given = input?.(previous);
  const { code, stdout, stderr } = await kubectl(args, given);
  if (code === 0) return stdout;
  const line = byHand[0] ?? `kubectl ${args.slice(0, 2).join(' ')} …`;
  throw new CommandFailed(line, code, isSecret && given ? without(given, stderr) : stderr);
}

/** Removes every word of the secret that is long enough to be worth something. */
function without(secret: string, text: string): string {
  const parts = secret.split(/[^\w+/=.-]+/).filter((part) => part.length >= 12);
  return parts.reduce((left, part) => left.replaceAll(part, '[secret]'), text);
}

export interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly generation?: number;
    readonly creationTimestamp: string;
    readonly deletionTimestamp?: string;
  };
  readonly status?: {
    readonly conditions?: readonly { type: string; status: string; message?: string }[];
  };
}

/** Runs `kubectl get`, which prints a list, one object, or nothing. */
export async function get<T = KubeObject>(kubectl: Kubectl, what: string): Promise<readonly T[]> {
  const text = await output(kubectl, `get ${what} -o json`);
  if (text.trim() === '') return [];
  const found = JSON.parse(text);
  return found.items ?? [found];
}

/** One field of an object, or '' if the object does not exist. */
export function getField(kubectl: Kubectl, object: string, path: string): Promise<string> {
  return output(kubectl, `get ${object} --ignore-not-found -o 'jsonpath={${path}}'`);
}

/** No command takes long, because the program itself does the waiting. One that hangs is killed. */
const LONGEST_MS = 120_000;

export function spawnKubectl(program: string, context?: string, timeout = LONGEST_MS): Kubectl {
  const always = context === undefined ? [] : ['--context', context];
  const options = { timeout, windowsHide: true, maxBuffer: Number.POSITIVE_INFINITY };
  const run: Kubectl = (args, input) =>
    new Promise((resolve, reject) => {
      const child = execFile(program, [...always, ...args], options, (error, stdout, stderr) => {
        if (child.pid === undefined) return reject(error);
        if (child.exitCode !== null) return resolve({ code: child.exitCode, stdout, stderr });
        const why = child.killed
          ? `because it took more than ${timeout / 1_000} s`
          : 'from outside';
        const ended = `${program} was ended by ${child.signalCode}, ${why}`;
        resolve({ code: 1, stdout, stderr: `${stderr}\n${ended}` });
      });
      // If a program ends without reading its input, its own message says why.
      child.stdin?.once('error', () => undefined).end(input);
    });
  return (args, input) =>
    run(args, input).catch(() => {
      throw new Trouble(
        `${program} cannot be started: it is not installed, or not on PATH`,
        'install kubectl: https://kubernetes.io/docs/tasks/tools/',
        'or name the program: --kubectl PATH (on Windows a .exe)',
      );
    });
}
