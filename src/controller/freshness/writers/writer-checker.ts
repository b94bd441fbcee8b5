/**
 * Finds the writers of real Secrets that are missing. One rule covers every cause: a writer is missing if its
 * Deployment has had no ready pod for two minutes, unless its sidecar is telling the leader why.
 */

import { inBackground } from '../../../shared/base/background.ts';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../../shared/base/driver.ts';
import type { Term } from '../../../shared/base/term.ts';
import { asKubeError, isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { EventReporterDeps } from '../../../shared/kube/events/events-api.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import type { PodWithSidecar } from '../../pods/running-pod.ts';
import { isSidecarFailure } from '../problems.ts';
import type { WriterDeployment, WriterList } from './deployments.ts';
import { type AbsenceReporter, absenceOf, absenceReporter } from './report.ts';

export interface WriterCheckerDeps extends EventReporterDeps {
  readonly clock: Clock;
  /** @throws KubeError; the signal's reason */
  readonly listWriters: (signal: AbortSignal) => Promise<WriterList>;
}

/** What the leader knows about a writer's pod whose sidecar has started. */
export interface WriterPod {
  readonly pod: PodWithSidecar;
  /** The result of the latest poll. */
  readonly sidecar: 'answers' | 'silent' | 'not-yet-polled';
  /** The sidecar may be silent on purpose, so silence alone doesn't make this true. */
  readonly isUnchecked: boolean;
  readonly problems: readonly RunningProblem[];
}

interface JudgedWriter {
  readonly deployment: WriterDeployment;
  /** Since when it has shown no sign of life, in milliseconds since the Unix epoch. Undefined while it does. */
  readonly downSince: number | undefined;
  /** Undefined unless it is missing. */
  readonly absence: RunningProblem | undefined;
}

export interface Writer extends JudgedWriter {
  readonly pods: readonly WriterPod[];
}

export interface WriterFindings {
  readonly writers: readonly Writer[];
  readonly skipped: number;
  /** Why the latest list has failed. */
  readonly failure: KubeError | undefined;
}

/**
 * The alert must fire within ten minutes. It waits five by itself, Kubernetes needs one to notice a dead node, and
 * Prometheus up to one to scrape and evaluate. That leaves three for these two times together.
 */
const LIST_INTERVAL_MS = 60_000;
const GRACE_MS = 120_000;
/**
 * A new leader's first list comes before the sidecars' answers. The second one must follow well within the minute
 * that the alert bridges, or the alert would end and wait for five minutes again.
 */
const SECOND_LIST_MS = 10_000;
const EVENTS_TICK_MS = 1_000;

/** Lists and judges the writers once a minute, for as long as this controller is the leader. */
export class WriterChecker implements Disposable {
  readonly #deps: WriterCheckerDeps;
  readonly #writerPods: () => readonly WriterPod[];
  readonly #cleanup = new DisposableStack();
  readonly #events: AbsenceReporter;
  readonly #ticker: WakeTimer;
  /** By the Deployment's UID. Undefined until the first list has ended. */
  #writers: ReadonlyMap<string, JudgedWriter> | undefined;
  #skipped = 0;
  #failure: KubeError | undefined;

  constructor(deps: WriterCheckerDeps, writerPods: () => readonly WriterPod[], term: Term) {
    const { clock } = deps;
    this.#deps = deps;
    this.#writerPods = writerPods;
    this.#events = absenceReporter(deps);
    const reportWhileLeading = () => {
      if (term.isValid(clock.now())) this.#events.reportDue(clock.now());
      this.#planEvents();
    };
    this.#ticker = this.#cleanup.adopt(wakeTimer(clock, reportWhileLeading), (it) => it.stop());
    this.#cleanup.use(inBackground((signal) => this.#run(signal)));
  }

  findings(): WriterFindings | undefined {
    if (this.#writers === undefined) return undefined;
    const podsOf = this.#podsByDeployment();
    const writers = Array.from(this.#writers.values(), (writer) => ({
      ...writer,
      pods: podsOf(writer.deployment),
    }));
    return { writers, skipped: this.#skipped, failure: this.#failure };
  }

  [Symbol.dispose](): void {
    this.#cleanup.dispose();
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { clock, logger, listWriters } = this.#deps;
    for (let waitMs = SECOND_LIST_MS; ; waitMs = LIST_INTERVAL_MS) {
      const list = await listWriters(signal).catch(asKubeError);
      if (isKubeError(list)) {
        // The right is optional, and the pod watch already reports an outage of the API server.
        if (list.kind !== this.#failure?.kind)
          logger.info({ error: list }, 'cannot list Deployments, so missing writers go unreported');
        this.#failure = list;
        // Without the right, nothing would ever end the alert of a writer that is remembered as missing.
        if (!list.retryable || this.#writers === undefined)
          this.#take({ deployments: [], skipped: 0 });
      } else {
        this.#failure = undefined;
        this.#take(list);
      }
      await pause(clock, waitMs, signal);
    }
  }

  #take({ deployments, skipped }: WriterList): void {
    const { clock } = this.#deps;
    const podsOf = this.#podsByDeployment();
    const writers = new Map<string, JudgedWriter>();
    for (const deployment of deployments) {
      const { uid, hasReadyPod } = deployment;
      const previous = this.#writers?.get(uid);
      const writer = judge(deployment, podsOf(deployment), previous, clock.wallClock());
      writers.set(uid, writer);
      const problems = writer.absence ? [writer.absence] : [];
      // A writer that is back but unready has a warning on its pod, so an Event that all is well would mislead.
      if (problems.length === 0 && !hasReadyPod) this.#events.forget(uid);
      else this.#events.update({ ...deployment, role: '' }, problems, clock.now());
    }
    for (const uid of this.#writers?.keys() ?? []) if (!writers.has(uid)) this.#events.forget(uid);
    this.#writers = writers;
    this.#skipped = skipped;
    this.#planEvents();
  }

  #planEvents(): void {
    if (this.#events.hasDue) this.#ticker.set(this.#deps.clock.now() + EVENTS_TICK_MS);
  }

  #podsByDeployment(): (deployment: WriterDeployment) => readonly WriterPod[] {
    const pods = Map.groupBy(this.#writerPods(), ({ pod }) => `${pod.namespace}/${pod.writer}`);
    return ({ namespace, name }) => pods.get(`${namespace}/${name}`) ?? [];
  }
}

/** @param now milliseconds since the Unix epoch */
function judge(
  deployment: WriterDeployment,
  pods: readonly WriterPod[],
  previous: JudgedWriter | undefined,
  now: number,
): JudgedWriter {
  // One bad entry keeps the pod unready while the writer goes on with the others. That has its own Event and alert.
  const explainsItself = ({ sidecar, problems }: WriterPod) =>
    sidecar === 'answers' && problems.some(isSidecarFailure);
  if (deployment.hasReadyPod || pods.some(explainsItself))
    return { deployment, downSince: undefined, absence: undefined };

  // A new leader takes the time from the Deployment, so that a change of leader doesn't start the wait again.
  const downSince =
    previous === undefined
      ? Math.min(deployment.unavailableSince ?? now, now)
      : (previous.downSince ?? now);
  const mayStillAnswer = pods.some(({ sidecar }) => sidecar === 'not-yet-polled');
  const isOverdue = now - downSince >= GRACE_MS && !mayStillAnswer;
  // No pod is on its way to a Deployment without replicas, and it has no time that a new leader could take.
  const isMissing = isOverdue || deployment.isScaledToZero || previous?.absence !== undefined;
  return {
    deployment,
    downSince,
    absence: isMissing ? absenceOf(deployment, downSince) : undefined,
  };
}
