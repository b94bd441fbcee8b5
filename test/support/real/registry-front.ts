import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from './registry.ts';

/** A proxy for an open registry that can reject reads. Unlike `faultyProxy`, it keeps binary bodies and their lengths. */
export async function registryFront(registry: Registry) {
  let rejection: { path: string; status: number; body: string } | undefined;
  /** The paths of the manifests that were pushed. */
  const pushed: string[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method = '', headers, url = '' } = incoming;
    if (rejection && ['GET', 'HEAD'].includes(method) && url.includes(rejection.path)) {
      outgoing.writeHead(rejection.status, { 'content-type': 'application/json' });
      outgoing.end(rejection.body);
      return;
    }
    if (method === 'PUT' && url.includes('/manifests/')) pushed.push(url);
    const forwarded = request(`http://${registry.host}${url}`, { method, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    pushed,
    rejects(kind: 'blobs' | 'manifests', status: number, code: string, message = ''): void {
      const body = JSON.stringify({ errors: [{ code, message }] });
      rejection = { path: `/${kind}/`, status, body };
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
