import { hostPort } from '../../../src/base/ip.ts';
import { call } from '../servers/http-client.ts';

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

/** One request to an init container, whose certificate cannot be verified. */
export async function post(request: Post): Promise<HttpReply> {
  const { host, port, body = '', path = '/', method = 'POST', headers = {} } = request;
  const endpoint = { url: `https://${hostPort(host, port)}`, headers, unverified: true };
  const { status, text } = await call(endpoint, method, path, body);
  return { status, body: text };
}
