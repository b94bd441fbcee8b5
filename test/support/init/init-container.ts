import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodePush, type Push } from '../../../src/shared/wire/push.ts';
import type { Answer } from '../../../src/shared/wire/push-answer.ts';
import { parseReply, type Reply } from '../../../src/shared/wire/push-answer.ts';
import { podAddresses } from '../installation/addresses.ts';
import { type LogLine, linesOf } from '../installation/controller.ts';
import { builtProgram } from '../installation/programs.ts';
import { type Launch, Program } from '../program.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { until, within } from '../until.ts';
import { post } from './post.ts';

/** A reply, with an answer as it was sent. */
export type SentReply = Exclude<Reply, { kind: 'answered' }> | (Answer & { kind: 'answered' });

const nextAddress = podAddresses();
const PORT = 50_000;

export interface InitOptions extends Pick<Launch, 'node'> {
  /** Variables besides VAULT_ROLE_ID, CREDENTIALS_PATH and LISTEN_ADDRESS. Undefined omits one of these. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly args?: readonly string[];
  /** The folder with the programs of another version. */
  readonly dist?: string | undefined;
}

/** The built init container in a process of its own. */
export class InitContainer implements AsyncDisposable {
  readonly host: string;
  readonly port: number;
  /** The directory of the container's credential files. */
  readonly credentials: string;
  readonly #folder = new ScratchFolder('init');
  readonly #program: Program;

  constructor({ environment = {}, args = [], dist, node }: InitOptions = {}) {
    this.credentials = this.#folder.file('credentials');
    mkdirSync(this.credentials);
    const wanted: Record<string, string | undefined> = {
      VAULT_ROLE_ID: 'role-id-of-the-test',
      CREDENTIALS_PATH: this.credentials,
      LISTEN_ADDRESS: nextAddress(),
      ...environment,
    };
    this.host = wanted['LISTEN_ADDRESS'] ?? '127.0.0.1';
    this.port = Number(wanted['LISTEN_PORT'] ?? PORT);
    this.#program = new Program({
      name: 'kubernetes-vault-init',
      file: builtProgram('kubernetes-vault-init', dist),
      args,
      node,
      environment: wanted,
    });
  }

  /** Starts an init container, and waits until it listens. */
  static async listening(options?: InitOptions): Promise<InitContainer> {
    const container = new InitContainer(options);
    await using starting = new AsyncDisposableStack();
    starting.use(container);
    await until('the init container listens', () => {
      if (container.says(/^waiting for the controller/)) return true;
      if (/"level":"error"/.test(container.printed)) throw new Error(container.printed);
      return false;
    });
    starting.move();
    return container;
  }

  get pid(): number {
    return this.#program.pid;
  }

  get printed(): string {
    return this.#program.printed;
  }

  /** The lines that the container has logged so far. */
  get log(): LogLine[] {
    return linesOf(this.printed);
  }

  /** Waits for the container to exit, and resolves with its exit code. */
  ended(): Promise<number> {
    return within('the init container has ended', this.#program.ended, 30_000);
  }

  says(message: RegExp): boolean {
    return this.log.some(({ msg }) => message.test(msg));
  }

  signal(signal: NodeJS.Signals): void {
    this.#program.signal(signal);
  }

  /** Pushes, and returns the answer as a controller would read it. */
  async push(push: Push): Promise<SentReply> {
    return await this.post(encodePush(push));
  }

  async post(body: string): Promise<SentReply> {
    const reply = await post({ host: this.host, port: this.port, body });
    const parsed = parseReply(reply.status, reply.body);
    // The texts stay as they were sent, so that a test sees what a controller would cut.
    if (parsed.kind === 'answered') return { kind: 'answered', ...JSON.parse(reply.body) };
    return parsed.kind === 'foreign' ? { ...parsed, text: reply.body } : parsed;
  }

  /** Returns the names of the files in the credentials directory. */
  files(): string[] {
    return readdirSync(this.credentials).sort();
  }

  file(name: string): string {
    return readFileSync(join(this.credentials, name), 'utf8');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    await this.#program.ended;
    this.#folder.remove();
  }
}
