import { FairQueue } from '../../shared/base/fair-queue.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { EventReason } from '../../shared/kube/events/reasons.ts';
import { needsAction, type PodProblem } from './problems.ts';
import type { PodIdentity } from './running-pod.ts';

/**
 * This is half the rate limit of the controller's Event recorder. The recorder therefore drops none of these Events,
 * and still has capacity for Events about pods that are waiting for a credential.
 */
const MAX_EVENTS_PER_SECOND = 5;
/** Kubernetes deletes an Event after an hour, so a problem that persists is reported again before that. */
const REPEAT_MS = 30 * 60_000;

export interface EventReporterDeps {
  readonly logger: Logger;
  /** Hands an Event to the controller's Event recorder. */
  readonly write: (notice: PodNotice) => void;
}

interface PodRecord extends PodIdentity {
  problems: readonly PodProblem[];
  /** When each current problem last got an Event (ms, monotonic), by `problemKey`. */
  readonly reportedAt: Map<string, number>;
  /** The pod has had a Warning Event, so it gets another Event when it recovers. */
  hasWarned: boolean;
}

/**
 * Writes a log line and a Kubernetes Event for each new problem of a pod. Pods wait in a rate-limited queue, because a
 * Vault outage affects all of them at once. A problem that is resolved while its pod waits is never reported.
 */
export class EventReporter {
  readonly #deps: EventReporterDeps;
  readonly #pods = new Map<string, PodRecord>();
  /** Pods with a new problem that needs action. */
  readonly #highPriority = new FairQueue<PodRecord>();
  /** Pods that are due for an Event about a problem that needs no action, a repeated warning, or their recovery. */
  readonly #lowPriority = new FairQueue<PodRecord>();

  constructor(deps: EventReporterDeps) {
    this.#deps = deps;
  }

  get hasQueuedEvents(): boolean {
    return !this.#highPriority.isEmpty || !this.#lowPriority.isEmpty;
  }

  /** Replaces the pod's problems. Call it periodically even if they are unchanged, so that warnings are repeated. */
  update(identity: PodIdentity, allProblems: readonly PodProblem[], now: number): void {
    const { uid, namespace, name, role } = identity;
    const problems = allProblems.filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics);
    let pod = this.#pods.get(uid);
    if (problems.length === 0 && !pod?.hasWarned) return this.forget(uid);
    pod ??= { uid, namespace, name, role, problems, reportedAt: new Map(), hasWarned: false };
    this.#pods.set(uid, pod);
    pod.problems = problems;
    const keys = problems.map(problemKey);
    for (const key of pod.reportedAt.keys()) if (!keys.includes(key)) pod.reportedAt.delete(key);
    this.#requeue(pod, now);
  }

  forget(uid: string): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    this.#highPriority.remove(pod);
    this.#lowPriority.remove(pod);
    this.#pods.delete(uid);
  }

  /** Call this once a second. Events beyond the rate limit stay queued for a later call. */
  writeEvents(now: number): void {
    for (let written = 0; written < MAX_EVENTS_PER_SECOND; written += 1) {
      const pod = this.#highPriority.take(() => true) ?? this.#lowPriority.take(() => true);
      if (pod === undefined) return;
      const problem = nextToReport(pod, now);
      if (problem === undefined) this.#reportRecovery(pod);
      else this.#reportProblem(pod, problem, now);
    }
  }

  /** Puts the pod into the right queue, or into none. A pod that is already in the right queue keeps its place. */
  #requeue(pod: PodRecord, now: number): void {
    const next = nextToReport(pod, now);
    const needsEvent = next !== undefined || pod.problems.length === 0;
    const target = next && isHighPriority(pod, next) ? this.#highPriority : this.#lowPriority;
    for (const queue of [this.#highPriority, this.#lowPriority]) {
      if (needsEvent && queue === target) queue.add(pod);
      else queue.remove(pod);
    }
  }

  #reportProblem(pod: PodRecord, problem: PodProblem, now: number): void {
    const { logger, write } = this.#deps;
    const { reason, impact, message, remedy } = problem;
    if (!pod.reportedAt.has(problemKey(problem))) {
      const level = needsAction(problem) ? 'warn' : 'info';
      logger[level]({ ...logFields(pod), reason, impact, remedy }, message);
    }
    pod.reportedAt.set(problemKey(problem), now);
    pod.hasWarned = true;
    // A message that begins with the name of a file or variable is not capitalized, because names are case-sensitive.
    const sentence = problem.names ? message : message.charAt(0).toUpperCase() + message.slice(1);
    const topic = `${reason} ${impact}`;
    write(podEvent(pod, 'VaultSecretStale', topic, `${sentence}: ${remedy}`));
    this.#requeue(pod, now);
  }

  /** Without this Event, the pod would look broken until Kubernetes deletes the last warning, an hour later. */
  #reportRecovery(pod: PodRecord): void {
    const { logger, write } = this.#deps;
    logger.info(logFields(pod), "the pod's secrets are current again");
    write(podEvent(pod, 'VaultSecretCurrent', '', "The pod's secrets are current again"));
    this.forget(pod.uid);
  }
}

function problemKey({ reason, impact, names }: PodProblem): string {
  return `${reason} ${impact} ${names}`;
}

function isHighPriority({ reportedAt }: PodRecord, problem: PodProblem): boolean {
  return needsAction(problem) && !reportedAt.has(problemKey(problem));
}

/** Returns the most urgent problem that is due for an Event. Only problems that need action are reported repeatedly. */
function nextToReport(pod: PodRecord, now: number): PodProblem | undefined {
  const isDue = (problem: PodProblem) => {
    const reportedAt = pod.reportedAt.get(problemKey(problem));
    return reportedAt === undefined || (needsAction(problem) && reportedAt + REPEAT_MS <= now);
  };
  return pod.problems.find((problem) => isHighPriority(pod, problem)) ?? pod.problems.find(isDue);
}

function podEvent(
  { uid, namespace, name }: PodIdentity,
  reason: EventReason,
  // The topic tells apart Events with the same pod and reason. A repeated topic only increments its Event's count.
  topic: string,
  message: string,
): PodNotice {
  const pod = { uid, namespace, name };
  // With the same `sharedId`, a new leader updates the previous leader's Event instead of creating a duplicate.
  const sharedId = `${reason} ${topic}`;
  return { pod, reason, topic, sharedId, message, urgency: 'usual' };
}

function logFields({ namespace, name, uid, role }: PodIdentity) {
  return { pod: `${namespace}/${name}`, uid, role };
}
