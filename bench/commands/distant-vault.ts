import { serveHttp } from '../../test/embedded/http-server.ts';
import { forwardTo } from '../../test/support/servers/forward.ts';

export interface Traffic {
  readonly requests: number;
  /** The longest chain of requests in which each began after the previous one was answered. */
  readonly trips: number;
}

export interface DistantVault extends AsyncDisposable {
  readonly url: string;
  /** Delays each later request by this long, and starts counting from zero. */
  moveTo(delayMs: number): void;
  traffic(): Traffic;
}

/** A proxy for the Vault at `address`. */
export async function distantVault(address: string): Promise<DistantVault> {
  const forwarder = forwardTo(address);
  let state = { delayMs: 0, requests: 0, trips: 0 };
  const server = await serveHttp((request, responder) => {
    const own = state;
    const trip = own.trips + 1;
    own.requests += 1;
    const end = () => {
      own.trips = Math.max(own.trips, trip);
      responder.end();
    };
    const forward = () => forwarder.handler(request, { ...responder, end });
    if (own.delayMs === 0) forward();
    else setTimeout(forward, own.delayMs);
  }, {});
  return {
    url: server.url,
    moveTo(delayMs) {
      state = { delayMs, requests: 0, trips: 0 };
    },
    traffic: () => ({ requests: state.requests, trips: state.trips }),
    async [Symbol.asyncDispose]() {
      forwarder[Symbol.dispose]();
      await server.stop();
    },
  };
}
