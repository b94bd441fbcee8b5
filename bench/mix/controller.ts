import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { every, systemClock } from '../../src/shared/base/clock.ts';
import { scrape } from '../../test/support/telemetry/scrape.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { anonymousMibOf, usageOf } from '../rig/process-usage.ts';
import type { Program } from '../rig/program.ts';
import type { ControllerEnvironment } from '../subjects/subject.ts';

const SAMPLE_EVERY_MS = 50;
const SCRAPE_EVERY_MS = 30_000;
const LOOK_EVERY_MS = 500;
const LIST_WITHIN_SECONDS = 900;

/** A running controller, whose memory is sampled, and whose metrics are scraped as Prometheus would. */
export class MeasuredController implements AsyncDisposable {
  readonly #program: Program;
  readonly #logFile: string;
  readonly #timers = new DisposableStack();
  #peakMib = 0;

  constructor(program: Program, { folder, ports }: ControllerEnvironment) {
    this.#program = program;
    this.#logFile = join(folder, 'controller.log');
    const sample = () => {
      this.#peakMib = Math.max(this.#peakMib, anonymousMibOf(program.pid));
    };
    // Only the work of a scrape matters here, and `wait` reports a controller that has ended.
    const ask = () => void scrape(`http://127.0.0.1:${ports.metrics}/metrics`).catch(() => {});
    this.#timers.use(every(systemClock, SAMPLE_EVERY_MS, sample));
    this.#timers.use(every(systemClock, SCRAPE_EVERY_MS, ask));
  }

  /** The most anonymous memory since the last call. */
  takePeakMib(): number {
    const peak = this.#peakMib;
    this.#peakMib = 0;
    return peak;
  }

  cpuMs(): number {
    return usageOf(this.#program.pid).cpuMs;
  }

  /** Their log lines. */
  lapsedTerms(): string[] {
    return this.#logged(/^.*"end":"(lapsed|taken)".*/gm);
  }

  hasWarnedOfMemory(): boolean {
    return this.#logged(/"level":"warn".*"limitBytes"/g).length > 0;
  }

  hasRunOutOfHeap(): boolean {
    return this.#logged(/heap out of memory/g).length > 0;
  }

  /**
   * Waits for that time, or until `isDone`.
   * @throws Error if the controller ends
   */
  async wait(seconds: number, isDone = () => false): Promise<void> {
    const endsAt = monotonicMs() + seconds * 1_000;
    while (monotonicMs() < endsAt && !isDone()) {
      await Promise.race([sleep(LOOK_EVERY_MS), this.#program.died]);
    }
  }

  /** Waits until it has listed all pods for the `nth` time, and returns how many seconds that list took. */
  async listed(nth: number): Promise<number> {
    const seconds = await this.listedWithin(nth, LIST_WITHIN_SECONDS);
    if (Number.isNaN(seconds)) throw new Error(`the pods were not listed: see ${this.#logFile}`);
    return seconds;
  }

  /** Like `listed`, but returns NaN if that time is not enough. */
  async listedWithin(nth: number, seconds: number): Promise<number> {
    const find = () => this.#logged(/^.*"listed \d+ pods.*\n/gm)[nth - 1];
    await this.wait(seconds, () => find() !== undefined);
    const line = find();
    return line === undefined ? Number.NaN : JSON.parse(line).ms / 1_000;
  }

  #logged(pattern: RegExp): string[] {
    return readFileSync(this.#logFile, 'utf8').match(pattern) ?? [];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timers.dispose();
    await this.#program[Symbol.asyncDispose]();
  }
}
