/** Which secrets and tokens of a running pod will expire without a successor. */

import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { hostPort } from '../../base/ip.ts';
import { fields, text, time } from '../../base/json.ts';
import { checkEligibility, type EligibilityOptions } from '../../delivery/eligibility.ts';
import type { PushTarget } from '../../delivery/pusher.ts';
import { listAll } from '../../kube/collections.ts';
import type { Collection } from '../../kube/list-watch.ts';
import { ANNOTATION, findByName, type PodFacts } from '../../kube/pod-facts.ts';
import { RISKS } from '../../tokens/accessors.ts';
import { type ClaimingPod, KEEP_ALIVE } from '../../tokens/claim.ts';
import type { KeepAlive } from '../../tokens/keep-alive.ts';
import { EXPIRY_PATH, type Expiry, expiresSoon, parseExpiry } from '../../wire/expiry.ts';
import { LARGEST_ANSWER_BYTES } from '../../wire/push-answer.ts';
import { type DeliveredToken, NO_TOKEN, parseToken } from '../../wire/termination.ts';
import { counted } from '../describe.ts';
import { type GetTextOptions, getText } from '../get-text.ts';
import { type PodName, type SurveyState, timeText } from '../status.ts';
import { type Cause, type ListedPod, podNameOf } from './causes.ts';

const SECRET_NOT_RENEWED: Cause = {
  reason: 'secret-not-renewed',
  severity: 'problem',
  message: 'a secret of the pod has a limited lifetime, and the pod has no sidecar to renew it',
  remedy:
    'set the annotation pod.boostport.com/vault-renew to "true" (in your own init container: KEEP_RENEWING), and recreate the pod',
};
const TOKEN_NOT_RENEWED: Cause = {
  reason: 'token-not-renewed',
  severity: 'warning',
  message: "the pod's token and its leases expire unless the app renews the token",
  remedy: `set tokens.keepAlive and recreate the pod; if the app does renew it, set the annotation ${KEEP_ALIVE} to "false"`,
};

function sidecarFailing(what: 'token' | 'secret'): Cause {
  return {
    reason: `${what}-renewal-failing`,
    severity: 'problem',
    message: `the sidecar cannot renew ${what === 'token' ? "the pod's token" : 'a secret of the pod'}`,
    remedy: "the sidecar's log says why; check Vault, and the policy of the role",
  };
}

export interface ExpiryRules extends EligibilityOptions {
  /** Undefined without `tokens.keepAlive`. */
  readonly tokens: Pick<KeepAlive, 'outlook'> | undefined;
}

/** Only a sidecar knows how its renewals are going, so it has to be asked. */
interface Sidecar extends PushTarget {
  readonly pod: PodName;
}

/** `unknown`: there is no way to tell. Undefined: nothing expires soon. */
type Finding = ListedPod | 'unknown' | undefined;

/** @param json the `v1` Pod, for the init container's termination message */
export function findExpiry(
  facts: ClaimingPod,
  json: unknown,
  rules: ExpiryRules,
  now: number,
): Finding | Sidecar {
  if (facts.deleting) return undefined;
  if (facts.container.kind !== 'ended') return sidecarOf(facts, rules);
  const statuses = fields(fields(json)['status'])['initContainerStatuses'];
  const state = fields(findByName(facts.initContainer, statuses)?.['state']);
  const { message, finishedAt } = fields(state['terminated']);
  if (facts.container.exitCode !== 0 || message === NO_TOKEN) return undefined;
  const [delivered, at] = [parseToken(text(message) ?? ''), time(finishedAt)];
  if (delivered === undefined || at === undefined) return 'unknown';
  const secretMs = (delivered.secretTtlSeconds ?? Infinity) * 1_000;
  return expiresSoon(at + secretMs - now, secretMs)
    ? { pod: podNameOf(facts), cause: SECRET_NOT_RENEWED, time: at + secretMs }
    : examineToken(facts, { ...delivered, at }, rules, now);
}

function examineToken(
  facts: ClaimingPod,
  { ttlSeconds, use, at }: DeliveredToken & { readonly at: number },
  { tokens }: ExpiryRules,
  now: number,
): Finding {
  const ttlMs = ttlSeconds * 1_000;
  const { risk, endsAt } = tokens?.outlook(facts.uid) ?? {};
  const time = endsAt ?? at + ttlMs;
  if (use === 'none' || ttlMs === 0 || !expiresSoon(time - now, ttlMs)) return undefined;
  const [pod, hasOptedOut] = [podNameOf(facts), facts.claim === 'opted-out'];
  if (tokens === undefined || hasOptedOut || risk === 'unconfirmed') {
    if (use === 'leases') return { pod, cause: SECRET_NOT_RENEWED, time };
    // An app that still runs long after the end most likely renews its token.
    const isRenewedByApp = hasOptedOut || !expiresSoon(now - time, ttlMs);
    return isRenewedByApp ? undefined : { pod, cause: TOKEN_NOT_RENEWED, time };
  }
  if (risk === undefined) return undefined;
  // A previous leader may have renewed it.
  if (risk === 'failing' && endsAt === undefined) return 'unknown';
  const [message, remedy] = RISKS[risk];
  return { pod, cause: { reason: risk, severity: 'problem', message, remedy }, time };
}

/** The controller connects only to pods that it would push to if their sidecar were waiting. */
function sidecarOf(facts: PodFacts, options: EligibilityOptions): Sidecar | Finding {
  const { container } = facts;
  if (container.kind !== 'running' || !container.sidecarStarted) return undefined;
  const waiting = { ...facts, container: { ...container, sidecarStarted: false } };
  const found = checkEligibility(waiting, options);
  if (found.kind !== 'eligible') return 'unknown';
  return { pod: podNameOf(facts), ip: found.pod.ip, port: found.pod.port };
}

/** What expires first, by a sidecar's answer. */
function examineAnswer(pod: PodName, answer: Expiry, now: number): ListedPod | undefined {
  const { tokenMs = Infinity, secretMs = Infinity } = answer;
  const time = now + Math.min(tokenMs, secretMs);
  if (time === Infinity) return undefined;
  return { pod, cause: sidecarFailing(tokenMs <= secretMs ? 'token' : 'secret'), time };
}

interface SurveyParts extends ExpiryRules {
  readonly clock: Clock;
  readonly pods: Collection<ClaimingPod>;
  /** Undefined if it does not answer. */
  readonly ask: (sidecar: Sidecar) => Promise<Expiry | undefined>;
}

interface Findings extends SurveyState {
  readonly listed: readonly ListedPod[];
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
export class ExpirySurvey implements Disposable {
  readonly #parts: SurveyParts;
  #findings = NOT_CHECKED;
  #readAt = -Infinity;
  #isBusy = false;
  /** Infinity during a survey. */
  #nextAt = -Infinity;

  constructor(parts: SurveyParts) {
    this.#parts = parts;
  }

  get findings(): Findings {
    return this.#findings;
  }

  /** Notes that someone reads. Starts a survey if one is due, unless the controller `isBusy` with deliveries. */
  refresh(isBusy: boolean): void {
    const now = this.#parts.clock.now();
    if (this.#isForgotten()) this.#findings = NOT_CHECKED;
    this.#readAt = now;
    this.#isBusy = isBusy;
    if (now >= this.#nextAt && !isBusy) void this.#survey();
  }

  [Symbol.dispose](): void {
    this.#readAt = -Infinity;
  }

  async #survey(): Promise<void> {
    const { clock, pods } = this.#parts;
    const decode = (json: unknown) => this.#examine(json);
    const startedAt = clock.now();
    let restMs = SHORTEST_REST_MS;
    this.#nextAt = Infinity;
    try {
      const found = await listAll({ ...pods, decode }, { fieldSelector: 'status.phase=Running' });
      restMs = Math.max(restMs, (clock.now() - startedAt) / LISTING_SHARE);
      if (!(await this.#askSidecars(found))) restMs = 0;
    } catch (error) {
      const gap = `The running pods cannot be checked: ${messageOf(error)}`;
      this.#findings = { ...this.#findings, gap };
    }
    this.#nextAt = clock.now() + restMs;
  }

  #examine(json: unknown): Finding | Sidecar {
    const { pods, clock } = this.#parts;
    const annotations = fields(fields(fields(json)['metadata'])['annotations']);
    // Most pods ask for no credential, and are not worth decoding.
    const pod = ANNOTATION.approle in annotations ? pods.decode(json) : undefined;
    return pod?.approle ? findExpiry(pod, json, this.#parts, clock.wallClock()) : undefined;
  }

  /** Asks the sidecars. False if the reader has left before the end. */
  async #askSidecars(pods: readonly (ListedPod | Sidecar | 'unknown')[]): Promise<boolean> {
    const { clock, ask } = this.#parts;
    const known = pods.filter((one) => one !== 'unknown');
    const sidecars = known.filter((one) => 'ip' in one);
    const listed = known.filter((one) => 'cause' in one);
    let unknown = pods.length - known.length;
    const askInTurn = async () => {
      while (sidecars.length > 0 && (await this.#waitToAsk())) {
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
  async #waitToAsk(): Promise<boolean> {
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
  { ip, port }: PushTarget,
  asking: GetTextOptions,
): Promise<Expiry | undefined> {
  const answer = await getText(`https://${hostPort(ip, port)}${EXPIRY_PATH}`, {
    ...asking,
    mostBytes: LARGEST_ANSWER_BYTES,
    tls: { ca: [], rejectUnauthorized: false },
  }).catch(() => undefined);
  return answer?.status === 200 ? parseExpiry(answer.text) : undefined;
}
