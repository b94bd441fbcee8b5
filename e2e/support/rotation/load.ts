import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { REQUESTS_A_SECOND, TIMEOUT_SECONDS } from './settings.ts';

/** A load that nobody stops ends after an hour. */
const MAX_REQUESTS = 3_600 * REQUESTS_A_SECOND;

export interface Answer {
  /** When it arrived, in milliseconds since 1970. */
  readonly at: number;
  readonly pod: string;
  readonly user: string;
}

/** Steady requests to a Service of `app.ts`. Each has a new connection, waits for no other, and is never repeated. */
export class Load implements AsyncDisposable {
  readonly answers: Answer[] = [];
  /** The time and the reason of each request that failed. */
  readonly failures: string[] = [];
  readonly #requests: Promise<void>[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(serviceAddress: string) {
    this.#timer = setInterval(() => {
      const sent = this.#requests.push(this.#request(serviceAddress));
      if (sent === MAX_REQUESTS) clearInterval(this.#timer);
    }, 1_000 / REQUESTS_A_SECOND);
  }

  /** The users that have answered, in the order of their first answers. */
  users(): string[] {
    return [...new Set(this.answers.map(({ user }) => user))];
  }

  /** Sends no more requests, and waits for those that are under way. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#requests);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #request(host: string): Promise<void> {
    const signal = AbortSignal.timeout(TIMEOUT_SECONDS * 1_000);
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        get({ host, agent: false, signal }, resolve).on('error', reject);
      });
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(body);
      const [pod = '', user = ''] = body.split(' ');
      this.answers.push({ at: Date.now(), pod, user });
    } catch (error) {
      this.failures.push(`${new Date().toISOString()} ${String(error)}`);
    }
  }
}
