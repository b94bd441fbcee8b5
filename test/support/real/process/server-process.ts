import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import type { ServerName } from '../../../../tools/servers/table.ts';
import { until } from '../../until.ts';
import type { ScratchFolder } from '../scratch-folder.ts';
import { atEnd } from './at-end.ts';
import { findBinary } from './binaries.ts';
import { dyingWithUs } from './dying-with-us.ts';

const running = new Set<ServerProcess>();

atEnd(() => {
  for (const server of running) server.killNow();
});

/** The server to start. */
export interface Command {
  readonly name: string;
  readonly path: string;
  readonly args: readonly string[];
  /** Its working directory, which is also its HOME. */
  readonly cwd: string;
  /** The file for its output. */
  readonly log: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** A server's process, which ends with the process that started it. */
export class ServerProcess {
  readonly #command: Command;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  /** Starts it. `ready` checks whether it works. */
  constructor(command: Command) {
    this.#command = command;
    const [program = command.path, ...args] = [...dyingWithUs(), command.path, ...command.args];
    const log = openSync(command.log, 'a');
    const { PATH, GOGC } = process.env;
    // Vault's plugins for AWS must never ask the machine's metadata service for credentials.
    const env = {
      PATH,
      GOGC,
      HOME: command.cwd,
      AWS_EC2_METADATA_DISABLED: 'true',
      ...command.variables,
    };
    const stdio = ['ignore', log, log] as const;
    this.#child = spawn(program, args, { cwd: command.cwd, env, stdio: [...stdio] });
    closeSync(log);
    this.#exited = once(this.#child, 'exit').catch(() => undefined);
    this.#child.unref();
    running.add(this);
  }

  /** Starts a server in a folder, and waits for it. If that fails, the folder stays, with the log. */
  static async start(
    name: ServerName,
    args: readonly string[],
    folder: ScratchFolder,
    probe: () => Promise<unknown>,
  ): Promise<ServerProcess> {
    const place = { cwd: folder.path, log: folder.file(`${name}.log`) };
    const server = new ServerProcess({ name, path: findBinary(name), args, ...place });
    try {
      await server.ready(probe);
      return server;
    } catch (error) {
      folder.keep();
      await server.kill();
      throw error;
    }
  }

  /** Its process id; 0 if it could not be started. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get hasEnded(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid === undefined || exitCode !== null || signalCode !== null;
  }

  /**
   * Waits until `probe` returns anything but false. Its errors, too, mean "not yet".
   * @throws Error with the server's last output if it ends before that, or takes too long
   */
  async ready(probe: () => Promise<unknown>, withinMs = 60_000): Promise<void> {
    const { name } = this.#command;
    const settled = async () => this.hasEnded || (await probe()) !== false;
    try {
      await until(`${name} is ready`, settled, withinMs);
    } catch (cause) {
      throw new Error(`${name} was not ready in ${withinMs} ms. ${this.#lastWords()}`, { cause });
    }
    if (this.hasEnded) throw new Error(`${name} ended before it was ready. ${this.#lastWords()}`);
  }

  /** Sends SIGTERM, and after `withinMs` SIGKILL. */
  async stop(withinMs = 10_000): Promise<void> {
    this.#child.kill('SIGTERM');
    this.resume();
    const force = setTimeout(() => this.#child.kill('SIGKILL'), withinMs);
    await this.#end();
    clearTimeout(force);
  }

  /** Kills it, like a crash. */
  async kill(): Promise<void> {
    this.killNow();
    await this.#end();
  }

  /** Like `kill`, without waiting for the end. */
  killNow(): void {
    this.#child.kill('SIGKILL');
  }

  /** Pauses it: connections stay open, and there are no answers. */
  pause(): void {
    this.#child.kill('SIGSTOP');
  }

  /** Continues it after `pause`. */
  resume(): void {
    this.#child.kill('SIGCONT');
  }

  async #end(): Promise<void> {
    this.#child.ref();
    if (!this.hasEnded) await this.#exited;
    running.delete(this);
  }

  #lastWords(): string {
    const { log } = this.#command;
    const lines = readFileSync(log, 'utf8').trimEnd().split('\n').slice(-15);
    return `Its output is in ${log}; the last lines:\n${lines.join('\n')}`;
  }
}
