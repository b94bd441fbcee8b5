/** Runs the command in our terminal, and keeps signals from ending this process before it has cleaned up. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { codeOf } from '../../shared/base/errors.ts';
import type { Environment } from '../../shared/base/user-text.ts';

/** An exit code, or the signal that has ended the run. */
export type Ending = number | NodeJS.Signals;

const FORWARDED = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGALRM'];
/** The codes of a shell. */
const EXIT = { notExecutable: 126, notFound: 127, signalBase: 128 } as const;

export class Supervisor implements Disposable {
  readonly #interruption = Promise.withResolvers<NodeJS.Signals>();
  /** Resolves if a signal arrives before the command has started. */
  readonly interrupted: Promise<NodeJS.Signals> = this.#interruption.promise;
  #child: ChildProcess | undefined;

  constructor() {
    for (const signal of FORWARDED) process.on(signal, this.#onSignal);
  }

  async run(
    [program = '', ...args]: readonly string[],
    env: Environment,
    say: (line: string) => void,
  ): Promise<Ending> {
    try {
      this.#child = spawn(program, args, { env, stdio: 'inherit' });
      const [code, signal] = await once(this.#child, 'exit');
      return signal ?? code;
    } catch (error) {
      // Node's message can quote a variable's value.
      const code = codeOf(error);
      say(whyNotStarted(program, code));
      return code === 'ENOENT' ? EXIT.notFound : EXIT.notExecutable;
    }
  }

  [Symbol.dispose](): void {
    for (const signal of FORWARDED) process.off(signal, this.#onSignal);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    // The terminal sends these to the command too, and many programs take a second Ctrl-C as an order to stop at once.
    const isFromKeyboard = (signal === 'SIGINT' || signal === 'SIGQUIT') && isInForeground();
    if (this.#child === undefined) this.#interruption.resolve(signal);
    else if (!isFromKeyboard) this.#child.kill(signal);
  };
}

/** What only a shell understands: several words, an operator, an expansion, or a command that is built in. */
const SHELL_SYNTAX = /[\s&|;<>$`]|^(cd|source|export)$/;

/** Only the first word is shown, and no assigned value, because the rest may contain a secret. */
function whyNotStarted(program: string, code: string | undefined): string {
  const shown = program.trim().replace(/([\s=]).+/s, '$1…');
  const failure =
    code === 'ENOENT' ? `${shown}: command not found` : `cannot run ${shown}: ${code}`;
  if (code === 'EACCES') return failure;
  if (/^[A-Za-z_]\w*=/.test(program) && !/\s/.test(program))
    return `${failure}. To set an environment variable, use env, as in: -- env PORT=8080 npm start`;
  return SHELL_SYNTAX.test(program)
    ? `${failure}. run starts no shell. To use one, write: -- sh -c 'COMMAND'`
    : failure;
}

/** Node doesn't say who has sent a signal. Keys reach only the terminal's foreground process group. */
function isInForeground(): boolean {
  try {
    if (process.platform === 'linux') {
      const afterName = readFileSync('/proc/self/stat', 'utf8').replace(/^.*\) /s, '');
      const [_state, _parent, group, _session, _terminal, foreground] = afterName.split(' ');
      return group === foreground;
    }
    return execFileSync('/bin/ps', ['-o', 'stat=', '-p', String(process.pid)]).includes('+');
  } catch {
    return Boolean(process.stderr.isTTY);
  }
}

/** Ends this process by the command's signal, because only then does a shell stop its script. Otherwise returns a code. */
export function passOn(ending: Ending): number {
  if (typeof ending === 'number') return ending;
  // Other signals could write our memory, with the caller's token, to a core file.
  if (['SIGINT', 'SIGTERM', 'SIGHUP'].includes(ending)) process.kill(process.pid, ending);
  return EXIT.signalBase + constants.signals[ending];
}
