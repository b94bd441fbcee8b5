import { json } from 'node:stream/consumers';
import {
  JSON_DEADLINE_MS,
  type KubeClient,
  type KubeRequest,
} from '../../../src/shared/kube/api/kube-client.ts';
import { RetryableKubeError, refusalError } from '../../../src/shared/kube/api/kube-error.ts';
import type { SimRequest } from '../../embedded/exchange.ts';
import type { SimLink } from '../../simulation/fleet/sim-link.ts';
import type { SimProcess } from '../../simulation/sim-process.ts';

type Process = Pick<SimProcess, 'clock' | 'receive'>;
type Link = Pick<SimLink, 'ask'>;

type Arrival =
  | { readonly kind: 'head'; readonly status: number }
  | { readonly kind: 'bytes'; readonly bytes: Buffer }
  | { readonly kind: 'end' }
  | { readonly kind: 'failed'; readonly error: unknown };

/** The requests of a process to the API server, over the link of its machine. */
export function simKubeClient(
  process: Process,
  link: Link,
  onRequest: (request: KubeRequest) => void,
): KubeClient {
  async function* stream(request: KubeRequest): AsyncGenerator<Buffer, void> {
    request.signal?.throwIfAborted();
    onRequest(request);
    const answer = openAnswer(process, link, request);
    try {
      const head = await answer.next();
      if (head.kind === 'head' && head.status >= 300) {
        throw refusalError(request.name, { code: head.status, status: await statusIn(answer) });
      }
      if (head.kind === 'head') request.onAccepted?.();
      for (let next = head; next.kind !== 'end'; next = await answer.next()) {
        if (next.kind === 'failed') throw next.error;
        if (next.kind === 'bytes') yield next.bytes;
      }
    } finally {
      answer.close();
    }
  }
  return {
    stream,
    json: async <T>({ deadlineMs = JSON_DEADLINE_MS, ...request }: KubeRequest) =>
      (await json(stream({ ...request, deadlineMs }))) as T,
    close: () => {},
  };
}

interface Answer {
  next(): Promise<Arrival>;
  close(): void;
}

/** Buffers the received part of an answer until it is read. */
function openAnswer(process: Process, link: Link, request: KubeRequest): Answer {
  const { name, deadlineMs, signal } = request;
  const arrived: Arrival[] = [];
  let wake = () => {};
  const arrive = (arrival: Arrival) => {
    arrived.push(arrival);
    wake();
  };
  const fail = (error: unknown) => {
    arrived.length = 0;
    arrive({ kind: 'failed', error });
  };
  const unreachable = (detail: string) => fail(new RetryableKubeError('unreachable', name, detail));
  const hangUp = link.ask(simRequest(request), {
    head: (status) => process.receive(() => arrive({ kind: 'head', status })),
    bytes: (bytes) => process.receive(() => arrive({ kind: 'bytes', bytes })),
    end: () => process.receive(() => arrive({ kind: 'end' })),
    lost: () => process.receive(() => unreachable('ECONNRESET')),
  });
  const { clock } = process;
  const late = () => unreachable('no whole answer in time');
  const cancel = deadlineMs === undefined ? () => {} : clock.callAt(clock.now() + deadlineMs, late);
  const abort = () => fail(signal?.reason);
  signal?.addEventListener('abort', abort, { once: true });
  return {
    async next() {
      for (;;) {
        const arrival = arrived.shift();
        if (arrival !== undefined) return arrival;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    },
    close() {
      hangUp();
      cancel();
      signal?.removeEventListener('abort', abort);
    },
  };
}

async function statusIn(answer: Answer): Promise<unknown> {
  const parts: Buffer[] = [];
  for (;;) {
    const next = await answer.next();
    if (next.kind === 'failed') throw next.error;
    if (next.kind === 'bytes') parts.push(next.bytes);
    if (next.kind !== 'end') continue;
    const text = Buffer.concat(parts).toString();
    return text.startsWith('{') ? JSON.parse(text) : { message: text };
  }
}

function simRequest({ method = 'GET', path, query = {}, body }: KubeRequest): SimRequest {
  const parameters = new URLSearchParams(query).toString();
  return {
    method,
    url: parameters === '' ? path : `${path}?${parameters}`,
    headers: body === undefined ? {} : { 'content-type': body.contentType },
    body: body === undefined ? '' : JSON.stringify(body.value),
    peer: '10.0.0.1',
  };
}
