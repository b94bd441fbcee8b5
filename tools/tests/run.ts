/** Runs the steps of a plan in turn, and ends with the time that each took. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '../../src/shared/base/errors.ts';
import type { Command, Step } from './plan.ts';

interface Options {
  /** Whether the steps after a failure still run. */
  readonly keepsGoing: boolean;
  readonly print: (text: string) => void;
}

/** Returns whether all steps have passed. */
export async function runSteps(steps: readonly Step[], options: Options): Promise<boolean> {
  const { keepsGoing, print } = options;
  const begin = performance.now();
  const times: string[] = [];
  let hasPassed = true;
  for (const [step, ...others] of withBackground(steps)) {
    if (step === undefined || !(hasPassed || keepsGoing)) break;
    const name = [step, ...others].map((one) => one.name).join(', beside ');
    print(`== ${name}\n`);
    const start = performance.now();
    using background = new Background(others.flatMap(({ commands }) => commands));
    const ok =
      (await inTurn(step.commands, (one) => started(one, 'inherit'))) &&
      (await background.report(print));
    times.push(row(start, ok ? name : `${name} FAILED`));
    hasPassed &&= ok;
  }
  print(`\n== minutes and seconds\n${times.join('')}${row(begin, 'in all')}`);
  return hasPassed;
}

/** Each group is a step, followed by those that run beside it. */
function withBackground(steps: readonly Step[]): Step[][] {
  const groups: Step[][] = [];
  for (const step of steps) {
    const last = groups.at(-1);
    if (step.isBackground && last) last.push(step);
    else groups.push([step]);
  }
  return groups;
}

function row(start: number, name: string): string {
  const seconds = Math.round((performance.now() - start) / 1_000);
  return `${String(Math.floor(seconds / 60)).padStart(4)}:${String(seconds % 60).padStart(2, '0')}  ${name}\n`;
}

function started({ words, env }: Command, stdio: StdioOptions, detached = false): ChildProcess {
  const [program = '', ...args] = words;
  const child = spawn(program, args, { env: { ...process.env, ...env }, stdio, detached });
  // A terminal sends its signals to the whole foreground, but `kill` reaches only this process.
  const passOn = (): void => void child.kill();
  process.prependOnceListener('SIGTERM', passOn);
  return child.once('close', () => process.off('SIGTERM', passOn));
}

async function inTurn(
  commands: readonly Command[],
  start: (command: Command) => ChildProcess,
): Promise<boolean> {
  for (const command of commands) {
    const [code] = await once(start(command), 'close').catch((error: unknown) => {
      console.error(`tests: ${messageOf(error)}`);
      return [1];
    });
    if (code !== 0) return false;
  }
  return true;
}

/** Commands that run at the lowest priority. Their output is kept until it can't mix with other output. */
class Background {
  readonly #output: Buffer[] = [];
  readonly #hasPassed: Promise<boolean>;
  #running: ChildProcess | undefined;

  constructor(commands: readonly Command[]) {
    process.on('exit', this.#stop);
    this.#hasPassed = inTurn(commands, (command) => {
      // With a process group of its own, all of it can be ended after a failure.
      const child = started(
        { ...command, words: ['nice', '-n', '19', ...command.words] },
        ['ignore', 'pipe', 'pipe'],
        true,
      );
      for (const stream of [child.stdout, child.stderr])
        stream?.on('data', (chunk: Buffer) => this.#output.push(chunk));
      this.#running = child;
      return child;
    });
  }

  async report(print: Options['print']): Promise<boolean> {
    const hasPassed = await this.#hasPassed;
    print(Buffer.concat(this.#output).toString());
    return hasPassed;
  }

  readonly #stop = (): void => {
    const { pid, exitCode, signalCode } = this.#running ?? {};
    if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid);
  };

  [Symbol.dispose](): void {
    process.off('exit', this.#stop);
    this.#stop();
  }
}
