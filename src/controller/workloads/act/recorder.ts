import { hash } from 'node:crypto';
import { waitAtMost } from '../../../shared/base/background.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import {
  encodeExpiry,
  encodeRevisions,
  MAX_RECORD_BYTES,
  RECORD_CONFIG_MAP,
  type RevisionRecord,
} from '../../../shared/wire/revision-record.ts';
import type { TermDeps } from '../deps.ts';
import { explainRefusedRecord } from '../report/refusals.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import type { TrackedWorkloads } from '../tracked-workloads.ts';
import { listRecords, writeRecord } from './records-api.ts';

/** A record is renewed when half of this time is left. */
const RECORD_LIFE_MS = 24 * 3_600_000;
/** The records are listed again this often, to notice one that someone has edited or deleted. See also `#isListDue`. */
const LIST_EVERY_MS = 300_000;
const MAX_WRITES_PER_TICK = 5;
/** A slower request goes on by itself. A write holds up only its own namespace, which then gets a pause for its turns. */
const USUAL_MS = 1_000;
const RETRY_MS = 5_000;

/**
 * Keeps the revisions of each namespace's workloads in that namespace's ConfigMap. A new leader starts from the
 * ConfigMaps. After that, its own memory counts, and it overwrites them.
 */
export class Recorder {
  readonly #deps: TermDeps;
  /** What each namespace's ConfigMap holds, if it holds any revision. */
  #stored = new Map<string, { readonly digest: string; readonly expiresAt: number }>();
  /** The namespaces whose record may be out of date, and when to write it (ms, monotonic). */
  readonly #pending = new Map<string, number>();
  readonly #writing = new Set<string>();
  #isListing = false;
  #listedAt = -Infinity;

  constructor(deps: TermDeps) {
    this.#deps = deps;
  }

  /**
   * Lists the records, and returns them by namespace. Returns undefined after a temporary error. Without the right to
   * list, rollouts go on without records, and the first write reports the missing right on each workload.
   * @throws the abort reason if the signal is aborted
   */
  async load(signal: AbortSignal): Promise<ReadonlyMap<string, RevisionRecord> | undefined> {
    const { kube, clock, logger, settings } = this.#deps;
    let records = new Map<string, RevisionRecord>();
    try {
      records = await listRecords(
        { kube, watch: settings.kubernetes.watch },
        clock.wallClock(),
        signal,
      );
    } catch (error) {
      const { retryable, detail } = asKubeError(error);
      // The pod watch already reports outages of the API server.
      if (retryable) return undefined;
      logger.warn(
        { error },
        `cannot read the recorded revisions, so a version that was held back may roll out again: ${detail}`,
      );
    } finally {
      this.#listedAt = clock.now();
    }
    this.#stored = new Map();
    const remember = ([namespace, { workloads, expiresAt }]: [string, RevisionRecord]) => {
      const lines = [...workloads].map(([key, revisions]) => encodeRevisions(key, revisions));
      if (lines.length > 0) this.#stored.set(namespace, { digest: digestOf(lines), expiresAt });
    };
    await forEachInSlices(clock, records, remember, signal);
    return records;
  }

  markChanged(namespace: string): void {
    if (!this.#pending.has(namespace)) this.#pending.set(namespace, -Infinity);
  }

  /**
   * Call this once a second. It writes the records that are out of date, up to the rate limit.
   * @throws the abort reason if the signal is aborted
   */
  async save(tracked: TrackedWorkloads, signal: AbortSignal): Promise<void> {
    const { clock, term } = this.#deps;
    const now = clock.now();
    if (this.#isListDue(tracked, now))
      await waitAtMost(clock, USUAL_MS, this.#compareWithCluster(tracked, signal), signal);
    if (this.#isListing) return;
    const outdated = new Map<string, string[]>();
    const compare = ([namespace, writeAt]: [string, number]) => {
      if (writeAt > now || this.#writing.has(namespace) || outdated.size === MAX_WRITES_PER_TICK)
        return;
      const lines = fittingLines(tracked.inNamespace(namespace));
      if (this.#isStored(namespace, lines)) this.#pending.delete(namespace);
      else outdated.set(namespace, lines);
    };
    await forEachInSlices(clock, this.#pending, compare, signal);
    if (!term.isValid(clock.now())) return;
    const writes = Array.from(outdated, async ([namespace, lines]) => {
      this.#writing.add(namespace);
      await this.#write(namespace, lines, tracked.inNamespace(namespace), signal);
      this.#writing.delete(namespace);
      if (clock.now() - now < USUAL_MS) return;
      const writeAt = Math.max(this.#pending.get(namespace) ?? 0, clock.now() + RETRY_MS);
      this.#pending.set(namespace, writeAt);
    });
    await waitAtMost(clock, USUAL_MS, Promise.all(writes), signal);
  }

  isBusy(namespace: string): boolean {
    return this.#isListing || this.#writing.has(namespace);
  }

  /** While pods lack the latest versions, only the record keeps those from new pods, so it is checked each interval. */
  #isListDue(tracked: TrackedWorkloads, now: number): boolean {
    const ageMs = this.#isListing ? 0 : now - this.#listedAt;
    if (ageMs >= LIST_EVERY_MS) return true;
    const needsRecord = ({ known: { status, revisions } }: TrackedWorkload) =>
      revisions.length > 1 && (status.changes.length > 0 || status.progress.state === 'stuck');
    return ageMs >= this.#deps.settings.rollouts.intervalMs && tracked.all().some(needsRecord);
  }

  async #compareWithCluster(tracked: TrackedWorkloads, signal: AbortSignal): Promise<void> {
    const written = this.#stored;
    this.#isListing = true;
    const records = await this.load(signal);
    this.#isListing = false;
    if (records === undefined) return;
    for (const namespace of this.#stored.keys()) this.markChanged(namespace);
    for (const namespace of tracked.namespaces()) {
      this.markChanged(namespace);
      if (!written.has(namespace) || this.#stored.has(namespace)) continue;
      this.#deps.logger.warn(
        { namespace },
        `the ConfigMap ${RECORD_CONFIG_MAP} was deleted or emptied, and is written again: exempt it from whatever cleans up this namespace`,
      );
    }
  }

  #isStored(namespace: string, lines: readonly string[]): boolean {
    const stored = this.#stored.get(namespace);
    if (stored === undefined) return lines.length === 0;
    const lifeLeftMs = stored.expiresAt - this.#deps.clock.wallClock();
    // Only someone else can have written a later expiry.
    const isFresh = RECORD_LIFE_MS / 2 < lifeLeftMs && lifeLeftMs <= 2 * RECORD_LIFE_MS;
    return isFresh && stored.digest === digestOf(lines);
  }

  async #write(
    namespace: string,
    lines: readonly string[],
    workloads: readonly TrackedWorkload[],
    signal: AbortSignal,
  ): Promise<void> {
    const { kube, clock, settings } = this.#deps;
    const expiresAt = clock.wallClock() + RECORD_LIFE_MS;
    this.#pending.delete(namespace);
    try {
      await writeRecord(kube, namespace, encodeExpiry(expiresAt) + lines.join(''), signal);
      if (lines.length === 0) this.#stored.delete(namespace);
      else this.#stored.set(namespace, { digest: digestOf(lines), expiresAt });
    } catch (thrown) {
      const error = asKubeError(thrown);
      if (error.kind === 'notFound' || error.reason === 'namespace-terminating') return;
      const isTemporary =
        error.kind === 'unreachable' || error.kind === 'throttled' || error.kind === 'conflict';
      this.#pending.set(
        namespace,
        clock.now() + (isTemporary ? RETRY_MS : settings.rollouts.intervalMs),
      );
      if (isTemporary) return;
      const refusal = explainRefusedRecord(error);
      for (const workload of workloads.filter(({ known }) => known.revisions.length > 0))
        workload.setRecordProblem({ reason: 'not-recorded', refusal });
    }
  }
}

/** Returns the lines of each workload that fits into the record, and tells each workload whether it does. */
function fittingLines(workloads: readonly TrackedWorkload[]): string[] {
  let room = MAX_RECORD_BYTES - encodeExpiry(0).length;
  const runningFirst = workloads.toSorted(
    (a, b) => Number(a.known.pods.length === 0) - Number(b.known.pods.length === 0),
  );
  return runningFirst.flatMap((workload) => {
    const { owner, revisions } = workload.known;
    const lines = encodeRevisions(`${owner.kind}/${owner.name}`, revisions);
    const bytes = Buffer.byteLength(lines);
    workload.setRecordProblem(bytes > room ? { reason: 'record-full' } : undefined);
    if (bytes > room || bytes === 0) return [];
    room -= bytes;
    return lines;
  });
}

/** The order of the workloads does not matter, and differs from one leader to the next. */
function digestOf(lines: readonly string[]): string {
  return hash('sha256', lines.toSorted().join(''));
}
