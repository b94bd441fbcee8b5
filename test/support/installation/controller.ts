import { Program } from '../program.ts';
import { until } from '../until.ts';
import { builtProgram } from './programs.ts';

/** A line of a log: `level`, `msg`, and fields. */
export type LogLine = Readonly<Record<string, unknown>> & {
  readonly level: string;
  readonly msg: string;
};

/** Selects lines by the message and fields that they must have. */
export interface Wanted {
  readonly msg?: RegExp;
  readonly [field: string]: unknown;
}

/** A running controller: the built program, in its own process. */
export class Controller extends Program implements AsyncDisposable {
  /**
   * @param enter arguments before the command, such as those that enter a machine of a network
   * @param dist the folder of another version's programs
   */
  constructor(
    environment: Readonly<Record<string, string>>,
    config: string,
    { enter = [], dist }: { readonly enter?: readonly string[]; readonly dist?: string } = {},
  ) {
    const file = builtProgram('kubernetes-vault', dist);
    const args = ['--config', config, '--log-level', 'debug'];
    super({ name: 'controller', file, args, environment, enter });
  }

  /** The selected lines that it has logged so far. */
  said(wanted: Wanted = {}): LogLine[] {
    return linesOf(this.printed).filter((line) => fits(line, wanted));
  }

  /** The most such lines within one term. A starved leader loses its term, and starts over in the next. */
  mostInOneTerm(wanted: Wanted): number {
    const terms = this.printed.split(/^.*this controller became the leader.*\n/m);
    return Math.max(
      ...terms.map((log) => linesOf(log).filter((line) => fits(line, wanted)).length),
    );
  }

  /** How often it has logged a failed attempt, for this pod or for any. Busy machines have some. */
  toldInVain(pod?: string): number {
    const lines = this.said(pod === undefined ? {} : { pod });
    return lines.filter(({ reason }) => reason !== undefined).length;
  }

  /** Waits for such a line. */
  says(wanted: Wanted, withinMs = 20_000): Promise<LogLine> {
    const what = `the controller says ${wanted.msg ?? JSON.stringify(wanted)}`;
    return until(what, () => this.said(wanted)[0], withinMs);
  }

  /**
   * Waits for `isReached` while it runs.
   * @throws Error with its output, at once if it has ended, or after `withinMs` milliseconds
   */
  async reaches(what: string, isReached: () => Promise<boolean>, withinMs = 20_000): Promise<void> {
    const ended = this.ended.then((code) => {
      throw new Error(`it ended with ${code} before ${what}`);
    });
    ended.catch(() => undefined);
    try {
      await Promise.race([until(what, isReached, withinMs), ended]);
    } catch (cause) {
      throw new Error(`the controller printed:\n${this.printed}`, { cause });
    }
  }

  /** Waits until it has listed all pods and watches them. */
  async watches(): Promise<this> {
    await this.says({ msg: /^listed \d+ pods.*watching/ });
    return this;
  }

  /** Stops it, and returns its exit code. */
  async stop(): Promise<number> {
    this.signal('SIGTERM');
    return await this.ended;
  }

  /** Kills it. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** The last line may be incomplete. */
export function linesOf(printed: string): LogLine[] {
  const lines = printed.slice(0, printed.lastIndexOf('\n') + 1).split('\n');
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as LogLine);
}

function fits(line: LogLine, { msg, ...fields }: Wanted): boolean {
  if (msg !== undefined && !msg.test(line.msg)) return false;
  return Object.entries(fields).every(([name, value]) => line[name] === value);
}
