import type { Logger } from '../base/logger.ts';
import { FairQueue } from '../delivery/fair-queue.ts';
import type { PodNotice } from '../kube/events/events-api.ts';
import { needsAction, type PodProblem } from './problems.ts';
import type { ServedPod } from './running-pod.ts';

/** Half of what the recorder writes, so that its queue drops none of these and has room for waiting pods. */
const EVENTS_A_SECOND = 5;
/** Kubernetes deletes an Event after an hour. */
const REPEAT_MS = 30 * 60_000;

export interface AnnouncerParts {
  readonly logger: Logger;
  readonly write: (notice: PodNotice) => void;
}

interface PodRecord extends ServedPod {
  problems: readonly PodProblem[];
  /** When each trouble had its last Event (ms, monotonic), by `keyOf`. */
  readonly said: Map<string, number>;
  hasWarned: boolean;
}

/**
 * Gives each new trouble a log line and an Event, at a pace that holds when Vault fails for all pods at once. What
 * is over before its turn is never written.
 */
export class Announcer {
  readonly #parts: AnnouncerParts;
  readonly #pods = new Map<string, PodRecord>();
  /** The first has new problems that need action. The second has notices, repetitions and recoveries. */
  readonly #queues = [new FairQueue<PodRecord>(), new FairQueue<PodRecord>()] as const;

  constructor(parts: AnnouncerParts) {
    this.#parts = parts;
  }

  /** Takes all that problems the pod now. Call it again from time to time, for the repetitions. */
  update({ uid, namespace, name, role }: ServedPod, all: readonly PodProblem[], now: number): void {
    const problems = all.filter(({ isStatusOnly }) => !isStatusOnly);
    const known = this.#pods.get(uid);
    if (problems.length === 0 && !known?.hasWarned) return this.forget(uid);
    const pod = known ?? {
      uid,
      namespace,
      name,
      role,
      problems,
      said: new Map(),
      hasWarned: false,
    };
    this.#pods.set(uid, pod);
    pod.problems = problems;
    const keys = problems.map(keyOf);
    for (const key of pod.said.keys()) if (!keys.includes(key)) pod.said.delete(key);
    this.#enqueue(pod, now);
  }

  forget(uid: string): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    for (const queue of this.#queues) queue.remove(pod);
    this.#pods.delete(uid);
  }

  /** Writes the Events of one second. */
  announce(now: number): void {
    const [first, second] = this.#queues;
    for (let written = 0; written < EVENTS_A_SECOND; written += 1) {
      const pod = first.take(() => true) ?? second.take(() => true);
      if (pod === undefined) return;
      const trouble = nextOf(pod, now);
      if (trouble === undefined) this.#recovered(pod);
      else this.#warn(pod, trouble, now);
    }
  }

  /** A pod that stays in the same queue keeps its place. */
  #enqueue(pod: PodRecord, now: number): void {
    const [first, second] = this.#queues;
    const next = nextOf(pod, now);
    const isDue = next !== undefined || pod.problems.length === 0;
    const own = next !== undefined && isPressing(pod, next) ? first : second;
    for (const queue of this.#queues) {
      if (isDue && queue === own) queue.add(pod);
      else queue.remove(pod);
    }
  }

  #warn(pod: PodRecord, trouble: PodProblem, now: number): void {
    const { logger, write } = this.#parts;
    const { reason, impact, message, remedy } = trouble;
    if (!pod.said.has(keyOf(trouble))) {
      const level = needsAction(trouble) ? 'warn' : 'info';
      logger[level]({ ...about(pod), reason, impact, remedy }, message);
    }
    pod.said.set(keyOf(trouble), now);
    pod.hasWarned = true;
    // The name of a file or variable keeps its case.
    const sentence = trouble.names ? message : message.charAt(0).toUpperCase() + message.slice(1);
    const topic = `${reason} ${impact}`;
    write(notice(pod, 'Warning', 'VaultSecretStale', topic, `${sentence}: ${remedy}`));
    this.#enqueue(pod, now);
  }

  /** Without this Event, the pod would look broken for another hour. */
  #recovered(pod: PodRecord): void {
    const { logger, write } = this.#parts;
    logger.info(about(pod), "the pod's secrets are current again");
    write(notice(pod, 'Normal', 'VaultSecretCurrent', '', "The pod's secrets are current again"));
    this.forget(pod.uid);
  }
}

function keyOf({ reason, impact, names }: PodProblem): string {
  return `${reason} ${impact} ${names}`;
}

function isPressing({ said }: PodRecord, trouble: PodProblem): boolean {
  return needsAction(trouble) && !said.has(keyOf(trouble));
}

/** The trouble that needs an Event most, if any does. A notice is not repeated. */
function nextOf(pod: PodRecord, now: number): PodProblem | undefined {
  const isDue = (trouble: PodProblem) => {
    const saidAt = pod.said.get(keyOf(trouble));
    return saidAt === undefined || (needsAction(trouble) && saidAt + REPEAT_MS <= now);
  };
  return pod.problems.find((one) => isPressing(pod, one)) ?? pod.problems.find(isDue);
}

/** With the `sharedId`, a new leader updates the Event of the last one instead of adding its own. */
function notice(
  { uid, namespace, name }: ServedPod,
  type: PodNotice['type'],
  reason: string,
  topic: string,
  message: string,
): PodNotice {
  const [pod, sharedId] = [{ uid, namespace, name }, `${reason} ${topic}`];
  return { pod, type, reason, topic, sharedId, message, urgency: 'usual' };
}

function about({ namespace, name, uid, role }: ServedPod) {
  return { pod: `${namespace}/${name}`, uid, role };
}
