/**
 * What the leader knows about the real Secrets that pods with rollouts use. The controllers have no right to any Secret,
 * so they rely on the writers' reports, and ask the API server whether each writer may write what it reports.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../shared/base/clock.ts';
import type { Explanation } from '../../../shared/base/explanation.ts';
import { roundRobin } from '../../../shared/base/round-robin.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import {
  MAX_DENIED_NAMESPACES,
  mayPatchSecret,
  type Writer,
} from '../../../shared/kube/writer-access.ts';
import type { Symptom } from '../../../shared/wire/problems/workloads.ts';
import {
  namespaceOf,
  type SecretChange,
  type SecretChanges,
} from '../../../shared/wire/secret-changes.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { explainRefusedReview } from '../report/refusals.ts';
import { OVERDUE_AFTER_MS } from './schedule.ts';
import type { Kube } from './workloads-api.ts';

/** The leader polls each writer twice a minute, but a writer may be deployed a little later than its app. */
const FIRST_REPORT_MS = 180_000;

/** What is known about a Secret that some pod uses. */
interface Known {
  change?: SecretChange;
  /** The writer that has reported that change, and when it last did (ms, monotonic). */
  heard?: { readonly writer: Writer; at: number };
  /** Why the API server has refused to review the last report about it. */
  refusal?: Explanation | undefined;
}

interface RealSecretsDeps {
  readonly kube: Kube;
  readonly clock: Clock;
  readonly pods: { rolloutPodsIn(namespace: string): readonly Pick<RolloutPod, 'realSecrets'>[] };
}

export class RealSecrets {
  readonly #pods: RealSecretsDeps['pods'];
  readonly #kube: Kube;
  readonly #clock: Clock;
  #startedAt = 0;
  /** By namespace, and then by `NAMESPACE/NAME`. */
  readonly #secrets = new Map<string, Map<string, Known>>();
  /** The namespaces whose Secrets may have changed since `takeNews`. */
  #news = new Set<string>();

  constructor({ kube, clock, pods }: RealSecretsDeps) {
    this.#pods = pods;
    this.#kube = kube;
    this.#clock = clock;
  }

  beginTerm(): void {
    this.#startedAt = this.#clock.now();
  }

  /** Follows the Secrets that the namespace's pods use now. Reports about others are dropped. A writer repeats its report at each poll. */
  follow(namespace: string): void {
    const used = this.#pods.rolloutPodsIn(namespace).flatMap(({ realSecrets }) => realSecrets);
    const known = new Map(used.map((secret) => [secret, this.#get(secret) ?? {}]));
    if (known.size > 0) this.#secrets.set(namespace, known);
    else this.#secrets.delete(namespace);
  }

  namespaces(): Iterable<string> {
    return this.#secrets.keys();
  }

  lastChange(secret: string): SecretChange | undefined {
    return this.#get(secret)?.change;
  }

  whyUnfollowed(pod: RolloutPod): Symptom<'unfollowed'> | undefined {
    const known = this.#usedBy(pod);
    const refusal = known.find((one) => one.refusal)?.refusal;
    if (refusal) return { reason: 'writer-unverified', refusal };
    // A pod that also reads from Vault may well use Secrets that no writer keeps.
    if (!pod.hasOnlyRealSecrets || known.some(({ change }) => change)) return undefined;
    const waitedMs = this.#clock.now() - Math.max(pod.reportSeenAt, this.#startedAt);
    return waitedMs < FIRST_REPORT_MS ? undefined : { reason: 'no-writer' };
  }

  whyUnchecked(pod: RolloutPod): Symptom<'unchecked'> | undefined {
    const known = this.#usedBy(pod);
    if (known.some((one) => this.#isSilent(one))) return { reason: 'writer-silent' };
    return pod.hasOnlyRealSecrets && !known.some(({ heard }) => heard)
      ? { reason: 'not-checked-yet' }
      : undefined;
  }

  /** Takes a writer's report. A new leader may hear from a writer before its first tick. */
  async take(writer: Writer, reported: SecretChanges): Promise<void> {
    const namespaces = new Set(reported.keys().map(namespaceOf));
    for (const namespace of namespaces) this.follow(namespace);
    if (await this.#review(writer, reported)) this.#news = this.#news.union(namespaces);
  }

  takeNews(): ReadonlySet<string> {
    const news = this.#news;
    this.#news = new Set();
    return news;
  }

  /** Returns whether the report had any news. After an error, the next poll brings the rest. */
  async #review(writer: Writer, reported: SecretChanges): Promise<boolean> {
    const news = [...reported].flatMap(([secret, change]) => {
      const known = this.#get(secret);
      if (known?.heard && isDeepStrictEqual(known.heard.writer, writer))
        known.heard.at = this.#clock.now();
      // Another writer can take a Secret over without changing it.
      const isNews = known && (isNewer(change, known) || this.#isSilent(known));
      return isNews ? { secret, change, known } : [];
    });
    const denied = new Set<string>();
    let hasNews = false;
    // Each review is a request, so one team's thousand Secrets must not come before another's change.
    for (const { secret, change, known } of roundRobin(news, (one) => namespaceOf(one.secret))) {
      const namespace = namespaceOf(secret);
      if (denied.has(namespace) || denied.size >= MAX_DENIED_NAMESPACES) continue;
      const review = await mayPatchSecret(this.#kube, writer, secret).catch(asKubeError);
      if (isKubeError(review) && review.retryable) break;
      if (isKubeError(review)) return noteRefusal(news, explainRefusedReview(review));
      known.refusal = undefined;
      hasNews ||= review;
      if (!review) denied.add(namespace);
      else accept(known, change, { writer, at: this.#clock.now() });
    }
    return hasNews;
  }

  #get(secret: string): Known | undefined {
    return this.#secrets.get(namespaceOf(secret))?.get(secret);
  }

  #usedBy({ realSecrets }: RolloutPod): Known[] {
    return realSecrets.flatMap((secret) => this.#get(secret) ?? []);
  }

  #isSilent({ heard }: Known): boolean {
    return heard !== undefined && this.#clock.now() - heard.at > OVERDUE_AFTER_MS.secrets;
  }
}

function accept(known: Known, change: SecretChange, heard: NonNullable<Known['heard']>): void {
  known.heard = heard;
  // Another report may have arrived during the review.
  if (isNewer(change, known)) known.change = change;
}

/** A refusal is news too. */
function noteRefusal(news: readonly { readonly known: Known }[], refusal: Explanation): true {
  for (const { known } of news) known.refusal = refusal;
  return true;
}

function isNewer({ changedAt }: SecretChange, { change }: Known): boolean {
  return change === undefined || changedAt > change.changedAt;
}
