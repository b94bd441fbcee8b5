import type { IncomingMessage } from 'node:http';
import { every, pause } from '../../shared/base/clock.ts';
import {
  EXPIRY_PATH,
  type Expiry,
  encodeExpiry,
  FROM_LEADER_HEADER,
  LEADER_WITHOUT_VAULT,
} from '../../shared/wire/expiry.ts';
import { encodeProbeWarning, PROBE_WARNING_STATUS } from '../../shared/wire/secret-problem.ts';
import type { InitError } from '../../shared/wire/termination.ts';
import {
  currentProblems,
  type LocalProblem,
  problemsBySecret,
  readinessOf,
} from '../base/problems.ts';
import type { OwnPod } from '../context/pod.ts';
import type { ReverseConnector } from '../server/reverse-connector.ts';
import {
  type Endpoint,
  type HttpReply,
  methodNotAllowed,
  pathOf,
  type Server,
  textReply,
} from '../server/server.ts';
import { logsInItself } from '../settings/login-settings.ts';
import type { PodEnd } from './pod-end.ts';
import { followPolls } from './polls.ts';

/** The sidecar's own liveness probe uses a path that is answered with 200, whatever its secrets' state. */
const OWN_LIVENESS_URL = `${EXPIRY_PATH}?liveness`;
/** How long an ordinary probe is held while the sidecar starts. It is less than the default probe timeout of 1 s. */
const PROBE_WAIT_MS = 800;
/** If no probe arrives within this time, which is twice the default probe period, a warning is logged. */
const FIRST_PROBE_TIMEOUT_MS = 20_000;
/**
 * After a probe that claims to come from an old kubelet, the sidecar waits this long for a probe from a supported one.
 * The startup probe runs every second, so the real kubelet is seen well within that time.
 */
const SUPPORTED_KUBELET_WAIT_MS = 10_000;
/**
 * A container cannot see its own restartPolicy. But native sidecars are the only init containers that can have probes,
 * so the lack of probes suggests that the restartPolicy is missing.
 */
const NO_PROBE_WARNING =
  'KEEP_RENEWING is true, but no probe has asked for /readyz: this init container needs restartPolicy: Always (Kubernetes 1.29 or later) and a startupProbe. Without restartPolicy, the pod stays in Init';

type ProbedPod = Pick<OwnPod, 'clock' | 'log' | 'secrets' | 'settings'>;

/** The state of the running sidecar, from which probes are answered. */
export interface SidecarHealth {
  problems(): LocalProblem[];
  expiry(): Expiry;
}

interface StartedSidecar {
  readonly health: SidecarHealth;
  readonly since: number;
}

export interface Probes {
  /** After this call, the sidecar's health decides whether the pod is ready. */
  setSidecar(health: SidecarHealth): void;
  /** Resolves at the next poll by a leader that can use Vault. Anyone can forge such a poll. */
  nextPollByFitLeader(): Promise<void>;
  /** Resolves if the kubelet is too old to give the app the environment variables that hold its secrets. */
  waitForOldKubelet(): Promise<InitError>;
}

/**
 * Serves `/readyz`, `/livez/CONTAINER` and `/expiry?liveness` for the kubelet, and `/expiry` for the controller. The pod
 * is unready until `setSidecar` is called.
 */
export function serveProbes(
  pod: ProbedPod,
  server: Server,
  connector: Pick<ReverseConnector, 'stayConnectedFor'>,
  podEnd: Pick<PodEnd, 'recordStart' | 'recordPassedProbe' | 'recordLivenessProbe'>,
): Probes {
  const { clock, secrets, settings } = pod;
  const kubelet = watchKubelet(pod);
  let sidecar: StartedSidecar | undefined;
  const readinessReply = readinessReplies(pod);
  const heldProbes = new Set<() => void>();

  const holdUntilStarted = async ({ headers, socket }: IncomingMessage) => {
    const { promise, resolve: release } = Promise.withResolvers<void>();
    heldProbes.add(release);
    // A probe with this header has a long timeout. It never fails, because each failure would be a Warning Event.
    if (headers['prefer'] === 'wait') socket.once('close', () => release());
    else clock.callAt(clock.now() + PROBE_WAIT_MS, release);
    using _whileHeld = every(clock, 1_000, () => secrets?.recordKubelet?.());
    await promise;
    heldProbes.delete(release);
  };
  const currentExpiry = (): Expiry => {
    const problems = currentProblems(sidecar?.health.problems() ?? [], clock);
    return { ...sidecar?.health.expiry(), ...(problems.length > 0 && { problems }) };
  };
  const polls = followPolls(pod, connector, currentExpiry);
  const answerReadiness = async (request: IncomingMessage): Promise<HttpReply> => {
    const tooOld = kubelet.recordProbe(request.headers['user-agent']);
    if (tooOld !== undefined) return textReply(503, tooOld.message);
    // Hold the probe instead of failing it, because the kubelet would wait a second before it probes again.
    if (!sidecar) await holdUntilStarted(request);
    if (!sidecar) {
      return textReply(503, logsInItself(settings) ? 'logging in' : 'waiting for a push');
    }
    polls.updateConnector();
    const reply = readinessReply(request, sidecar);
    if (reply.status < 400 && isFromKubelet(request)) podEnd.recordPassedProbe();
    return reply;
  };
  const answerExpiry = ({ url, socket, headers }: IncomingMessage): HttpReply => {
    if (url === OWN_LIVENESS_URL) {
      podEnd.recordLivenessProbe();
      return textReply(200, 'ok');
    }
    const leader = headers[FROM_LEADER_HEADER];
    if (sidecar && leader !== undefined) {
      const wasReverse = socket.localPort !== server.address.port;
      polls.record({ wasReverse, isLeaderFit: leader !== LEADER_WITHOUT_VAULT });
    }
    const body = encodeExpiry(currentExpiry(), headers, () =>
      problemsBySecret(sidecar?.health.problems() ?? [], clock),
    );
    return { status: 200, type: 'application/json', body };
  };
  const answerLiveness = async (request: IncomingMessage): Promise<HttpReply> => {
    const failure = await secrets?.answerProbe(pathOf(request).slice('/livez/'.length), request);
    return failure === undefined ? textReply(200, 'ok') : textReply(503, failure);
  };

  if (secrets !== undefined) server.serve('/livez/*', onlyGet(answerLiveness));
  if (settings.keepRenewing) {
    server.serve('/readyz', onlyGet(answerReadiness));
    server.serve(EXPIRY_PATH, answerExpiry);
  }
  return {
    setSidecar(health) {
      sidecar = { health, since: clock.now() };
      podEnd.recordStart();
      for (const release of heldProbes) release();
      polls.updateConnector();
    },
    nextPollByFitLeader: polls.nextByFitLeader,
    waitForOldKubelet: kubelet.waitForUnsupportedVersion,
  };
}

/** Returns the function that answers `/readyz` once the sidecar has started. */
function readinessReplies({ clock, secrets }: ProbedPod) {
  /** When a readiness probe last failed for an app's restart. A failed probe shows no warning, so those begin again. */
  let awaitedRestartAt = -Infinity;
  return (request: IncomingMessage, sidecar: StartedSidecar): HttpReply => {
    // The startup probe and the controller only ask whether the sidecar has its secrets.
    if (isKubeletsReadinessProbe(request) && secrets?.appHasDeadSecret?.()) {
      awaitedRestartAt = clock.now();
      return textReply(503, 'waiting for the app to restart with its new secrets');
    }
    const localProblems = sidecar.health.problems();
    const readiness = readinessOf(localProblems, sidecar.since, clock.now(), awaitedRestartAt);
    if (readiness === 'ready') return textReply(200, 'ok');
    const status = readiness === 'warn' ? PROBE_WARNING_STATUS : 503;
    return textReply(status, encodeProbeWarning(currentProblems(localProblems, clock)));
  };
}

/** The controller sends no User-Agent. */
function isFromKubelet({ headers }: IncomingMessage): boolean {
  return headers['user-agent'] !== undefined;
}

/** The startup probe has the header `Prefer`. */
function isKubeletsReadinessProbe(request: IncomingMessage): boolean {
  return isFromKubelet(request) && request.headers['prefer'] === undefined;
}

function onlyGet(endpoint: (request: IncomingMessage) => Promise<HttpReply>): Endpoint {
  return (request) =>
    request.method === 'GET' || request.method === 'HEAD'
      ? endpoint(request)
      : methodNotAllowed('GET, HEAD', 'Use GET for probes');
}

/**
 * Detects a kubelet that sends no probes, or whose User-Agent shows that it is too old. Another pod can send any
 * User-Agent, but it cannot suppress the real kubelet's probes. So the kubelet counts as too old only if no probe from
 * a supported version arrives.
 */
function watchKubelet({ clock, log, secrets, settings }: ProbedPod) {
  const oldKubeletSeen = Promise.withResolvers<InitError>();
  let hasSeenSupportedKubelet = false;
  const cancelWarning = settings.keepRenewing
    ? clock.callAt(clock.now() + FIRST_PROBE_TIMEOUT_MS, () => log.warn({}, NO_PROBE_WARNING))
    : undefined;
  return {
    /** Records a probe, and returns an error if its sender is too old to start the app. */
    recordProbe(userAgent: string | undefined): InitError | undefined {
      cancelWarning?.();
      if (userAgent !== undefined) secrets?.recordKubelet?.();
      const problem = secrets?.kubeletProblem?.(userAgent);
      if (problem !== undefined) oldKubeletSeen.resolve(problem);
      // The controller also asks for `/readyz`. It sends no User-Agent, and says nothing about the kubelet.
      else if (userAgent !== undefined) hasSeenSupportedKubelet = true;
      return problem;
    },
    async waitForUnsupportedVersion(): Promise<InitError> {
      const problem = await oldKubeletSeen.promise;
      await pause(clock, SUPPORTED_KUBELET_WAIT_MS);
      // With a supported kubelet there is nothing to report, so the promise never resolves.
      return hasSeenSupportedKubelet ? await new Promise<never>(() => {}) : problem;
    },
  };
}
