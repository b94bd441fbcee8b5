import { get as getHttp, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { get as getHttps } from 'node:https';
import { connect } from 'node:net';
import { messageOf } from '../base/errors.ts';
import { hostPort } from '../base/ip.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Environment } from '../base/user-text.ts';
import type { PodSecretsParts } from '../init/pod-secrets.ts';
import type { ReportProblem } from './annotations.ts';

/** A container whose liveness probe the admission policy has sent to the sidecar. */
export interface RestartableContainer {
  readonly name: string;
  /** After this many failed probes in a row, the kubelet restarts it. */
  readonly threshold: number;
  /** Without RESTART_PROBES, as in a manifest that an older `inject` has written, the times below are guesses. */
  readonly hasProbeTimes: boolean;
  readonly periodMs: number;
  readonly timeoutMs: number;
  /** How long the kubelet lets the container shut down. */
  readonly graceMs: number;
  /** How long the probes give the pod's slowest restartable container to start; 0 if they don't say. */
  readonly startMs: number;
  /** The probe in its manifest, if there is one. */
  readonly probe: OwnProbe | undefined;
}

interface OwnProbe {
  readonly scheme: string;
  readonly port: number;
  readonly path: string;
  /** Undefined if the policy is older than RESTART_PROBES: then only the kubelet's requests have them. */
  readonly headers: OutgoingHttpHeaders | undefined;
}

/**
 * Reads RESTART_CONTAINERS, with lines such as `app 3` and `app 3 HTTP 8080 /healthz`, and RESTART_PROBES, with the
 * seconds of each container's period, timeout and grace period (`app 10 1 30`), and its headers (`app Host: shop`).
 * APP_START_SECONDS is one number for the whole pod.
 */
export function parseRestartableContainers(
  environment: Environment,
  report: ReportProblem,
): RestartableContainer[] {
  const linesOf = (variable: string) => (environment[variable] ?? '').split('\n').filter(Boolean);
  const details = linesOf('RESTART_PROBES');
  const startSeconds = Number(/^\d+$/.exec(environment['APP_START_SECONDS'] ?? '')?.[0] ?? 0);
  return linesOf('RESTART_CONTAINERS').flatMap((line) => {
    const [, name, threshold, scheme, port, path = ''] =
      /^([a-z0-9-]+) (\d+)(?: (HTTPS?|TCP) (\d+)(?: \/?(.*))?)?$/.exec(line) ?? [];
    if (name === undefined || Number(port) > 65_535) {
      const advice = 'check that the container has the port that its liveness probe names';
      report('RESTART_CONTAINERS', `has the line ${sanitize(line)}: ${advice}`);
      return [];
    }
    const own = details.flatMap((one) =>
      one.startsWith(`${name} `) ? one.slice(name.length + 1) : [],
    );
    const seconds = own
      .find((one) => /^[1-9]\d* [1-9]\d* \d+$/.test(one))
      ?.split(' ')
      .map(Number);
    const [period = scheme ? 10 : 5, timeout = period, grace = 30] = seconds ?? [];
    const escaped = `/${path.replace(/[^\x21-\x7e]+/g, encodeURI)}`;
    const headers = seconds && headersIn(own);
    return {
      name,
      threshold: Number(threshold),
      hasProbeTimes: seconds !== undefined,
      periodMs: period * 1_000,
      timeoutMs: timeout * 1_000,
      graceMs: grace * 1_000,
      startMs: startSeconds * 1_000,
      probe: scheme ? { scheme, port: Number(port), path: escaped, headers } : undefined,
    };
  });
}

/** As the kubelet sends them: apps recognize probes by the User-Agent, and an empty Accept removes that header. */
function headersIn(lines: readonly string[]): OutgoingHttpHeaders {
  const given = lines.flatMap((line) => {
    const [, name, value = ''] = /^([\w-]+): ?(.*)$/.exec(line) ?? [];
    // Node writes headers as Latin-1, and the kubelet as UTF-8.
    return name ? { name: name.toLowerCase(), value: Buffer.from(value).toString('latin1') } : [];
  });
  const headers = new Map([
    ['user-agent', ['kube-probe/1.35']],
    ['accept', ['*/*']],
  ]);
  for (const [name, all] of Map.groupBy(given, ({ name }) => name)) {
    headers.set(
      name,
      all.map(({ value }) => value),
    );
  }
  if (headers.get('accept')?.[0] === '') headers.delete('accept');
  return Object.fromEntries(
    [...headers].map(([name, all]) => [name, name === 'host' ? all[0] : all]),
  );
}

/** Resolves with why the app's own liveness probe fails, or with undefined if it succeeds. */
export type AppProbe = (request: IncomingMessage) => Promise<string | undefined>;

/**
 * The sidecar cannot tell the kubelet from a neighbor. So it probes the app at most once in a period, all requests in
 * that period get the same result, and nothing in a request decides how the app is probed.
 */
export function appProbe(parts: ProbeParts, container: RestartableContainer): AppProbe {
  const { name, probe, periodMs } = container;
  let last: { readonly period: number; readonly result: Promise<string | undefined> } | undefined;
  const run = async (own: OwnProbe, request: IncomingMessage) => {
    const reason = await send(parts, own, container.timeoutMs, request).catch(messageOf);
    if (reason)
      parts.log.warn({ container: name, reason }, "the app's own liveness probe has failed");
    return reason;
  };
  return async (request) => {
    if (probe === undefined) return undefined;
    // Such a probe carries the headers of its request, so its result is good for no other.
    if (!container.hasProbeTimes) return await run(probe, request);
    const period = Math.floor(parts.clock.now() / periodMs);
    if (last?.period !== period) last = { period, result: run(probe, request) };
    return await last.result;
  };
}

export type ProbeParts = Pick<PodSecretsParts, 'clock' | 'log' | 'environment'>;

/** Probes the app as the kubelet would: at the pod's address, and for as long as the kubelet waits. */
async function send(
  { clock, environment }: ProbeParts,
  { scheme, port, path, headers }: OwnProbe,
  timeoutMs: number,
  request: IncomingMessage,
): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const host =
    environment['POD_IP'] || (request.socket.localAddress?.replace(/^::ffff:/, '') ?? '');
  const passed = headers ?? forwardedHeaders(request, hostPort(host, port));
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
  const giveUp = () => resolve('no answer within the timeout of the probe');
  const cancel = clock.callAt(clock.now() + timeoutMs, giveUp);
  const reason = await promise;
  cancel();
  attempt.destroy();
  return reason;
}

function forwardedHeaders({ headers, socket }: IncomingMessage, host: string): OutgoingHttpHeaders {
  const isOurs = headers.host?.endsWith(`:${socket.localPort}`) ?? true;
  return isOurs ? { ...headers, host } : headers;
}
