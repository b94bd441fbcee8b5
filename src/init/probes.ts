import type { IncomingMessage } from 'node:http';
import { pause } from '../base/clock.ts';
import { EXPIRY_PATH, type Expiry } from '../wire/expiry.ts';
import type { EndError } from '../wire/termination.ts';
import type { OwnPod } from './pod.ts';
import { type Endpoint, methodNotAllowed, type Port, pathOf, textReply } from './port.ts';

/** Less than the second that probes wait by default. */
const PROBE_WAIT_MS = 800;
/** Twice the default period of probes. */
const FIRST_PROBE_MS = 20_000;
/** A container cannot see its own restartPolicy, but of all init containers, only native sidecars can have probes. */
const NOT_PROBED =
  'KEEP_RENEWING is true, but no probe has asked for /readyz: this init container needs restartPolicy: Always (Kubernetes 1.29 or later) and a startupProbe. Without restartPolicy, the pod stays in Init';

/** What the probes ask the running sidecar. */
export interface SidecarHealth {
  /** Why the app has no valid credential; undefined if it has all. */
  unready(): string | undefined;
  expiry(): Expiry;
}

export interface Probes {
  /** From now on, the sidecar's health decides whether the pod is ready. */
  follow(health: SidecarHealth): void;
  /** Resolves if the kubelet is too old to start the app with its variables. */
  readonly oldKubelet: Promise<EndError>;
}

/** Answers the kubelet (`/readyz`, `/livez/CONTAINER`) and the status page (`/expiry`). The pod is unready at first. */
export function serveProbes(
  { clock, log, secrets, settings }: Pick<OwnPod, 'clock' | 'log' | 'secrets' | 'settings'>,
  port: Port,
): Probes {
  const started = Promise.withResolvers<void>();
  const oldKubelet = Promise.withResolvers<EndError>();
  let health: SidecarHealth | undefined;
  let kubelet: string | undefined;
  if (secrets !== undefined) {
    const containerOf = (request: IncomingMessage) => pathOf(request).slice('/livez/'.length);
    port.serve(
      '/livez/*',
      probeEndpoint((request) => secrets.probeApp(containerOf(request), request)),
    );
  }
  if (settings.keepRenewing) {
    const cancelWarning = clock.callAt(clock.now() + FIRST_PROBE_MS, () =>
      log.warn({}, NOT_PROBED),
    );
    const checkReadiness = async ({ headers }: IncomingMessage) => {
      cancelWarning();
      // Only the first probe counts, or anyone who reaches the port could end a running sidecar.
      kubelet ??= headers['user-agent'];
      const problem = secrets?.kubeletProblem(kubelet);
      if (problem !== undefined) {
        oldKubelet.resolve(problem);
        return problem.message;
      }
      // The kubelet would repeat a failed probe only after a second.
      if (!health) await Promise.race([started.promise, pause(clock, PROBE_WAIT_MS)]);
      return health ? health.unready() : 'waiting for a push';
    };
    port.serve('/readyz', probeEndpoint(checkReadiness));
    port.serve(EXPIRY_PATH, () => {
      return {
        status: 200,
        type: 'application/json',
        body: JSON.stringify(health?.expiry() ?? {}),
      };
    });
  }
  return {
    follow(running) {
      health = running;
      started.resolve();
    },
    oldKubelet: oldKubelet.promise,
  };
}

/** @param check resolves with why the probe fails, or with undefined if it succeeds */
function probeEndpoint(check: (request: IncomingMessage) => Promise<string | undefined>): Endpoint {
  return async (request) => {
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    if (!isRead) return methodNotAllowed('GET, HEAD', 'Use GET for probes');
    const failure = await check(request);
    return failure === undefined ? textReply(200, 'ok') : textReply(503, failure);
  };
}
