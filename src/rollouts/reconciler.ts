import { inBackground } from '../base/background.ts';
import { pause } from '../base/clock.ts';
import type { Term } from '../base/term.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { asKubeError } from '../kube/api/kube-error.ts';
import { isVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { lookupSelf } from '../vault/token.ts';
import { type FollowedPod, type Judgement, judge, type Progress } from './evaluate.ts';
import { Herald, type HeraldParts } from './event-reporter.ts';
import { pace } from './pacing.ts';
import { takeTurns } from './round-robin.ts';
import { TrackedWorkload } from './tracked-workload.ts';
import { type PollerParts, VersionPoller } from './version-poller.ts';
import { type Change, stampOf } from './versions-annotation.ts';
import { getWorkload, isGuarded, patchVersionsAnnotation } from './workloads-api.ts';

export interface RollerParts extends PollerParts, HeraldParts {
  readonly kube: Pick<KubeClient, 'json'>;
  readonly onStart: (cause: Change['kind']) => void;
}

const ROUND_MS = 1_000;
/** Certificates become due while nothing else changes. */
const ROUNDS_BETWEEN_REVIEWS = 15;
const WORKLOADS_READ_A_SECOND = 10;
/** Without this pause, a tool that removes the stamp at each sync would keep the workload rolling. */
const AFTER_UNDO_MS = 600_000;
const VAULT_AWAY_MS = 5_000;

/** The leader's work in one term. */
export class Roller implements Disposable {
  readonly #parts: RollerParts;
  readonly #pods: ReadonlyMap<string, FollowedPod>;
  readonly #term: Term;
  readonly #versions: VersionPoller;
  readonly #herald: Herald;
  readonly #running: Disposable;
  #followed = new Map<string, TrackedWorkload>();
  #hasNewPods = true;

  constructor(parts: RollerParts, pods: ReadonlyMap<string, FollowedPod>, term: Term) {
    this.#parts = parts;
    this.#pods = pods;
    this.#term = term;
    this.#versions = new VersionPoller(parts);
    this.#herald = new Herald(parts);
    this.#running = inBackground((signal) => this.#run(signal));
  }

  podsHaveChanged(): void {
    this.#hasNewPods = true;
  }

  all(): TrackedWorkload[] {
    return [...this.#followed.values()];
  }

  [Symbol.dispose](): void {
    this.#running[Symbol.dispose]();
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { clock } = this.#parts;
    for (let round = 0; ; round += 1) {
      const nextAt = clock.now() + ROUND_MS;
      if (this.#term.isValid(clock.now())) {
        this.#groupPods();
        const [hasNewVersions] = await Promise.all([
          this.#versions.poll(signal),
          this.#readWorkloads(signal),
        ]);
        const isReview = hasNewVersions || round % ROUNDS_BETWEEN_REVIEWS === 0;
        const concerned = this.all().filter((one) => isReview || !one.isAtRest());
        await this.#startAll(this.#decide(concerned), signal);
        this.#warn(concerned);
      }
      await pause(clock, nextAt - clock.now(), signal);
    }
  }

  #groupPods(): void {
    if (!this.#hasNewPods) return;
    this.#hasNewPods = false;
    const [before, now] = [this.#followed, this.#parts.clock.wallClock()];
    const byOwner = Map.groupBy(
      this.#pods.values(),
      ({ owner }) => `${owner.namespace}/${owner.kind}/${owner.name}`,
    );
    const paths = new Map<string, Set<string>>();
    this.#followed = new Map();
    for (const [key, own] of byOwner) {
      if (own[0] === undefined) continue;
      const { owner } = own[0];
      const one = before.get(key) ?? new TrackedWorkload(owner, now);
      one.setPods(own);
      this.#followed.set(key, one);
      const ofNamespace = paths.get(owner.namespace) ?? new Set();
      for (const held of own.flatMap(({ granted }) => granted)) ofNamespace.add(held.metadataPath);
      paths.set(owner.namespace, ofNamespace);
    }
    this.#versions.follow(paths);
  }

  async #readWorkloads(signal: AbortSignal): Promise<void> {
    const { clock, intervalMs } = this.#parts;
    const now = clock.now();
    const rank = ({ judgement, readAt = 0 }: TrackedWorkload) =>
      judgement.progress.state === 'current' ? now : readAt;
    const due = this.all().filter((one) => one.needsReading(now, intervalMs));
    due.sort((a, b) => rank(a) - rank(b));
    const chosen = takeTurns(due, ({ owner }) => owner.namespace, WORKLOADS_READ_A_SECOND);
    await Promise.all(chosen.map((one) => this.#read(one, signal)));
  }

  /** Returns whether it has read the workload. */
  async #read(one: TrackedWorkload, signal: AbortSignal): Promise<boolean> {
    one.readAt = this.#parts.clock.now();
    try {
      one.setWorkload(await getWorkload(this.#parts.kube, one.owner, signal));
      return true;
    } catch (thrown) {
      const { retryable, kind, detail } = asKubeError(thrown);
      // The watch of the pods reports an API server that is away.
      if (retryable) one.readAt = undefined;
      else if (kind === 'notFound') one.hindrance = { reason: 'no-workload' };
      else one.hindrance = { reason: 'refused', detail };
      return false;
    }
  }

  /** Judges the workloads, and returns those whose rollout may start. */
  #decide(concerned: readonly TrackedWorkload[]): TrackedWorkload[] {
    const judged = concerned.map((one) => {
      const { owner, workload } = one;
      return { one, owner, workload, judgement: this.#judge(one) };
    });
    const decisions = pace(judged, this.#parts.clock.wallClock());
    for (const entry of judged) {
      const progress = decisions.get(entry);
      this.#adopt(entry.one, progress ? { ...entry.judgement, progress } : entry.judgement);
    }
    return concerned.filter(({ judgement }) => judgement.progress.state === 'due');
  }

  #judge(one: TrackedWorkload): Judgement {
    return judge(one, (path) => this.#versions.known(path), this.#parts.clock.wallClock());
  }

  #adopt(one: TrackedWorkload, judgement: Judgement): void {
    const [before, { state }] = [one.judgement.progress.state, judgement.progress];
    one.judgement = judgement;
    one.hasNews = false;
    if (state === before) return;
    one.since = this.#parts.clock.wallClock();
    const wasUnderWay = before === 'rolling' || before === 'stuck';
    const isComplete = state === 'current' && judgement.isReady && one.hindrance === undefined;
    if (wasUnderWay && isComplete) this.#herald.finished(one);
  }

  async #startAll(due: readonly TrackedWorkload[], signal: AbortSignal): Promise<void> {
    if (due.length === 0) return;
    const answer = await lookupSelf(this.#parts.vault, undefined, { signal }).catch(vaultFailure);
    if (isVaultError(answer) && answer.retryable) {
      const outcome = { state: 'waiting', reason: 'vault-away', detail: answer.detail } as const;
      for (const one of due) this.#tried(one, outcome, VAULT_AWAY_MS);
    } else await Promise.all(due.map((one) => this.#start(one, signal)));
  }

  async #start(one: TrackedWorkload, signal: AbortSignal): Promise<void> {
    const { kube, clock, intervalMs, onStart } = this.#parts;
    if (!(await this.#read(one, signal)) || one.workload === undefined) return;
    this.#adopt(one, this.#judge(one));
    const { progress, changes, isReady } = one.judgement;
    if (progress.state !== 'due') return;
    try {
      if (!(await isGuarded(kube, one.owner, signal))) {
        return this.#tried(one, { state: 'outdated', reason: 'unguarded' }, intervalMs);
      }
      if (!this.#term.isValid(clock.now())) return;
      const stamped = { ...one.workload, stamp: stampOf(changes, isReady) };
      one.setWorkload(await patchVersionsAnnotation(kube, one.owner, stamped, signal));
    } catch (thrown) {
      const { kind, detail } = asKubeError(thrown);
      // The next round reads the workload again, and sees whether a patch without an answer has arrived.
      if (kind === 'conflict' || kind === 'unreachable') return;
      return this.#tried(one, { state: 'outdated', reason: 'refused', detail }, intervalMs);
    }
    this.#started(one);
    this.#herald.started(one, changes);
    onStart(changes[0]?.kind ?? 'version');
  }

  #started(one: TrackedWorkload): void {
    const now = this.#parts.clock.now();
    one.starts.take(now);
    const waitMs = one.starts.allowsAt(now) - now;
    if (waitMs > 0) this.#tried(one, { state: 'outdated', reason: 'too-often' }, waitMs, 'any');
    else this.#tried(one, { state: 'outdated', reason: 'undone' }, AFTER_UNDO_MS);
  }

  /** @param holdsFor which changes have to wait */
  #tried(
    one: TrackedWorkload,
    outcome: Progress,
    retryInMs: number,
    holdsFor: 'these' | 'any' = 'these',
  ): void {
    const marks = holdsFor === 'any' ? undefined : one.judgement.changes.map(({ mark }) => mark);
    one.attempt = { marks, outcome, retryAt: this.#parts.clock.wallClock() + retryInMs };
    this.#adopt(one, this.#judge(one));
  }

  /** Only about workloads that were read lately: a warning that is untrue would stay for an hour. */
  #warn(concerned: readonly TrackedWorkload[]): void {
    const { clock, intervalMs } = this.#parts;
    const now = clock.now();
    const known = concerned.filter((one) => !one.needsReading(now, intervalMs));
    this.#herald.warn(known, now);
  }
}
