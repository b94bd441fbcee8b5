import { messageOf } from '../../base/errors.ts';
import { sanitize } from '../../base/sanitize.ts';
import { DEFAULT_STATUS_PORT } from '../../config/schema/configuration.ts';
import type { DeliveryController } from '../../delivery/delivery-controller.ts';
import { eligibilityOptions } from '../../delivery/eligibility.ts';
import type { PushTarget } from '../../delivery/pusher.ts';
import type { Election } from '../../election/election.ts';
import { createPodsApi, podScope } from '../../kube/follow-pods.ts';
import {
  BEING_SERVED,
  groupPods,
  type ListedPod,
  listWaiting,
} from '../../status/collect/causes.ts';
import { certificatesIn, ownCredential, peerHealth } from '../../status/collect/controllers.ts';
import { askSidecar, ExpirySurvey } from '../../status/collect/expiring.ts';
import type { History } from '../../status/collect/history.ts';
import type { GetTextOptions } from '../../status/get-text.ts';
import { type ReadStatus, statusServer } from '../../status/server.ts';
import {
  type ControllerStatus,
  type Leadership,
  parseFilter,
  timeText,
} from '../../status/status.ts';
import type { ReadinessCheck } from '../../telemetry/health.ts';
import { serve } from '../../telemetry/http-server.ts';
import type { Metric } from '../../telemetry/metrics/metric-kit.ts';
import { decodeClaimingPod } from '../../tokens/claim.ts';
import type { KeepAlive } from '../../tokens/keep-alive.ts';
import type { ControllerContext } from './controller-context.ts';
import type { ControllerVault } from './open-vault.ts';
import type { Roster } from './start-election.ts';

interface StatusParts extends ControllerContext {
  readonly vault: ControllerVault;
  readonly delivery: DeliveryController;
  readonly tokens: KeepAlive | undefined;
  readonly election: Election;
  readonly roster: Roster;
  readonly checks: readonly ReadinessCheck[];
  readonly history: History;
}

/** While more pods than this are being served, the survey of running pods waits. */
const BUSY_PODS = 20;
const NO_SURVEY = { listed: [], checked: null, gap: null };

/** @throws ListenError, unless the port is the default */
export async function serveStatus(parts: StatusParts): Promise<Disposable> {
  const { settings, logger } = parts;
  const { port } = settings.status;
  const running = new DisposableStack();
  if (port === 0) return running;
  // A request to a silent peer or sidecar must not delay the controller's exit.
  const { signal } = running.adopt(new AbortController(), (requests) => requests.abort());
  const asking = { ...parts, signal };
  const server = statusServer(statusReader(asking, running.use(surveyOf(asking))), (error) =>
    logger.error({ error }, 'could not serve the status page'),
  );
  try {
    const keys = { portKey: 'status.port', addressKey: 'status.port' };
    running.use(await serve(server, { port, address: '127.0.0.1', ...keys }));
  } catch (error) {
    // An installation that is older than the page may use this port for something else.
    if (port !== DEFAULT_STATUS_PORT) throw error;
    logger.info({}, `running without the status page: ${messageOf(error)}`);
  }
  return running;
}

function statusReader(parts: StatusParts & GetTextOptions, survey: ExpirySurvey): ReadStatus {
  const { settings, clock, delivery, election, roster, history } = parts;
  const healthOf = peerHealth(settings.health.port, parts);
  return async (filterText) => {
    const { pod: source, address } = roster.self;
    const others = await healthOf(
      roster.peers.filter(({ ip, podName }) => ip !== address && podName !== source),
    );
    const filter = parseFilter(filterText);
    const grouped = (all: readonly ListedPod[]) => groupPods(all.filter(({ pod }) => filter(pod)));
    delivery.stepDownIfExpired();
    const waiting = listWaiting(delivery.waitingPods(), clock);
    const isBusy = waiting.filter(({ cause }) => cause === BEING_SERVED).length > BUSY_PODS;
    const isLeader = election.leader()?.isUs;
    if (isLeader) survey.refresh(isBusy);
    const { listed, ...state } = isLeader ? survey.findings : NO_SURVEY;
    return {
      time: timeText(clock.wallClock()),
      source,
      leader: leadership(parts),
      controllers: [ownStatus(parts), ...others],
      waiting: grouped(waiting),
      expiring: { ...grouped(listed), ...state },
      deliveries: history.deliveries(filter),
      failures: history.failures(filter),
    };
  };
}

function surveyOf(parts: StatusParts & GetTextOptions): ExpirySurvey {
  const { settings, kube, clock, tokens } = parts;
  const { watch, podSelector } = settings.kubernetes;
  const pods = createPodsApi(kube, podScope(watch), podSelector, decodeClaimingPod);
  const ask = (sidecar: PushTarget) => askSidecar(sidecar, parts);
  return new ExpirySurvey({
    ...eligibilityOptions(settings, parts.variables),
    tokens,
    clock,
    pods,
    ask,
  });
}

function leadership({ election, roster, clock }: StatusParts): Leadership | null {
  const leader = election.leader();
  // After a restart, the Lease still names the previous process of this pod.
  if (leader === undefined || (podOf(leader.identity) === roster.self.pod && !leader.isUs)) {
    return null;
  }
  const previous = roster.leaders.findLast((identity) => identity !== leader.identity);
  return {
    pod: podOf(leader.identity),
    since: timeText(clock.wallClock() + leader.since - clock.now()),
    previous: previous === undefined ? null : podOf(previous),
  };
}

function podOf(identity: string): string {
  return sanitize(identity.replace(/_[^_]*$/, ''));
}

function ownStatus({ roster, checks, vault, metrics, clock }: StatusParts): ControllerStatus {
  const now = clock.wallClock();
  const { tokenLifetime, certificateNotBefore, certificateNotAfter } = metrics.credentials;
  const msOf = (seconds: Metric) => (seconds.samples()[0]?.[1] ?? Number.NaN) * 1_000;
  const tokenEnd = now + vault.tokenLeftMs();
  const validities = [
    { name: 'Vault token', from: tokenEnd - msOf(tokenLifetime), to: tokenEnd },
    ...certificatesIn(vault.ca(), "Vault's CA"),
    ...certificatesIn(vault.clientCertificate(), 'Client certificate'),
    {
      name: 'Metrics certificate',
      from: msOf(certificateNotBefore),
      to: msOf(certificateNotAfter),
    },
  ];
  return {
    pod: roster.self.pod,
    unreachable: null,
    checks: checks.map((check) => {
      const state = check.state();
      return { name: check.name, problem: state === 'ok' ? null : state.reason };
    }),
    // What this controller does not have, or not yet, has no end.
    credentials: validities.filter(({ to }) => to > 0).map((one) => ownCredential(one, now)),
  };
}
