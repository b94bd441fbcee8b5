import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import type { NoticedProblem } from '../init/problems.ts';
import type { RetryParts } from '../init/retry.ts';
import { type AppProbe, appProbe, type ProbeParts, type Restartable } from './app-probe.ts';

/** The replicas of an app should not restart together. */
const SPREAD_MS = 60_000;
/** The kubelet delays more frequent restarts, by up to 5 minutes. */
const BETWEEN_RESTARTS_MS = 10 * 60_000;
/** An ordinary restart is no problem: the spread, and three probes at the default period. */
const ORDINARY_MS = SPREAD_MS + 30_000;

interface AppContainer extends Restartable {
  readonly probeApp: AppProbe;
  /** Set while it runs with old secrets, and its probes have not begun to fail. */
  stale?: { dueAt: number; readonly since: number; readonly names: Set<string> } | undefined;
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
  constructor(parts: RetryParts & ProbeParts, containers: readonly Restartable[], folder: string) {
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
   * After the first files of a restarted sidecar. The app has waited long enough, so these restarts begin at once.
   * @param changed whether these files have replaced others
   * @param names of all files and variables, since it is not known which of them have changed
   */
  resume(changed: boolean, names: readonly string[]): void {
    const left = this.#containers.filter(({ name }) => changed || existsSync(this.#marker(name)));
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
      const from = Math.max(now, Math.min(rested, latest - SPREAD_MS));
      const dueAt = from + chance * Math.min(SPREAD_MS, latest - from);
      container.stale ??= { dueAt, since: now, names: new Set() };
      const { name, stale } = container;
      stale.dueAt = Math.max(container.failsUntil, Math.min(stale.dueAt, dueAt));
      for (const one of names) stale.names.add(one);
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
    const fails = container.isTimed ? now < container.failsUntil : container.failuresLeft > 0;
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

/** Long enough for `threshold` probes whenever they begin, and too short to restart the new container again. */
function failingMs({ threshold, periodMs }: Restartable): number {
  return (threshold + 0.5) * periodMs;
}

/** Said at once if it is foreseen, and otherwise when the restart is overdue, as while the app is not probed. */
function lateRestart({ stale, threshold, periodMs }: AppContainer, now: number): NoticedProblem[] {
  if (stale === undefined) return [];
  const probesMs = threshold * periodMs;
  const isForeseen = stale.dueAt + probesMs - stale.since > ORDINARY_MS;
  const since = stale.since + (isForeseen ? 0 : ORDINARY_MS);
  const time = Math.max(stale.dueAt, now) + probesMs;
  return [...stale.names].map((name) => ({ reason: 'restart-postponed', name, since, time }));
}
