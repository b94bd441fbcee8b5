import { systemClock } from '../../../../src/base/clock.ts';
import { systemRandom } from '../../../../src/base/random.ts';
import type { Handler, SimRequest } from '../../../embedded/exchange.ts';
import { type FaultPlan, faultPlan, withFaults } from '../../../embedded/faults.ts';
import { type SimServer, serveHttp } from '../../../embedded/http-server.ts';
import { forwardTo } from '../../servers/forward.ts';

/** A request to Vault, and its answer. */
export interface VaultCall extends Pick<SimRequest, 'method' | 'url' | 'headers' | 'body'> {
  /** When it arrived: milliseconds on the monotonic clock. */
  readonly at: number;
  answer: string;
}

/** A proxy in front of a real Vault that records requests, and can cause faults. */
export interface VaultProxy extends AsyncDisposable {
  readonly url: string;
  readonly faults: FaultPlan;
  readonly http: Pick<SimServer, 'stop' | 'start'>;
  readonly calls: readonly VaultCall[];
  /** The requests to this path of Vault, such as `auth/approle/login`. */
  callsTo(path: string | RegExp): VaultCall[];
  /** Replaces Vault's answers by those of `answer`, if it returns any. Undefined ends that. */
  insteadOf(answer: Substitute | undefined): void;
}

/** A replacement for Vault's answer: status and body, or undefined for Vault's own. */
export type Substitute = (call: VaultCall) => { status: number; body: string } | undefined;

export async function startVaultProxy(vaultUrl: string, ca?: string): Promise<VaultProxy> {
  const forwarder = forwardTo(vaultUrl, ca);
  const faults = faultPlan(systemRandom);
  const calls: VaultCall[] = [];
  let substitute: Substitute | undefined;
  const faulty = withFaults(forwarder.handler, faults, systemClock);
  const serve: Handler = (request, responder) => {
    const { method, url, headers, body } = request;
    const call: VaultCall = { method, url, headers, body, at: systemClock.now(), answer: '' };
    calls.push(call);
    const own = substitute?.(call);
    const write = (bytes: Buffer) => {
      call.answer += bytes.toString('utf8');
      responder.write(bytes);
    };
    const heard = { ...responder, write };
    if (own === undefined) return faulty(request, heard);
    heard.start(own.status, { 'content-type': 'application/json' });
    heard.write(Buffer.from(own.body));
    heard.end();
  };
  const server = await serveHttp(serve);
  return {
    url: server.url,
    faults,
    http: server,
    calls,
    callsTo: (path) => calls.filter(({ url }) => isAt(url, path)),
    insteadOf(answer) {
      substitute = answer;
    },
    async [Symbol.asyncDispose]() {
      forwarder[Symbol.dispose]();
      await server.stop();
    },
  };
}

function isAt(url: string, path: string | RegExp): boolean {
  const own = url.replace(/^\/v1\//, '');
  return typeof path === 'string' ? own === path : path.test(own);
}
