import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { hostPort } from '../../base/ip.ts';
import { LARGEST_ANSWER_BYTES } from '../../wire/answer.ts';
import { EXPIRY_PATH, type Expiry, parseExpiry } from '../../wire/expiry.ts';
import { counted } from '../describe.ts';
import { type Asking, getText } from '../get-text.ts';
import { type SurveyState, timeText } from '../status.ts';
import { type ExpiryRules, examineAnswer, examinePod, type Sidecar } from './expiring.ts';
import type { Listed } from './groups.ts';

interface Parts extends ExpiryRules {
  readonly clock: Clock;
  /** Lists the running pods, and keeps what `decode` returns for them. @throws KubeError */
  readonly listRunning: <T>(decode: (json: unknown) => T | undefined) => Promise<T[]>;
  /** Undefined if it does not answer. */
  readonly ask: (sidecar: Sidecar) => Promise<Expiry | undefined>;
}

interface Findings extends SurveyState {
  readonly listed: readonly Listed[];
}

const NOT_CHECKED: Findings = { listed: [], checked: null, gap: 'Checking the running pods…' };
/** A survey pauses after this long without a reader, and is discarded after `FORGET_MS`. */
const UNWATCHED_MS = 5_000;
const FORGET_MS = 60_000;
const SHORTEST_REST_MS = 10_000;
/** In a large cluster, listing takes no more than this part of the time. */
const LISTING_SHARE = 0.05;
/** Together, at most 50 sidecars a second. */
const ASKERS = 10;
const BETWEEN_QUESTIONS_MS = 200;

/** Finds what expires soon in running pods. The controller does not keep those, so it looks only while someone reads. */
export class Survey implements Disposable {
  readonly #parts: Parts;
  #findings = NOT_CHECKED;
  #readAt = -Infinity;
  #isBusy = false;
  /** Infinity during a survey. */
  #nextAt = -Infinity;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The latest findings. Starts a survey if one is due, unless the controller `isBusy` with deliveries. */
  read(isBusy: boolean): Findings {
    const now = this.#parts.clock.now();
    if (this.#isForgotten()) this.#findings = NOT_CHECKED;
    this.#readAt = now;
    this.#isBusy = isBusy;
    if (now >= this.#nextAt && !isBusy) void this.#survey();
    return this.#findings;
  }

  [Symbol.dispose](): void {
    this.#readAt = -Infinity;
  }

  async #survey(): Promise<void> {
    const { clock, listRunning } = this.#parts;
    const startedAt = clock.now();
    let restMs = SHORTEST_REST_MS;
    this.#nextAt = Infinity;
    try {
      const found = await listRunning((json) => examinePod(json, this.#parts, clock.wallClock()));
      restMs = Math.max(restMs, (clock.now() - startedAt) / LISTING_SHARE);
      if (!(await this.#complete(found))) restMs = 0;
    } catch (error) {
      const gap = `The running pods cannot be checked: ${messageOf(error)}`;
      this.#findings = { ...this.#findings, gap };
    }
    this.#nextAt = clock.now() + restMs;
  }

  /** Asks the sidecars. False if the reader has left before the end. */
  async #complete(pods: readonly (Listed | Sidecar | 'unknown')[]): Promise<boolean> {
    const { clock, ask } = this.#parts;
    const known = pods.filter((one) => one !== 'unknown');
    const sidecars = known.filter((one) => 'ip' in one);
    const listed = known.filter((one) => 'cause' in one);
    let unknown = pods.length - known.length;
    const askInTurn = async () => {
      while (sidecars.length > 0 && (await this.#mayAsk())) {
        const next = sidecars.pop();
        if (next === undefined) return;
        if (this.#findings.checked === null) {
          const gap = `Checking the running pods: ${counted(sidecars.length + 1, 'sidecar')} to go…`;
          this.#findings = { listed, checked: null, gap };
        }
        const [answer] = await Promise.all([ask(next), pause(clock, BETWEEN_QUESTIONS_MS)]);
        const found = answer && examineAnswer(next.pod, answer, clock.wallClock());
        if (found !== undefined) listed.push(found);
        if (answer === undefined) unknown += 1;
      }
    };
    await Promise.all(Array.from({ length: ASKERS }, askInTurn));
    if (sidecars.length > 0) return false;
    const gap = `${counted(unknown, 'pod')} could not be checked. The usual causes are an older init image and a network policy.`;
    const checked = timeText(clock.wallClock());
    this.#findings = { listed, checked, gap: unknown > 0 ? gap : null };
    return true;
  }

  /** Waits while deliveries go first or no one reads. False if the reader has left. */
  async #mayAsk(): Promise<boolean> {
    const { clock } = this.#parts;
    while (!this.#isForgotten()) {
      if (!this.#isBusy && clock.now() < this.#readAt + UNWATCHED_MS) return true;
      await pause(clock, BETWEEN_QUESTIONS_MS);
    }
    return false;
  }

  #isForgotten(): boolean {
    return this.#parts.clock.now() > this.#readAt + FORGET_MS;
  }
}

/** The sidecar's certificate is self-signed, and nothing secret travels. */
export async function askSidecar(
  { ip, port }: Omit<Sidecar, 'pod'>,
  asking: Asking,
): Promise<Expiry | undefined> {
  const answer = await getText(`https://${hostPort(ip, port)}${EXPIRY_PATH}`, {
    ...asking,
    mostBytes: LARGEST_ANSWER_BYTES,
    tls: { ca: [], rejectUnauthorized: false },
  }).catch(() => undefined);
  return answer?.status === 200 ? parseExpiry(answer.text) : undefined;
}
