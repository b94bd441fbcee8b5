import { setMaxListeners } from 'node:events';
import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import type { PodSecretsParts, SecretRotation, TokenState } from '../init/pod-secrets.ts';
import { FULL_TTL } from '../init/renewal.ts';
import { roundTrip } from '../vault/client/http-round-trip.ts';
import { vaultAgents } from '../vault/client/vault-agents.ts';
import { isVaultError } from '../vault/client/vault-error.ts';
import { expiresSoon } from '../wire/expiry.ts';
import { EndError } from '../wire/termination.ts';
import { type SecretAnswer, valuesOf } from './answer.ts';
import { removeLater, replaceFiles } from './file-set.ts';
import type { SecretPlan } from './plan.ts';
import type { SecretReader } from './reader.ts';
import { renderFiles, type Sources } from './render.ts';
import type { Wanted } from './request.ts';
import type { Restarts } from './restarts.ts';

interface RotationParts extends PodSecretsParts {
  readonly plan: SecretPlan;
  readonly reader: SecretReader;
  readonly restarts: Restarts;
  readonly renewal: TokenState;
  /** Aborts when the sidecar stops. */
  readonly signal: AbortSignal;
}

/** The files as this run of the sidecar has written them first. */
interface FirstFiles {
  readonly sources: Sources;
  /** Whether the files have replaced others, so that the app must be told. */
  readonly changed: boolean;
}

const RETRY = { baseMs: 1_000, capMs: 30_000 };
const NOTIFY_MS = 10_000;
/** After files that could not be written, and after a secret that had expired when it arrived. */
const TRY_LATER_MS = 30_000;
/** For how long the password of a static role counts as valid after its `ttl`: Vault rotates it seconds late. */
const ROTATION_GRACE_MS = 30_000;

/** Renews leases, reads secrets again, and replaces the files when a secret has changed. */
export class Rotation implements SecretRotation {
  readonly #parts: RotationParts;
  /** The keys of the secrets for which `#keep` runs. */
  readonly #kept = new Set<string>();
  readonly #reportedExpired = new WeakSet<SecretAnswer>();
  /** What the files were made from. */
  #sources: Sources;
  #writing: Promise<unknown> = Promise.resolve();
  #changes = 0;

  constructor(parts: RotationParts, { sources, changed }: FirstFiles) {
    this.#parts = parts;
    this.#sources = sources;
    // Each secret waits on the signal, and Node warns of a leak from 11 on.
    setMaxListeners(0, parts.signal);
    this.#keepAll();
    if (changed) this.#start(this.#notify());
  }

  unready(): string | undefined {
    return this.#reportExpired() ? 'a credential in the files has expired' : undefined;
  }

  expiringInMs(): number | undefined {
    const now = this.#parts.clock.now();
    const overdue = answersIn(this.#sources).filter(({ lifetime: { kind, ms }, endsAt }) =>
      kind === 'rotated' ? endsAt + ROTATION_GRACE_MS <= now : expiresSoon(endsAt - now, ms),
    );
    if (overdue.length === 0) return undefined;
    return Math.min(...overdue.map(({ endsAt }) => endsAt)) - now;
  }

  /** Logs each expired secret in the files once, and returns whether there is any. */
  #reportExpired(): boolean {
    const { clock, log, renewal } = this.#parts;
    const expired = answersIn(this.#sources).filter(({ lifetime: { kind }, endsAt }) => {
      if (kind === 'leased') return Math.min(endsAt, renewal.endsAt) <= clock.now();
      return endsAt + (kind === 'rotated' ? ROTATION_GRACE_MS : 0) <= clock.now();
    });
    for (const answer of expired.filter((one) => !this.#reportedExpired.has(one))) {
      this.#reportedExpired.add(answer);
      const path = sanitize(answer.request.path);
      log.error({ path }, 'a secret has expired: the pod is not ready until it is replaced');
    }
    return expired.length > 0;
  }

  #keepAll(): void {
    for (const [key, wanted] of this.#sources) {
      if (!this.#kept.has(key)) this.#start(this.#keep(key, wanted));
    }
  }

  /** Keeps one secret fresh for as long as a file uses it. */
  async #keep(key: string, wanted: Wanted): Promise<void> {
    const { clock, reader, signal } = this.#parts;
    const about = { path: sanitize(wanted.request.path) };
    const warning = 'could not renew a secret: keeping its files';
    let changedAt = clock.now();
    this.#kept.add(key);
    while (this.#sources.has(key)) {
      const held = reader.answers.get(key);
      await pause(clock, this.#dueInMs(wanted, held, changedAt), signal);
      const refresh = async () => (this.#sources.has(key) ? this.#refresh(wanted, held) : held);
      const next = await this.#persist(about, warning, refresh);
      if (next === held) continue;
      changedAt = clock.now();
      reader.answers.set(key, next);
      this.#start(this.#writeUntilDone());
    }
    this.#kept.delete(key);
    reader.answers.delete(key);
  }

  #dueInMs({ request }: Wanted, held: SecretAnswer | undefined, changedAt: number): number {
    const { clock, random, log, plan } = this.#parts;
    // Requests that create something are repeated only when it ends. Pods that started together should not ask together.
    const creates = request.args !== undefined || held?.lifetime.kind === 'leased';
    const refreshMs = creates ? Number.POSITIVE_INFINITY : plan.refreshMs * (0.9 + random() * 0.2);
    if (held === undefined) return refreshMs;
    const leftMs = held.endsAt - clock.now();
    if (held.lifetime.kind === 'rotated') {
      // The longer Vault fails to rotate, the less often it is asked.
      const lateMs = clock.now() - changedAt - held.lifetime.ms;
      const backoffMs = Math.min(lateMs / 10, ROTATION_GRACE_MS / 2);
      return Math.min(refreshMs, Math.max(500, leftMs, backoffMs));
    }
    if (held.lifetime.ms > 0 && (creates || leftMs > 0)) {
      return Math.min(refreshMs, Math.max(1_000, leftMs / 2));
    }
    const advice = 'check the clocks of this node and of Vault';
    log.warn({ path: sanitize(request.path) }, `a secret had expired when it arrived: ${advice}`);
    return TRY_LATER_MS;
  }

  /**
   * Renews a lease for as long as Vault grants its full TTL, and otherwise reads the secret again.
   * @returns `held` itself if no value has changed
   */
  async #refresh(
    wanted: Wanted,
    held: SecretAnswer | undefined,
  ): Promise<SecretAnswer | undefined> {
    const { reader, clock } = this.#parts;
    if (held === undefined) return await reader.read(wanted);
    const ttlMs = await reader.renew(held);
    if (ttlMs !== undefined) {
      held.endsAt = clock.now() + ttlMs;
      if (ttlMs >= held.lifetime.ms * FULL_TTL) return held;
    }
    const next = await reader.read(wanted);
    if (next === undefined || valuesOf(next) !== valuesOf(held)) return next;
    held.endsAt = next.endsAt;
    return held;
  }

  /** Repeats an attempt until it succeeds, and logs each new reason for its failure. */
  async #persist<T>(about: object, warning: string, attempt: () => Promise<T>): Promise<T> {
    const { clock, random, log, reader, renewal, signal } = this.#parts;
    let reported = '';
    for (let failures = 1; ; failures += 1) {
      try {
        return await attempt();
      } catch (error) {
        signal.throwIfAborted();
        const reason = sanitize(messageOf(error), [reader.access.login.token]);
        if (reason !== reported) log.warn({ ...about, reason }, warning);
        reported = reason;
        if (isVaultError(error) && error.kind === 'denied') renewal.recheck();
        this.#reportExpired();
      }
      await pause(clock, backoffDelay(RETRY, failures, random()), signal);
    }
  }

  /** Writes the files after the write that is under way, and retries until a later change takes over. */
  async #writeUntilDone(): Promise<void> {
    const { clock, signal } = this.#parts;
    for (;;) {
      const written = this.#writing.then(() => this.#write());
      this.#writing = written;
      if (await written) return;
      await pause(clock, TRY_LATER_MS, signal);
      if (this.#writing !== written) return;
    }
  }

  async #write(): Promise<boolean> {
    const { log, plan, reader, restarts, environment, settings, signal } = this.#parts;
    const { credentialsPath: root, credentialsMode } = settings;
    try {
      const { files, sources } = await renderFiles(plan, reader, environment);
      signal.throwIfAborted();
      const replaced = replaceFiles(root, files, credentialsMode);
      const oldEnds = [...this.#sources]
        .filter(([key, { answer }]) => answer !== sources.get(key)?.answer)
        .flatMap(([, { answer }]) => answer ?? [])
        // Vault can rotate a password before its time, and the old one has ended then.
        .map(({ lifetime, endsAt }) => (lifetime.kind === 'rotated' ? 0 : endsAt));
      this.#sources = sources;
      this.#keepAll();
      if (replaced === undefined) return true;
      log.info({}, 'replaced the files: a secret has changed');
      if (replaced.previous !== undefined) removeLater(this.#parts, root, replaced.previous);
      restarts.schedule(Math.min(...oldEnds));
      this.#start(this.#notify());
      return true;
    } catch (error) {
      if (!(error instanceof EndError)) throw error;
      log.error({ reason: error.message }, 'could not replace the files: keeping the old ones');
      this.#reportExpired();
      return false;
    }
  }

  /** Notifies the app, until it answers with 2xx or the files change again. */
  async #notify(): Promise<void> {
    const { plan, clock, log, signal } = this.#parts;
    const url = plan.notifyUrl;
    if (url === undefined) return;
    const change = ++this.#changes;
    const agents = vaultAgents({});
    const call = { method: 'POST', url, headers: {}, signal } as const;
    await this.#persist({}, 'could not notify the app (NOTIFY_URL)', async () => {
      if (change !== this.#changes) return;
      const deadlineAt = clock.now() + NOTIFY_MS;
      const { status } = await roundTrip(clock, agents, { ...call, deadlineAt });
      if (status < 200 || status > 299) throw new Error(`HTTP ${status}`);
      log.info({}, 'notified the app of its new files');
    }).finally(() => agents.destroy());
  }

  /** Lets work run until the sidecar stops. Any other error is a bug, and ends the process. */
  #start(work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!this.#parts.signal.aborted) throw error;
    });
  }
}

export function answersIn(sources: Sources): SecretAnswer[] {
  return [...sources.values()].flatMap(({ answer }) => answer ?? []);
}
