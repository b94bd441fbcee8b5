import { request } from 'node:https';
import { text } from 'node:stream/consumers';

export interface HttpReply {
  readonly status: number;
  readonly body: string;
}

export interface Post {
  readonly host: string;
  readonly port: number;
  readonly body?: string;
  readonly path?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends one request to an init container, without verifying its self-signed certificate. */
export function post({
  host,
  port,
  body = '',
  path = '/',
  method = 'POST',
  headers = { 'content-type': 'application/json' },
}: Post): Promise<HttpReply> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpReply>();
  const options = { host, port, path, method, headers, rejectUnauthorized: false };
  const outgoing = request(options, (answer) => {
    text(answer).then((body) => resolve({ status: answer.statusCode ?? 0, body }), reject);
  });
  outgoing.on('error', reject);
  outgoing.end(body);
  return promise;
}
