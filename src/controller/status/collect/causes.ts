/** Why pods are listed, and their groups by cause. */

import { commandsIn } from '../../../shared/base/advice.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { type Explanation, inSentences } from '../../../shared/base/explanation.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { roleOf } from '../../../shared/kube/pod-facts.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { classify, type WaitCause } from '../../delivery/classify.ts';
import { explainDelay } from '../../delivery/explain/delays.ts';
import { explainIneligible } from '../../delivery/explain/ineligible.ts';
import { explainInitFailure } from '../../delivery/explain/pod-failures.ts';
import type { DelayReason, PodRef, WaitingPod } from '../../delivery/reporters/delivery-report.ts';
import { qualifiedName } from '../../delivery/role.ts';
import {
  type PodGroup,
  type PodGroups,
  type PodName,
  SEVERITY_RANK,
  type Severity,
  timeText,
} from '../status.ts';

export interface Cause extends Explanation {
  readonly reason: string;
  readonly severity: Severity;
  /** Separates pods with the same reason that need different remedies, such as by their role. */
  readonly about?: string;
  readonly lacksContainer?: boolean;
}

export interface ListedPod {
  readonly pod: PodName;
  readonly cause: Cause;
  /** Milliseconds since the Unix epoch. */
  readonly time: number;
}

const MAX_GROUPS = 12;
const MAX_PODS_IN_GROUP = 50;

interface Members {
  count: number;
  readonly oldest: ListedPod[];
}

/** Its size does not depend on the number of pods with one cause. */
export class PodGrouper {
  readonly #byCause = new Map<string, Members>();
  readonly #counts = { count: 0, problems: 0 };
  readonly #lastCounted: { count?: PodName; problems?: PodName } = {};

  /** A running pod can be listed for several causes. It counts once if they are added in a row. */
  add(listed: ListedPod): void {
    const { pod, cause, time } = listed;
    this.#countOnce('count', pod);
    if (cause.severity === 'problem') this.#countOnce('problems', pod);
    const id = `${cause.reason} ${cause.about ?? ''}`.trim();
    const members = this.#byCause.get(id) ?? { count: 0, oldest: [] };
    this.#byCause.set(id, members);
    members.count += 1;
    const { oldest } = members;
    oldest.splice(oldest.findLastIndex((one) => one.time <= time) + 1, 0, listed);
    oldest.splice(MAX_PODS_IN_GROUP);
  }

  result(): PodGroups {
    const all = [...this.#byCause].flatMap(([id, { count, oldest }]) =>
      oldest[0] ? { id, count, oldest, ...oldest[0] } : [],
    );
    const rankOf = ({ cause }: ListedPod) => SEVERITY_RANK[cause.severity];
    all.sort((a, b) => rankOf(a) - rankOf(b) || b.count - a.count || a.time - b.time);
    const groups = all.slice(0, MAX_GROUPS).map((one) => groupOf(one.id, one.cause, one));
    return { ...this.#counts, groups, omittedGroups: all.length - groups.length };
  }

  #countOnce(key: 'count' | 'problems', pod: PodName): void {
    if (this.#lastCounted[key] !== pod) this.#counts[key] += 1;
    this.#lastCounted[key] = pod;
  }
}

export function groupPods(listed: Iterable<ListedPod>): PodGroups {
  const grouper = new PodGrouper();
  for (const one of listed) grouper.add(one);
  return grouper.result();
}

function groupOf(id: string, cause: Cause, { count, oldest }: Members): PodGroup {
  const { reason, severity, message, remedy, lacksContainer } = cause;
  const pods = oldest.map(({ pod, time }) => ({ ...pod, time: timeText(time) }));
  const advice = { remedy: String(remedy), commands: commandsIn(remedy) };
  const group = { id, reason, severity, message, ...advice, count, pods };
  return lacksContainer ? { ...group, lacksContainer } : group;
}

/** The API server validates names, but an annotation can be any text. */
export function podNameOf(pod: PodRef): PodName {
  return { namespace: pod.namespace, name: pod.name, role: sanitize(roleOf(pod) ?? '') };
}

const BEING_SERVED: Explanation = {
  message: 'the credential is on its way',
  remedy: "check Vault's response times and the controller's CPU",
};

/** These hit pods of any role. */
const GENERAL: readonly DelayReason['kind'][] = [
  'vault-unavailable',
  'mount-missing',
  'role-not-created',
  'not-listening',
  'no-answer',
];

/** Explains each waiting pod in the words of its Event. */
export function listWaiting(
  pods: Iterable<WaitingPod>,
  clock: Clock,
  setup?: KnownSetup,
): IteratorObject<ListedPod> {
  const now = clock.now();
  const wallClock = clock.wallClock();
  return Iterator.from(pods).map((waiting) => {
    const pod = podNameOf(waiting.facts);
    const cause = classify(waiting, now);
    const severity = cause.isStuck ? 'problem' : 'notice';
    return {
      pod,
      cause: { reason: cause.reason, severity, ...describe(cause, waiting, pod.role, setup) },
      time: wallClock - (now - waiting.sinceMs),
    };
  });
}

function describe(
  cause: WaitCause,
  pod: WaitingPod,
  role: string,
  setup: KnownSetup | undefined,
): Omit<Cause, 'reason' | 'severity'> {
  const app = `${pod.facts.namespace} ${role}`;
  switch (cause.kind) {
    case 'refused': {
      const { ineligible } = cause;
      const { detail, secret, lacksContainer = false } = ineligible;
      // Pods with the same cause form one group, whichever Secrets they name.
      const unnamed = secret === undefined ? ineligible : { ...ineligible, secret: '' };
      const explanation = explainIneligible(unnamed, setup);
      return { about: `${detail} ${String(explanation.remedy)}`, lacksContainer, ...explanation };
    }
    case 'delayed': {
      const { problem } = cause;
      const explanation = explainDelay(problem, pod.facts, setup);
      const subject =
        'role' in problem ? qualifiedName(problem.role) : `${app} ${inSentences(explanation)}`;
      return { about: GENERAL.includes(problem.kind) ? '' : subject, ...explanation };
    }
    case 'failed': {
      const explanation = explainInitFailure(cause.failure, pod.facts, setup);
      return { about: `${app} ${inSentences(explanation)}`, ...explanation };
    }
    case 'starting': {
      const explanation = pod.kind === 'waiting' ? BEING_SERVED : explainIneligible(pod);
      return cause.isStuck ? { about: 'late', ...explanation } : explanation;
    }
  }
}
