import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { hostPort } from '../base/ip.ts';
import { sanitize } from '../base/sanitize.ts';
import type { RetryParts } from '../init/retry.ts';
import type { Complain } from './annotations.ts';

/** A container whose liveness probe the admission policy has sent to the sidecar. */
export interface Restartable {
  readonly name: string;
  /** After this many failed probes in a row, the kubelet restarts it. */
  readonly threshold: number;
  /** The probe in its manifest, if there is one. */
  readonly probe: OwnProbe | undefined;
}

interface OwnProbe {
  readonly scheme: string;
  readonly port: number;
  readonly path: string;
}

/** Reads RESTART_CONTAINERS: lines such as `app 3` and `app 3 HTTP 8080 /healthz`. */
export function parseRestartables(text: string, complain: Complain): Restartable[] {
  const containers: Restartable[] = [];
  for (const line of text.split('\n').filter((one) => one !== '')) {
    const [, name, threshold, scheme, port, path = ''] =
      /^([a-z0-9-]+) (\d+)(?: (HTTPS?|TCP) (\d+)(?: \/?(.*))?)?$/.exec(line) ?? [];
    if (name === undefined || Number(port) > 65_535) {
      const advice = 'check that the container has the port that its liveness probe names';
      complain('RESTART_CONTAINERS', `has the line ${sanitize(line)}: ${advice}`);
      continue;
    }
    const escaped = `/${path.replace(/[^\x21-\x7e]+/g, encodeURI)}`;
    const probe = scheme === undefined ? undefined : { scheme, port: Number(port), path: escaped };
    containers.push({ name, threshold: Number(threshold), probe });
  }
  return containers;
}

/** The replicas of an app should not restart together. */
const SPREAD_MS = 60_000;
/** The kubelet delays more frequent restarts, by up to 5 minutes. */
const BETWEEN_RESTARTS_MS = 10 * 60_000;
/** The probes and the app's grace period, for which the old secrets should still work. */
const RESTART_TAKES_MS = 60_000;

/** Restarts containers after a change of their secrets, by failing their liveness probes. */
export class Restarts {
  readonly #parts: RetryParts;
  readonly #containers: readonly Restartable[];
  readonly #folder: string;
  /** The containers that still run with old secrets. */
  readonly #stale = new Map<string, { dueAt: number; failures: number }>();
  #lastAt = Number.NEGATIVE_INFINITY;

  /** @param folder gets a marker for each stale container, so that a restart of the sidecar forgets none */
  constructor(parts: RetryParts, containers: readonly Restartable[], folder: string) {
    this.#parts = parts;
    this.#containers = containers;
    this.#folder = folder;
  }

  /**
   * After the first files of a restarted sidecar. The leases of its last run end with that run's token, so nothing waits.
   * @param changed whether these files have replaced others
   */
  resume(changed: boolean): void {
    const left = this.#containers.filter(({ name }) => changed || existsSync(this.#marker(name)));
    this.schedule(Number.NEGATIVE_INFINITY, left);
  }

  /** @param oldEndAt when the first of the replaced secrets stops working, on the clock */
  schedule(oldEndAt: number, containers = this.#containers): void {
    const { clock, random, log } = this.#parts;
    const now = clock.now();
    const latest = Math.max(now, oldEndAt - RESTART_TAKES_MS);
    const from = Math.max(now, Math.min(this.#lastAt + BETWEEN_RESTARTS_MS, latest - SPREAD_MS));
    const dueAt = from + random() * Math.min(SPREAD_MS, latest - from);
    for (const { name: container } of containers) {
      const stale = this.#stale.get(container) ?? { dueAt, failures: 0 };
      stale.dueAt = Math.min(stale.dueAt, dueAt);
      this.#stale.set(container, stale);
      const delay = formatDuration(Math.max(0, Math.round(stale.dueAt - now)));
      log.info({ container, in: delay }, 'a secret has changed: the container will be restarted');
      this.#note(() => writeFileSync(this.#marker(container), ''));
    }
  }

  /** Answers a liveness probe: why it fails, or undefined if it succeeds. */
  async probe(container: string, request: IncomingMessage): Promise<string | undefined> {
    const { clock, log } = this.#parts;
    const known = this.#containers.find(({ name }) => name === container);
    if (known === undefined) return 'RESTART_CONTAINERS has no such container';
    const stale = this.#stale.get(container);
    if (stale === undefined || clock.now() < stale.dueAt) {
      const reason = known.probe && (await forward(known.probe, request));
      if (reason) log.warn({ container, reason }, "the app's own liveness probe has failed");
      return reason;
    }
    stale.failures += 1;
    if (stale.failures >= known.threshold) {
      log.info({ container }, 'the kubelet will now restart the container with its new secrets');
      this.#stale.delete(container);
      this.#lastAt = clock.now();
      this.#note(() => rmSync(this.#marker(container), { force: true }));
    }
    return 'a secret has changed';
  }

  #marker(container: string): string {
    return join(this.#folder, `.restart-${container}`);
  }

  #note(change: () => void): void {
    try {
      change();
    } catch (error) {
      const reason = messageOf(error);
      this.#parts.log.warn({ reason }, 'could not record a restart in the volume');
    }
  }
}

/**
 * Probes the app as the kubelet would: at the pod's address, with the kubelet's headers, and for as long as the kubelet
 * waits. Resolves with why it has failed.
 */
function forward(
  { scheme, port, path }: OwnProbe,
  { socket, headers }: IncomingMessage,
): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const host = socket.localAddress?.replace(/^::ffff:/, '') ?? '';
  const isOurs = headers.host?.endsWith(`:${socket.localPort}`) ?? true;
  const passed = isOurs ? { ...headers, host: hostPort(host, port) } : headers;
  // The kubelet verifies no certificate either.
  const options = { host, port, path, headers: passed, agent: false, rejectUnauthorized: false };
  const attempt =
    scheme === 'TCP'
      ? connect({ host, port }, () => resolve(undefined))
      : (scheme === 'HTTP' ? getHttp : getHttps)(options, (response) => {
          const status = response.statusCode ?? 0;
          response.resume().on('close', () => resolve(status < 400 ? undefined : `HTTP ${status}`));
        });
  attempt.on('error', (error: Error) => resolve(error.message));
  socket.once('close', () => resolve('no answer within the timeout of the probe'));
  return promise.finally(() => attempt.destroy());
}
