import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import type { NoticedProblem } from '../init/problems.ts';
import type { RetryParts } from '../init/retry.ts';
import {
  type AppProbe,
  appProbe,
  type ProbeParts,
  type RestartableContainer,
} from './app-probe.ts';

/** The replicas of an app should not be down together, so each restarts at a random time within a spread. */
const SHORTEST_SPREAD_MS = 60_000;
/** With a spread of ten times the app's start, three replicas are all down at once after 3% of the changes. */
const SPREAD_PER_START = 10;
/** A value without an end, such as one from KV, may have stopped working when it was changed. */
const LONGEST_OUTDATED_SPREAD_MS = 10 * 60_000;
/** The kubelet delays more frequent restarts, by up to 5 minutes. */
const BETWEEN_RESTARTS_MS = 10 * 60_000;
/** A restart is done this long after its spread, or gets a warning: three probes at the default period. */
const AFTER_SPREAD_MS = 30_000;
/** For a value without an end, a restart is done this long after the change, or gets a warning. */
const OUTDATED_MS = 60_000;
/** The kubelet needs a readiness probe to see a warning. */
const WARNING_AHEAD_MS = 10_000;

interface PendingRestart {
  dueAt: number;
  limitMs: number;
  /** When each file and variable has changed, by its name. */
  readonly changes: Map<string, number>;
}

interface AppContainer extends RestartableContainer {
  readonly probeApp: AppProbe;
  /** Set while it runs with old secrets, and its probes have not begun to fail. */
  stale?: PendingRestart | undefined;
  /** Its probes fail until then. */
  failsUntil: number;
  /** If the period of its probes is unknown, so many more of them fail instead. */
  failuresLeft: number;
}

/** Restarts containers after a change of their secrets, by failing their liveness probes for a span of time. */
export class Restarts {
  readonly #parts: RetryParts;
  readonly #containers: readonly AppContainer[];
  readonly #folder: string;
  /** The problems of the containers whose probes are failing now. */
  readonly #underWay = new Map<AppContainer, NoticedProblem[]>();

  /** @param folder gets a marker for each stale container, so that a restart of the sidecar forgets none */
  constructor(
    parts: RetryParts & ProbeParts,
    containers: readonly RestartableContainer[],
    folder: string,
  ) {
    this.#parts = parts;
    this.#containers = containers.map((one) => {
      return {
        ...one,
        probeApp: appProbe(parts, one),
        failsUntil: Number.NEGATIVE_INFINITY,
        failuresLeft: 0,
      };
    });
    this.#folder = folder;
  }

  /**
   * After the first files with a token. The app has waited long enough, so these restarts begin at once.
   * @param changed whether these files have replaced others
   * @param names of all files and variables, since it is not known which of them have changed
   */
  resume(changed: boolean, names: readonly string[]): void {
    // After a new login in the same run, the markers are those of restarts that are still planned or under way.
    const isLeftOver = (one: AppContainer) =>
      !one.stale && !this.#underWay.has(one) && existsSync(this.#marker(one.name));
    const left = this.#containers.filter((one) => changed || isLeftOver(one));
    this.schedule(Number.NEGATIVE_INFINITY, names, left);
  }

  /**
   * @param oldEndAt when the first of the replaced secrets stops working, on the clock
   * @param names of the files and variables that have changed
   */
  schedule(oldEndAt: number, names: readonly string[], containers = this.#containers): void {
    const { clock, random, log } = this.#parts;
    const [now, chance] = [clock.now(), random()];
    for (const container of containers) {
      // The old secret should work until the kubelet has seen enough failures, and the app has shut down.
      const latest = Math.max(now, oldEndAt - failingMs(container) - container.graceMs);
      const rested = container.failsUntil + BETWEEN_RESTARTS_MS;
      const { spreadMs, limitMs } = spreadOf(container, oldEndAt < Infinity);
      const from = Math.max(now, Math.min(rested, latest - spreadMs));
      const dueAt = from + chance * Math.min(spreadMs, latest - from);
      container.stale ??= { dueAt, limitMs, changes: new Map() };
      const { name, stale } = container;
      stale.dueAt = Math.max(container.failsUntil, Math.min(stale.dueAt, dueAt));
      stale.limitMs = Math.min(stale.limitMs, limitMs);
      for (const one of names) stale.changes.set(one, stale.changes.get(one) ?? now);
      const delay = formatDuration(Math.max(0, Math.round(stale.dueAt - now)));
      log.info(
        { container: name, in: delay },
        'a secret has changed: the container will be restarted',
      );
      this.#note(() => writeFileSync(this.#marker(name), ''));
    }
  }

  /** The restarts that take longer than usual. */
  problems(): NoticedProblem[] {
    return this.#containers.flatMap((one) => [
      ...lateRestart(one, this.#parts.clock.now()),
      ...(this.#underWay.get(one) ?? []),
    ]);
  }

  /** Answers a liveness probe: why it fails, or undefined if it succeeds. */
  async answerProbe(name: string, request: IncomingMessage): Promise<string | undefined> {
    const now = this.#parts.clock.now();
    const container = this.#containers.find((one) => one.name === name);
    if (container === undefined) return 'RESTART_CONTAINERS has no such container';
    // The kubelet sends no probes while the app starts, so the span waits for one. A neighbor's request can only
    // let it begin when it is due anyway.
    if (container.stale !== undefined && now >= container.stale.dueAt)
      this.#beginFailing(container);
    const fails = container.hasProbeTimes ? now < container.failsUntil : container.failuresLeft > 0;
    container.failuresLeft -= 1;
    return fails ? 'a secret has changed' : await container.probeApp(request);
  }

  #beginFailing(container: AppContainer): void {
    const { clock, log } = this.#parts;
    const { name } = container;
    log.info(
      { container: name },
      'the kubelet will now restart the container with its new secrets',
    );
    const late = lateRestart(container, clock.now()).filter(({ since }) => since <= clock.now());
    this.#underWay.set(container, late);
    container.stale = undefined;
    container.failuresLeft = container.threshold;
    container.failsUntil = clock.now() + failingMs(container);
    clock.callAt(container.failsUntil, () => {
      this.#underWay.delete(container);
      if (!container.stale) this.#note(() => rmSync(this.#marker(name), { force: true }));
    });
  }

  #marker(container: string): string {
    return join(this.#folder, `.restart-${container}`);
  }

  #note(change: () => void): void {
    try {
      change();
    } catch (error) {
      const reason = messageOf(error);
      this.#parts.log.warn({ reason }, 'could not record a restart in the volume');
    }
  }
}

/** The time over which the replicas' restarts begin, and after which an unfinished one gets a warning. */
function spreadOf(
  container: RestartableContainer,
  hasEnd: boolean,
): { spreadMs: number; limitMs: number } {
  const fittingMs = Math.max(SHORTEST_SPREAD_MS, SPREAD_PER_START * container.startMs);
  const wholeMs = hasEnd ? fittingMs : Math.min(fittingMs, LONGEST_OUTDATED_SPREAD_MS);
  const limitMs = hasEnd ? wholeMs + AFTER_SPREAD_MS : OUTDATED_MS;
  const roomMs = limitMs - failingMs(container);
  // A start or a probe that is too slow for the limit gets the whole spread, and the warning.
  const isTooSlow = wholeMs > limitMs || roomMs <= 0;
  return { spreadMs: isTooSlow ? wholeMs : Math.min(wholeMs, roomMs), limitMs };
}

/** Long enough for `threshold` probes whenever they begin, and too short to restart the new container again. */
function failingMs({ threshold, periodMs }: RestartableContainer): number {
  return (threshold + 0.5) * periodMs;
}

/** Said at once if it is foreseen, and otherwise when the restart is overdue, as while the app is not probed. */
function lateRestart({ stale, threshold, periodMs }: AppContainer, now: number): NoticedProblem[] {
  if (stale === undefined) return [];
  const { dueAt, limitMs, changes } = stale;
  const probesMs = threshold * periodMs;
  const time = Math.max(dueAt, now) + probesMs;
  return [...changes].map(([name, changedAt]) => {
    const isForeseen = dueAt + probesMs - changedAt > limitMs;
    const since = changedAt + (isForeseen ? 0 : limitMs - WARNING_AHEAD_MS);
    return { reason: 'restart-postponed', name, since, time };
  });
}
