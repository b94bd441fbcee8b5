import { pause } from '../../shared/base/clock.ts';
import { type ContainerStart, sameStart, successfulStart } from '../../shared/kube/init-facts.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PUSH_DEADLINE_MS } from '../../shared/wire/push-answer.ts';
import { toVaultFailure, type WrappingToken } from './credential-source.ts';
import type { QueueDeps } from './queue/mint-queue.ts';
import type { WorkQueue } from './queue/work-queue.ts';

const RETRY_MS = 10_000;
const MAX_ATTEMPTS = 5;

/** A secret_id that was sent to one start of an init container, which may be using it. */
interface SentSecretId {
  readonly token: WrappingToken;
  /** Identifies one run of the init container. Each restart is a new start. */
  readonly start: ContainerStart;
  /** The latest time (ms, monotonic) at which the token may have reached the pod. */
  arrivedBy: number;
  /** Whether the secret_id is due to be destroyed. That is cancelled if the init container turns out to use it. */
  isDestroyScheduled: boolean;
}

type SecretIdsDeps = QueueDeps & { readonly queue: WorkQueue };

/**
 * Destroys unused secret_ids in Vault. A secret_id that was pushed (sent) to a pod is kept until no init container can
 * be using it. A push that got no answer may still have arrived, and the network fault that lost the answer may also
 * delay the pod's status updates.
 */
export class SecretIds {
  readonly #deps: SecretIdsDeps;
  /** The secret_ids that were sent to each pod, by the pod's UID. */
  readonly #sentByPod = new Map<string, readonly SentSecretId[]>();

  constructor(deps: SecretIdsDeps) {
    this.#deps = deps;
  }

  get podUids(): string[] {
    return [...this.#sentByPod.keys()];
  }

  /** Records that the token is being sent to this start of the pod's init container. */
  track(token: WrappingToken, uid: string, start: ContainerStart): void {
    const now = this.#deps.clock.now();
    // If the init container is still listening long after an earlier push, it did not succeed with that push's token.
    const isOld = (sent: SentSecretId) => sent.arrivedBy + PUSH_DEADLINE_MS <= now;
    this.#scheduleDestruction(uid, (sent) => isOld(sent) && sameStart(sent.start, start));
    this.#sentByPod.set(uid, [
      ...this.#sentTo(uid),
      { token, start, arrivedBy: now, isDestroyScheduled: false },
    ]);
  }

  /** Records that the push got no answer, which means that the token may have arrived as late as now. */
  markUnanswered(token: WrappingToken, uid: string): void {
    const sent = this.#sentTo(uid).find((entry) => entry.token === token);
    if (sent !== undefined) sent.arrivedBy = this.#deps.clock.now();
  }

  /** Stops tracking the secret_id, without destroying it. */
  forget(token: WrappingToken, uid: string): void {
    this.#remove(uid, (sent) => sent.token === token);
  }

  /**
   * Handles a change of the pod. A push that was meant for an earlier start of the init container may have reached the
   * start that succeeded. So the secret_ids of earlier starts are destroyed only if `isTokenKnown`, which means that
   * the pod is known to use a different secret_id.
   */
  update(facts: PodFacts, isTokenKnown: boolean): void {
    if (!this.#sentByPod.has(facts.uid)) return;
    const succeeded = successfulStart(facts);
    if (succeeded !== undefined) {
      const entries = this.#remove(
        facts.uid,
        ({ start }) => start.restartCount <= succeeded.restartCount,
      );
      const unused = entries.filter(({ start }) => isTokenKnown && !sameStart(start, succeeded));
      for (const { token } of unused) void this.destroy(token);
    }
    this.#scheduleDestruction(facts.uid, ({ start }) => hasEnded(start, facts));
  }

  podDeleted(uid: string): void {
    this.#scheduleDestruction(uid, () => true);
  }

  /**
   * Destroys the secret_id, with retries. `isUnused` is called just before each request, because the pod may have
   * succeeded in the meantime.
   */
  async destroy(token: WrappingToken, isUnused = () => true): Promise<void> {
    const { queue, vault, clock, report } = this.#deps;
    const { role, accessor } = token;
    if (accessor === undefined) return;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await queue.cleanUp(async () => {
          if (isUnused()) await vault.destroy(token);
        });
      } catch (error) {
        const { retryable, detail } = toVaultFailure(error);
        if (retryable && attempt < MAX_ATTEMPTS) await pause(clock, RETRY_MS * attempt);
        else return report({ kind: 'clean-up-failed', role, accessor, detail });
      }
    }
  }

  #scheduleDestruction(uid: string, isUnusable: (sent: SentSecretId) => boolean): void {
    for (const sent of this.#sentTo(uid)) {
      if (!sent.isDestroyScheduled && isUnusable(sent)) void this.#destroyAfterExpiry(uid, sent);
    }
  }

  /**
   * Destroys the secret_id once its wrapping token has expired and any login with it has finished. The wait is needed
   * because a restarted init container may have received a push that was meant for its previous start.
   */
  async #destroyAfterExpiry(uid: string, sent: SentSecretId): Promise<void> {
    const { clock } = this.#deps;
    sent.isDestroyScheduled = true;
    const expiresInMs = Math.max(0, sent.arrivedBy + sent.token.ttlMs - clock.now());
    await pause(clock, expiresInMs + PUSH_DEADLINE_MS);
    await this.destroy(sent.token, () => this.#sentTo(uid).includes(sent));
    this.forget(sent.token, uid);
  }

  #remove(uid: string, matches: (sent: SentSecretId) => boolean): SentSecretId[] {
    const entries = this.#sentTo(uid);
    const rest = entries.filter((sent) => !matches(sent));
    if (rest.length === 0) this.#sentByPod.delete(uid);
    else this.#sentByPod.set(uid, rest);
    return entries.filter(matches);
  }

  #sentTo(uid: string): readonly SentSecretId[] {
    return this.#sentByPod.get(uid) ?? [];
  }
}

/** Whether this start of the init container has ended, successfully or not. */
function hasEnded(start: ContainerStart, { initState }: PodFacts): boolean {
  if (initState.kind === 'ended') return initState.start.restartCount >= start.restartCount;
  return initState.kind === 'running' && initState.start.restartCount > start.restartCount;
}
