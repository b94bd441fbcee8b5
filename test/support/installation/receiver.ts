import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { type Push, parsePush } from '../../../src/shared/wire/push.ts';
import { IDENTITY } from '../servers/tls-peer.ts';
import type { Image } from './image.ts';

/** How a receiver handles a push. */
export interface PushReceived {
  readonly push: Push;
  /** The number of pushes before it. */
  readonly before: number;
  answer(status: number, body?: object | string): void;
  /** Answers that it has exchanged the token, and exits with 0. */
  succeed(): void;
  /** Breaks the connection. */
  hangUp(): void;
  /** Ends the receiver, with this exit code. */
  exit(code: number): void;
}

/** A receiver that answers pushes as the test says, in cases where the real program would not. */
export interface Receiver {
  readonly image: Image;
  /** The pushes that it received. */
  readonly pushes: readonly Push[];
  readonly ended: Promise<number>;
  /** Called at the start of the image. */
  listen(ip: string, port: number): void;
  /** Ends it with this exit code. */
  exit(code: number): void;
}

/** How a receiver handles each push. An error in it fails the test. */
export type Reaction = (received: PushReceived) => void | Promise<void>;

export function receiver(react: Reaction): Receiver {
  const pushes: Push[] = [];
  const { promise: ended, resolve: exit } = Promise.withResolvers<number>();
  const { key, certificate: cert } = IDENTITY;
  const take = async (request: IncomingMessage, response: ServerResponse) => {
    // The leader also asks running sidecars about their secrets.
    if (request.method !== 'POST') return void response.writeHead(404).end();
    const push = parsePush(await text(request));
    const before = pushes.push(push) - 1;
    const answer: PushReceived['answer'] = (status, body = '') => {
      const content = typeof body === 'string' ? body : JSON.stringify(body);
      response.writeHead(status, { connection: 'close' }).end(content);
    };
    const succeed = () => {
      answer(200, EXCHANGED);
      exit(0);
    };
    await react({ push, before, answer, succeed, exit, hangUp: () => response.socket?.destroy() });
  };
  const server = createServer({ key, cert }, (request, response) => void take(request, response));
  const listen = (ip: string, port: number) => {
    // A failed test leaves it running. It must not keep the process from ending.
    server.listen(port, ip).unref();
    void ended.then(() => server.close());
  };
  const image: Image = ({ ip, port }) => {
    listen(ip, port);
    return { ended };
  };
  return { image, pushes, ended, listen, exit };
}

export function exchanging(): Receiver {
  return receiver(({ succeed }) => succeed());
}

export const EXCHANGED = { result: 'exchanged', reason: '', tokenUsed: true };
