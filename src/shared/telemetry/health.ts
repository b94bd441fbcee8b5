import { createServer } from 'node:http';
import type { Logger } from '../base/logger.ts';
import {
  type ListenAddress,
  plainTextAnswer,
  type Routes,
  SERVER_LIMITS,
  serve,
  type TextAnswer,
  textHandler,
} from './http-server.ts';

/** A condition for the controller to be ready. */
export interface ReadinessCheck {
  /** Shown by `/readyz?verbose`. */
  readonly name: string;
  /** Called for each request, so it must be fast. The reason must not contain secrets. */
  state(): CheckState;
}

export type CheckState = 'ok' | { readonly reason: string };

/** Ready once something has been loaded, and while no work on it fails. */
export class Readiness<Work extends string> {
  readonly #troubles = new Map<Work, string>();
  #unseen: string | undefined;

  /** @param unseen the reason while it has not been loaded yet */
  constructor(unseen: string) {
    this.#unseen = unseen;
  }

  seen(): void {
    this.#unseen = undefined;
  }

  /** Reports why some work fails (no secrets). Undefined: it works again. */
  trouble(of: Work, error: Error | undefined): void {
    if (error === undefined) this.#troubles.delete(of);
    else this.#troubles.set(of, error.message);
  }

  state(): CheckState {
    const [reason = this.#unseen] = this.#troubles.values();
    return reason === undefined ? 'ok' : { reason };
  }
}

/**
 * Serves `/healthz` (the process responds) and `/readyz` (it can do its work), like Kubernetes
 * components.
 * @throws ListenError
 */
export async function startHealthServer(
  endpoint: ListenAddress,
  checks: readonly ReadinessCheck[],
  logger: Logger,
  moreRoutes: Routes = {},
): Promise<Disposable> {
  const routes = {
    '/healthz': () => plainTextAnswer(200, 'ok'),
    '/readyz': (query: URLSearchParams) => readiness(checks, query.has('verbose')),
    ...moreRoutes,
  };
  const handler = textHandler(routes, (error) =>
    logger.error({ error }, 'a health check threw an error'),
  );
  return await serve(createServer(SERVER_LIMITS, handler), endpoint);
}

/** Lists all checks if one fails or with `?verbose`. The kubelet puts this text into an Event. */
function readiness(checks: readonly ReadinessCheck[], verbose: boolean): TextAnswer {
  const results = checks.map((check) => ({ name: check.name, state: check.state() }));
  const isReady = results.every(({ state }) => state === 'ok');
  if (isReady && !verbose) return plainTextAnswer(200, 'ok');
  const lines = results.map(({ name, state }) =>
    state === 'ok' ? `[+]${name} ok` : `[-]${name} failed: ${state.reason}`,
  );
  const verdict = `readyz check ${isReady ? 'passed' : 'failed'}`;
  return plainTextAnswer(isReady ? 200 : 503, `${[...lines, verdict].join('\n')}\n`);
}
