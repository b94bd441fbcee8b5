import { execFile } from 'node:child_process';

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

/** Objects of the core API, as input for `-f -`. */
export function manifest(...objects: readonly object[]): string {
  const items = objects.map((object) => ({ apiVersion: 'v1', ...object }));
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

/** No command takes long, because the program itself does the waiting. One that hangs is killed. */
const MAX_MS = 120_000;

export function spawnKubectl(program: string, context?: string, timeout = MAX_MS): Kubectl {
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

/** An error that ends the program. It says what is wrong, and what to do about it. */
export class Trouble extends Error {
  override readonly name = 'Trouble';
  readonly remedies: readonly string[];

  constructor(what: string, ...remedies: readonly string[]) {
    super(what);
    this.remedies = remedies;
  }
}

/** kubectl did not exit with 0. */
export class CommandFailed extends Trouble {
  /** Whether the cause ends by itself. */
  readonly isTemporary: boolean;
  /** Whether the command of `kubectl exec` ran and failed. Then it is Vault that refuses. */
  readonly isVaultsAnswer: boolean;

  constructor(line: string, code: number, stderr: string) {
    const words = stderr.trim() === '' ? `it ended with exit code ${code}` : readable(stderr);
    const known = KNOWN.find(({ sign }) => sign.test(stderr));
    const remedies = known?.remedies ?? [`once that is fixed, ${AGAIN}`];
    super(`this failed: ${line}\n${words}`, ...remedies);
    this.isTemporary = known?.isTemporary ?? false;
    this.isVaultsAnswer = /command terminated with exit code (?!12[678]\b)\d+/.test(stderr);
  }
}

const AGAIN = 'run this again, and it continues where it stopped';

/** Messages of kubectl, and what helps. The first match counts. */
const KNOWN = [
  { sign: /because it took more than/, remedies: [AGAIN], isTemporary: true },
  {
    // From Vault's command line in its pod, while the server beside it starts.
    sign: /(?:127\.0\.0\.1:\d+: connect: connection refused|Vault is sealed).*command terminated with exit code/is,
    remedies: [`Vault is still starting: ${AGAIN}`],
    isTemporary: true,
  },
  {
    sign: /context ".*" does not exist|current-context is not set|no context exists/i,
    remedies: ['list the contexts: kubectl config get-contexts', 'choose one: --context NAME'],
  },
  {
    sign: /must be logged in|Unauthorized|provide credentials|executable .* failed with exit code|token has expired/i,
    remedies: ['log in to the cluster again; this must work: kubectl auth whoami'],
  },
  {
    sign: /forbidden/i,
    remedies: [
      'the quick start creates namespaces, roles and bindings: you need the permissions of a cluster administrator',
      'check who you are logged in as: kubectl auth whoami',
      'choose another context: --context NAME',
    ],
  },
  {
    sign: /executable file not found|no such file or directory.*exec|exec: "(bao|vault)"|exit code 12[678]/i,
    remedies: ["name Vault's command line in that image: --vault-cli bao|vault"],
  },
  {
    sign: /pods? ".*" not found|container not found|error dialing backend|unable to upgrade connection|no running pods|:10250\/|unexpected EOF/i,
    remedies: [`a pod disappeared meanwhile: ${AGAIN}`],
    isTemporary: true,
  },
  {
    sign: /connection refused|was refused|no such host|i\/o timeout|deadline exceeded|unable to connect|no route to host|TLS handshake|x509:|network is unreachable|EOF/i,
    remedies: [
      'is the cluster running, and the context the right one? This must answer: kubectl cluster-info',
      'no cluster yet? For example: kind create cluster, or minikube start',
    ],
  },
];

const MAX_LINES = 12;

/** Without control characters, blank lines and noise. */
export function readable(text: string): string {
  const lines = text.split(/\r?\n/).map((line) => line.replace(/[\p{Cc}\p{Cf}]/gu, ' ').trimEnd());
  const telling = lines.filter((line) => line.trim() !== '' && !/^(Warning|Defaulted)/.test(line));
  return telling.slice(-MAX_LINES).join('\n');
}
