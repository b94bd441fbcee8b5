import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import type { Environment } from '../../src/shared/base/user-text.ts';
import { atEnd } from './real/process/at-end.ts';
import { dyingWithUs } from './real/process/dying-with-us.ts';

const running = new Set<Program>();

atEnd(() => {
  for (const program of running) program.signal('SIGKILL');
});

/** The program to start. */
export interface Launch {
  /** Its name in messages. */
  readonly name: string;
  /** Its JavaScript file, which runs on this Node. */
  readonly file: string;
  readonly args?: readonly string[];
  /** Its whole environment. */
  readonly environment: Environment;
  readonly cwd?: string;
  /** Arguments before the command, such as those that enter a machine of a network. */
  readonly enter?: readonly string[];
  /** The command for another Node. */
  readonly node?: readonly string[] | undefined;
}

/** One of our programs in its own process, which ends with the process that started it. */
export class Program {
  readonly name: string;
  /** The exit code, after all output has arrived. After a signal, it is the same as in a shell. */
  readonly ended: Promise<number>;
  readonly #child: ChildProcess;
  #printed = '';
  #errors = '';

  constructor({
    name,
    file,
    args = [],
    environment,
    cwd,
    enter = [],
    node = [process.execPath],
  }: Launch) {
    const [command, ...rest] = [...dyingWithUs(), ...enter, ...node, file, ...args];
    const options = { env: { ...environment }, ...(cwd === undefined ? {} : { cwd }) };
    this.name = name;
    this.#child = spawn(command ?? '', rest, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#printed += text;
        if (stream === this.#child.stderr) this.#errors += text;
      });
      (stream as Socket | null)?.unref();
    }
    // A failed test leaves it running. It must not keep the process from ending.
    this.#child.unref();
    running.add(this);
    this.ended = once(this.#child, 'close').then(([code, signal]) => {
      running.delete(this);
      return code ?? 128 + constants.signals[signal as NodeJS.Signals];
    });
  }

  /** Its process id; 0 if it could not be started. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Its whole output so far, on both streams. */
  get printed(): string {
    return this.#printed;
  }

  /** The part of it that went to standard error. */
  get errors(): string {
    return this.#errors;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}
