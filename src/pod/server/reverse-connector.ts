/**
 * Lets the controllers reach this container's server although a NetworkPolicy admits no connection to the pod. The pod
 * opens a *reverse connection* to each controller, and the leader sends its request through that. Only the direction of
 * TCP changes: this container is still the TLS server.
 */
import { connect, isIP, type Socket } from 'node:net';
import { backoffDelay } from '../../shared/base/backoff.ts';
import type { Cancel, Timing } from '../../shared/base/clock.ts';
import { failedConnection } from '../../shared/base/connection-problem.ts';
import { codeOf } from '../../shared/base/errors.ts';
import { type HostPort, hostPort } from '../../shared/base/ip.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { LateError } from '../../shared/base/timeouts.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { REVERSE_IDLE_MS } from '../../shared/wire/push.ts';
import type { Settings } from '../settings/settings.ts';
import { findControllers } from './find-controllers.ts';
import type { Server } from './server.ts';

/** Why the leader should reach this container: to push a credential, or to ask about the secrets. */
export type Purpose = 'push' | 'report';

/** The time before each round of connections. A pod that gets its push directly in the first one opens none. */
const BACKOFF = {
  push: { baseMs: 250, capMs: 2_000 },
  report: { baseMs: 250, capMs: 15_000 },
};
const CONNECT_TIMEOUT_MS = 3_000;
/** A controller that restarts, or is replaced, is usually back within this time. */
const MISSING_AFTER_MS = 20_000;
/** With these errors, DNS has answered that the name has no address. */
const NO_ADDRESS_CODES = ['ENOTFOUND', 'ENODATA'];

interface ConnectorDeps extends Timing {
  readonly log: Logger;
  readonly readFile: ReadFile;
  readonly settings: Pick<Settings, 'controllers' | 'listenAddress'>;
}

export class ReverseConnector implements Disposable {
  readonly #deps: ConnectorDeps;
  readonly #server: Pick<Server, 'accept'>;
  /** The connections that no controller has used yet, by the controller's address. */
  readonly #idle = new Map<string, Socket>();
  readonly #loggedFailures = new Set<string>();
  readonly #missing = Promise.withResolvers<string>();
  /** Since when every attempt has suggested that no controller is running. */
  #missingSince: number | undefined;
  #purpose: Purpose | undefined;
  #cancelRound: Cancel | undefined;

  constructor(deps: ConnectorDeps, server: Pick<Server, 'accept'>) {
    this.#deps = deps;
    this.#server = server;
  }

  /** Resolves with the evidence, once no controller seems to have been running for a while. */
  get missingControllers(): Promise<string> {
    return this.#missing.promise;
  }

  /** Keeps a connection open to each controller, or none if there is no purpose. */
  stayConnectedFor(purpose: Purpose | undefined): void {
    if (purpose === this.#purpose || this.#deps.settings.controllers.length === 0) return;
    this.#purpose = purpose;
    this.#planRound(1);
    if (purpose === undefined) for (const socket of this.#idle.values()) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.stayConnectedFor(undefined);
  }

  /** Each round looks the name up again, because controllers come and go. */
  #planRound(round: number): void {
    const { clock, random, settings } = this.#deps;
    this.#cancelRound?.();
    if (this.#purpose === undefined) return;
    const delayMs = backoffDelay(BACKOFF[this.#purpose], round, random());
    this.#cancelRound = clock.callAt(clock.now() + delayMs, () => {
      for (const name of settings.controllers) this.#connectToAll(name);
      this.#planRound(round + 1);
    });
  }

  #connectToAll({ host, port }: HostPort): void {
    const families = findControllers(host, this.#deps.readFile).map(async (lookup) => {
      for (const ip of await lookup) this.#connect(ip, port);
    });
    Promise.any(families).catch(({ errors }: AggregateError) => {
      this.#logFailure(host, errors[0]);
      const hasNoAddress = errors.every((error) => NO_ADDRESS_CODES.includes(codeOf(error)));
      const evidence = `no controller seems to be running, because DNS has no address for ${host}`;
      this.#recordAttempt(hasNoAddress ? evidence : undefined);
    });
  }

  #connect(ip: string, port: number): void {
    const { log, settings } = this.#deps;
    const address = hostPort(ip, port);
    if (this.#purpose === undefined || this.#idle.has(address)) return;
    // The controllers know this pod by the address at which it listens.
    const { listenAddress: localAddress = '' } = settings;
    const from = isIP(localAddress) === isIP(ip) && { localAddress };
    const socket = connect({ host: ip, port, noDelay: true, timeout: CONNECT_TIMEOUT_MS, ...from });
    this.#idle.set(address, socket);
    const forget = () => this.#idle.delete(address);
    socket.on('close', forget).on('error', (error) => {
      this.#logFailure(address, error);
      const evidence = `every controller refuses its connections (${address}), so either none is running, or a NetworkPolicy rejects them`;
      this.#recordAttempt(codeOf(error) === 'ECONNREFUSED' ? evidence : undefined);
    });
    socket.on('connect', () => {
      socket.setTimeout(REVERSE_IDLE_MS);
      this.#recordAttempt(undefined);
    });
    socket.on('timeout', () =>
      socket.destroy(
        socket.connecting ? new LateError('tcp-timeout', CONNECT_TIMEOUT_MS) : undefined,
      ),
    );
    // The server gets the connection only with the first bytes, because its time limit for a handshake is short.
    socket.once('readable', () => {
      if (socket.readableLength === 0) return void socket.destroy();
      if (this.#purpose === 'push') log.info({ address }, 'a controller uses a reverse connection');
      forget();
      this.#server.accept(socket.off('close', forget).setTimeout(0));
      // A connection carries one request, and the next may follow at once, as a push does after a probe.
      this.#planRound(1);
    });
  }

  /** @param evidence undefined if the attempt has succeeded, or proves nothing, as when a NetworkPolicy drops its packets */
  #recordAttempt(evidence: string | undefined): void {
    const isConnected = this.#idle.values().some((socket) => socket.readyState === 'open');
    if (evidence === undefined || isConnected) {
      this.#missingSince = undefined;
      return;
    }
    const now = this.#deps.clock.now();
    this.#missingSince ??= now;
    if (now - this.#missingSince >= MISSING_AFTER_MS) this.#missing.resolve(evidence);
  }

  #logFailure(address: string, error: unknown): void {
    const kind = codeOf(error);
    if (this.#loggedFailures.has(kind)) return;
    this.#loggedFailures.add(kind);
    this.#deps.log.info(
      { address, reason: failedConnection(error).detail },
      'cannot connect to a controller (CONTROLLERS_ADDRESS): this matters only if the leader cannot connect to this pod either',
    );
  }
}
