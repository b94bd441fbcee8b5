import type { IncomingMessage } from 'node:http';
import { pause } from '../base/clock.ts';
import { EXPIRY_PATH, type Expiry } from '../wire/expiry.ts';
import { encodeProbeWarning, PROBE_WARNING_STATUS } from '../wire/secret-problem.ts';
import type { InitError } from '../wire/termination.ts';
import { logsInItself } from './login-settings.ts';
import type { OwnPod } from './pod.ts';
import { currentProblems, type NoticedProblem, readinessOf } from './problems.ts';
import {
  type Endpoint,
  type HttpReply,
  methodNotAllowed,
  pathOf,
  type Server,
  textReply,
} from './server.ts';

/** Less than the second that probes wait by default. */
const PROBE_WAIT_MS = 800;
/** Twice the default period of probes. */
const FIRST_PROBE_MS = 20_000;
/** The startup probe comes every second, so a kubelet that can start the app has been seen long before. */
const KUBELET_SEEN_MS = 10_000;
/** A container cannot see its own restartPolicy, but of all init containers, only native sidecars can have probes. */
const NOT_PROBED =
  'KEEP_RENEWING is true, but no probe has asked for /readyz: this init container needs restartPolicy: Always (Kubernetes 1.29 or later) and a startupProbe. Without restartPolicy, the pod stays in Init';

type ProbedPod = Pick<OwnPod, 'clock' | 'log' | 'secrets' | 'settings'>;

/** What the probes ask the running sidecar. */
export interface SidecarHealth {
  problems(): NoticedProblem[];
  expiry(): Expiry;
}

export interface Probes {
  /** From now on, the sidecar's health decides whether the pod is ready. */
  follow(health: SidecarHealth): void;
  /** Resolves if the kubelet is too old to start the app with its variables. */
  readonly oldKubelet: Promise<InitError>;
}

/** Answers the kubelet (`/readyz`, `/livez/CONTAINER`) and the controller (`/expiry`). The pod is unready at first. */
export function serveProbes(pod: ProbedPod, port: Server): Probes {
  const { clock, secrets, settings } = pod;
  const started = Promise.withResolvers<void>();
  const kubelet = kubeletCheck(pod);
  let running: { readonly health: SidecarHealth; readonly since: number } | undefined;

  const answerReadiness = async ({ headers }: IncomingMessage): Promise<HttpReply> => {
    const tooOld = kubelet.admit(headers['user-agent']);
    if (tooOld !== undefined) return textReply(503, tooOld.message);
    // The kubelet would repeat a failed probe only after a second.
    if (!running) await Promise.race([started.promise, pause(clock, PROBE_WAIT_MS)]);
    if (!running)
      return textReply(503, logsInItself(settings) ? 'logging in' : 'waiting for a push');
    const noticed = running.health.problems();
    const readiness = readinessOf(noticed, running.since, clock.now());
    if (readiness === 'ready') return textReply(200, 'ok');
    const status = readiness === 'warn' ? PROBE_WARNING_STATUS : 503;
    return textReply(status, encodeProbeWarning(currentProblems(noticed, clock)));
  };
  const answerExpiry = (): HttpReply => {
    const problems = currentProblems(running?.health.problems() ?? [], clock);
    const expiry: Expiry = {
      ...running?.health.expiry(),
      ...(problems.length > 0 && { problems }),
    };
    return { status: 200, type: 'application/json', body: JSON.stringify(expiry) };
  };
  const answerLiveness = async (request: IncomingMessage): Promise<HttpReply> => {
    const failure = await secrets?.answerLiveness(pathOf(request).slice('/livez/'.length), request);
    return failure === undefined ? textReply(200, 'ok') : textReply(503, failure);
  };

  if (secrets !== undefined) port.serve('/livez/*', onlyGet(answerLiveness));
  if (settings.keepRenewing) {
    port.serve('/readyz', onlyGet(answerReadiness));
    port.serve(EXPIRY_PATH, answerExpiry);
  }
  return {
    follow(health) {
      running = { health, since: clock.now() };
      started.resolve();
    },
    oldKubelet: started.promise.then(() => kubelet.waitForOldOne()),
  };
}

function onlyGet(endpoint: (request: IncomingMessage) => Promise<HttpReply>): Endpoint {
  return (request) =>
    request.method === 'GET' || request.method === 'HEAD'
      ? endpoint(request)
      : methodNotAllowed('GET, HEAD', 'Use GET for probes');
}

/**
 * Finds a kubelet that sends no probes, or that is too old, by its User-Agent. A neighbor can claim any, but cannot
 * hide the real kubelet: so the kubelet counts as old only if no probe of a newer one ever comes.
 */
function kubeletCheck({ clock, log, secrets, settings }: ProbedPod) {
  const oldSeen = Promise.withResolvers<InitError>();
  let isNewSeen = false;
  const cancelWarning = settings.keepRenewing
    ? clock.callAt(clock.now() + FIRST_PROBE_MS, () => log.warn({}, NOT_PROBED))
    : undefined;
  return {
    /** Notes a probe, and returns why its sender cannot start the app, if that is so. */
    admit(userAgent: string | undefined): InitError | undefined {
      cancelWarning?.();
      const problem = secrets?.kubeletProblem(userAgent);
      if (problem === undefined) isNewSeen = true;
      else oldSeen.resolve(problem);
      return problem;
    },
    async waitForOldOne(): Promise<InitError> {
      const problem = await oldSeen.promise;
      await pause(clock, KUBELET_SEEN_MS);
      return isNewSeen ? await new Promise<never>(() => {}) : problem;
    },
  };
}
