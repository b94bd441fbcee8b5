import { systemClock, systemRandom } from '../../../src/shared/base/clock.ts';
import type { Responder, SimRequest } from '../../embedded/exchange.ts';
import { type FaultPlan, faultPlan, withFaults } from '../../embedded/faults.ts';
import { type HttpOptions, type SimServer, serveHttp } from '../../embedded/http-server.ts';
import { forwardTo } from './forward.ts';

/** A request, and as much of its answer as was sent. */
export interface Call extends SimRequest {
  answer: string;
}

/** A replacement for the server's answer: status and body, or undefined for the server's own. */
export type Substitute = (call: Call) => { status: number; body: string } | undefined;

/** A proxy in front of a Vault or an API server that records requests, and can cause faults. */
export interface FaultyProxy extends SimServer {
  readonly faults: FaultPlan;
  readonly calls: readonly Call[];
  /** The requests to this path, without the `/v1/` of Vault: `auth/approle/login`. */
  callsTo(path: string | RegExp): Call[];
  /** Replaces the server's answers by those of `answer`, if it returns any. Undefined ends that. */
  insteadOf(answer: Substitute | undefined): void;
  /** Sends data over the running watches as if it came from the server, and then ends them. */
  endWatches(lastLine?: object): void;
}

/** Starts a proxy for the server at `url`. It uses https only with a certificate in `options`. */
export async function faultyProxy(
  url: string,
  ca?: string,
  options: HttpOptions = {},
): Promise<FaultyProxy> {
  const forwarder = forwardTo(url, ca);
  const faults = faultPlan(systemRandom);
  const calls: Call[] = [];
  let substitute: Substitute | undefined;
  const watches = new Set<Responder>();
  const faulty = withFaults(forwarder.handler, faults, systemClock);
  const server = await serveHttp((request, responder) => {
    const call = { ...request, answer: '' };
    calls.push(call);
    const answer = recording(call, responder);
    if (isWatch(call)) watches.add(answer);
    answer.onGone(() => watches.delete(answer));
    const own = substitute?.(call);
    if (own === undefined) return faulty(request, answer);
    answer.start(own.status, { 'content-type': 'application/json' });
    answer.write(Buffer.from(own.body));
    answer.end();
  }, options);
  return {
    ...server,
    faults,
    calls,
    callsTo: (path) => calls.filter(({ url }) => isAt(url, path)),
    insteadOf(answer) {
      substitute = answer;
    },
    endWatches(lastLine) {
      for (const watch of watches) {
        if (lastLine !== undefined) watch.write(Buffer.from(`${JSON.stringify(lastLine)}\n`));
        watch.end();
      }
    },
    async [Symbol.asyncDispose]() {
      forwarder[Symbol.dispose]();
      await server.stop();
    },
  };
}

/** Delays every request, and returns a function that tells how many requests to these paths were under way at most. */
export function countOverlap(proxy: FaultyProxy, path: RegExp): () => number {
  let most = 0;
  proxy.faults.order({ fault: { kind: 'delay', ms: 50 } });
  proxy.insteadOf(() => {
    most = Math.max(most, proxy.callsTo(path).filter(({ answer }) => answer === '').length);
    return undefined;
  });
  return () => most;
}

export function isWatch({ url }: Call): boolean {
  return new URL(url, 'http://proxy').searchParams.get('watch') === 'true';
}

/** Whether it is one of the small lists with which a controller checks its watch of pods, at times of its own. */
export function checksWatch({ url }: Call): boolean {
  return /[?&]limit=1$|spec\.nodeName/.test(url);
}

/** After its end, it forwards nothing more from the server, not even a head that was still on its way. */
function recording(call: Call, responder: Responder): Responder {
  let ended = false;
  return {
    ...responder,
    start(status, headers) {
      if (!ended) responder.start(status, headers);
    },
    write(bytes) {
      if (ended) return;
      call.answer += bytes.toString('utf8');
      responder.write(bytes);
    },
    end() {
      if (!ended) responder.end();
      ended = true;
    },
  };
}

function isAt(url: string, path: string | RegExp): boolean {
  const own = url.replace(/^\/v1\//, '');
  return typeof path === 'string' ? own === path : path.test(own);
}
