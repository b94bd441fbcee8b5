import assert from 'node:assert/strict';
import type {
  CredentialSource,
  WrappingToken,
} from '../../../src/controller/delivery/credential-source.ts';
import { DeliveryController } from '../../../src/controller/delivery/delivery-controller.ts';
import type {
  EligibilityOptions,
  PushTarget,
} from '../../../src/controller/delivery/eligibility.ts';
import type { ProbeOutcome, Pusher, PushOutcome } from '../../../src/controller/delivery/pusher.ts';
import type {
  DeliveryReport,
  PodRef,
  VaultProblem,
} from '../../../src/controller/delivery/reporters/delivery-report.ts';
import { eventForReport } from '../../../src/controller/delivery/reporters/event-reporter.ts';
import type { ReportDeps } from '../../../src/controller/delivery/reporters/pod-reports.ts';
import type { AuthorizationRule } from '../../../src/shared/base/pattern.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import { decodePod, type PodEvent } from '../../../src/shared/kube/pod-facts.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultErrorKind,
} from '../../../src/shared/vault/client/vault-error.ts';
import type { Reply, Result } from '../../../src/shared/wire/push-answer.ts';
import { encodeAnswer, parseReply, STATUS_OF } from '../../../src/shared/wire/push-answer.ts';
import type { Role } from '../../../src/shared/wire/role.ts';
import type { Failure } from '../../../src/shared/wire/termination.ts';
import type { PodJson } from '../kube/pod-json.ts';
import { microtasksDone, virtualClock } from '../virtual-clock.ts';
import { aPod, type PodBuilder } from './pods.ts';

export const WEB = aPod();
/** Part of every secret that is created here, so that one search finds a leak. */
export const SECRET_MARK = 'hvs.SECRET';
export const REFUSED = { kind: 'unreachable', detail: 'ECONNREFUSED', isRefused: true } as const;

/** What the controller asks of Vault and of pods, and what each can answer. */
interface Requests {
  mint: [{ role: Role; pod: PodRef }, WrappingToken];
  destroy: [{ token: WrappingToken }, undefined];
  isGone: [{ token: WrappingToken }, boolean];
  lookUpSelf: [object, VaultProblem | undefined];
  arrival: [object, undefined];
  ask: [PushTarget, Failure | 'unanswered' | undefined];
  probe: [PushTarget, ProbeOutcome];
  push: [PushTarget & { token: WrappingToken; signal: AbortSignal; connect(): void }, PushOutcome];
}

/** A request, which stays open until the test ends it. */
export type Call<Kind extends keyof Requests> = Requests[Kind][0] & {
  readonly kind: Kind;
  readonly at: number;
  isOpen: boolean;
  end(result: Requests[Kind][1] | Error): void;
};

interface RigOptions extends Pick<EligibilityOptions, 'namespaceRoles'> {
  readonly authorization?: readonly AuthorizationRule[];
  /** The source of jitter. By default, it always returns 0.5. */
  readonly random?: () => number;
  /** The TTL of every wrapping token. */
  readonly ttlMs?: number;
  readonly onCall?: { readonly [Kind in keyof Requests]?: (call: Call<Kind>) => void };
  readonly policy?: ReportDeps['policy'];
  readonly remedies?: ReportDeps['remedies'];
  readonly onReport?: (report: DeliveryReport) => void;
}

/** A controller on virtual time. The test plays the watch, Vault and the pods; each move resolves when it is handled. */
export class Rig {
  readonly clock = virtualClock(1_000_000, microtasksDone);
  readonly controller: DeliveryController;
  readonly reported: DeliveryReport[] = [];
  /** The tokens that have left the controller. */
  readonly sent = new Set<WrappingToken>();
  /** Setting `isOver` ends the term without a signal, as happens when the process is paused. */
  term = { abort: new AbortController(), isOver: true };
  isStopped = false;
  readonly #calls: { [Kind in keyof Requests]: Call<Kind>[] } = {
    mint: [],
    destroy: [],
    isGone: [],
    lookUpSelf: [],
    arrival: [],
    ask: [],
    probe: [],
    push: [],
  };
  readonly #options: RigOptions;
  #minted = 0;

  constructor(options: RigOptions = {}) {
    this.#options = options;
    const { authorization, namespaceRoles, random = () => 0.5, onReport } = options;
    const vault: CredentialSource = {
      mint: (role, pod) => this.#call('mint', { role, pod }),
      destroy: (token) => this.#call('destroy', { token }),
      isGone: (token) => this.#call('isGone', { token }),
      lookUpSelf: () => this.#call('lookUpSelf', {}),
    };
    const pusher: Pusher = {
      arrival: (_, signal) => this.#call('arrival', {}, signal),
      askWhyWaiting: ({ ip, port }) => this.#call('ask', { ip, port }),
      probe: ({ ip, port }, signal) => this.#call('probe', { ip, port }, signal, () => REFUSED),
      push: ({ ip, port }, token, { signal, onConnected }) => {
        const connect = () => {
          if (!this.sent.has(token)) onConnected();
          if (!signal.aborted) this.sent.add(token);
        };
        return this.#call('push', { ip, port, token, signal, connect }, signal, () =>
          this.broken(token),
        );
      },
    };
    const report = (one: DeliveryReport) => {
      this.reported.push(one);
      onReport?.(one);
    };
    const { policy = { stateFor: async () => 'not-installed' as const }, remedies } = options;
    const kubeletVersionOf = async () => undefined;
    const deps = { vault, pusher, kubeletVersionOf, policy, report, random, clock: this.clock };
    const eligibility = { authorization, namespaceRoles, allowLoopback: false };
    this.controller = new DeliveryController({
      ...deps,
      ...eligibility,
      ...(remedies && { remedies }),
    });
  }

  #call<Kind extends keyof Requests>(
    kind: Kind,
    request: Requests[Kind][0],
    signal?: AbortSignal,
    ifAborted?: () => Requests[Kind][1],
  ): Promise<Requests[Kind][1]> {
    const { promise, resolve, reject } = Promise.withResolvers<Requests[Kind][1]>();
    const abort = () => end(ifAborted?.());
    const end = (result: Requests[Kind][1] | Error) => {
      call.isOpen = false;
      signal?.removeEventListener('abort', abort);
      return result instanceof Error ? reject(result) : resolve(result);
    };
    const call: Call<Kind> = Object.assign(request, { kind, at: this.now, isOpen: true, end });
    signal?.addEventListener('abort', abort);
    this.#calls[kind].push(call);
    this.#options.onCall?.[kind]?.(call);
    return promise;
  }

  get now(): number {
    return this.clock.now();
  }

  advance(ms = 0): Promise<void> {
    return this.clock.advanceAsync(ms);
  }

  /** Lets time pass until the next call of one of these kinds. Returns the ms; undefined after two hours. */
  async until(...kinds: readonly (keyof Requests)[]): Promise<number | undefined> {
    const count = () => kinds.flatMap((kind) => this.asked(kind)).length;
    const [start, before] = [this.now, count()];
    while (count() === before) {
      const at = this.clock.nextWake() ?? Infinity;
      if (at > start + 7_200_000) return undefined;
      await this.advance(at - this.now);
    }
    return this.now - start;
  }

  leads(term = { abort: new AbortController(), isOver: false }): Promise<void> {
    this.term = term;
    this.controller.lead({ signal: term.abort.signal, isValid: () => !term.isOver });
    return this.advance();
  }

  /** The term ends unexpectedly. */
  losesLeadership(): Promise<void> {
    this.term.isOver = true;
    this.term.abort.abort();
    return this.advance();
  }

  /** Stops the controller as SIGTERM does, with 5 s for the work in flight. */
  stops(): Promise<void> {
    void this.controller.stop(5_000).then(() => {
      this.isStopped = true;
    });
    return this.losesLeadership();
  }

  watchSays(...events: readonly PodEvent[]): Promise<void> {
    for (const event of events) this.controller.take(event);
    return this.advance();
  }

  async sees(...pods: readonly PodBuilder[]): Promise<void> {
    for (const pod of pods) await this.watchSays({ kind: 'pod', facts: pod.facts() });
  }

  /** Works like `sees`, but takes pods in the API server's JSON. */
  async reads(...pods: readonly PodJson[]): Promise<void> {
    for (const pod of pods)
      await this.watchSays({ kind: 'pod', facts: decodePod(pod) ?? assert.fail() });
  }

  loses({ uid }: PodBuilder): Promise<void> {
    return this.watchSays({ kind: 'gone', uid });
  }

  /** A complete list shows these pods, and no others. */
  lists(...pods: readonly PodBuilder[]): Promise<void> {
    const events = pods.map((pod): PodEvent => ({ kind: 'pod', facts: pod.facts() }));
    return this.watchSays({ kind: 'sync-started' }, ...events, { kind: 'sync-finished' });
  }

  /** Ends the oldest open call of a kind. */
  ends<Kind extends keyof Requests>(
    kind: Kind,
    result: Requests[Kind][1] | Error,
    pod?: PodBuilder,
  ): Promise<void> {
    this.first(kind, pod).end(result);
    return this.advance();
  }

  async mints(pod: PodBuilder, change: Partial<WrappingToken> = {}): Promise<WrappingToken> {
    const token = { ...this.tokenFor(this.first('mint', pod)), ...change };
    await this.ends('mint', token, pod);
    return token;
  }

  mintFails(pod: PodBuilder, kind: VaultErrorKind): Promise<void> {
    return this.ends('mint', vaultError(kind), pod);
  }

  connects(pod: PodBuilder): Promise<void> {
    this.first('push', pod).connect();
    return this.advance();
  }

  /** Nothing listens at the pod's address. */
  refuses(pod: PodBuilder): Promise<void> {
    return this.ends('push', { kind: 'unsent', detail: 'ECONNREFUSED', isRefused: true }, pod);
  }

  /** The pod takes the push, and the connection breaks. */
  async resets(pod: PodBuilder): Promise<void> {
    await this.connects(pod);
    await this.ends('push', { kind: 'unanswered', detail: 'ECONNRESET' }, pod);
  }

  async answers(pod: PodBuilder, reply: Result | Reply, more = {}): Promise<void> {
    await this.connects(pod);
    await this.ends('push', replied(reply, more), pod);
  }

  /** Vault mints, and the init container answers that it has its credential. */
  async exchanges(pod: PodBuilder): Promise<void> {
    await this.mints(pod);
    await this.answers(pod, 'exchanged');
  }

  tokenFor({ role }: Call<'mint'>): WrappingToken {
    const { ttlMs = 60_000 } = this.#options;
    const accessor = `accessor-${++this.#minted}`;
    const secret = new Secret(`${SECRET_MARK}-${this.#minted}`);
    const times = { creationTime: '', ttlMs, requestedAt: this.now };
    return { secret, role, roleAsWritten: role.name, accessor, ...times };
  }

  /** The outcome of a push whose connection breaks now. */
  broken(token: WrappingToken): PushOutcome {
    return { kind: this.sent.has(token) ? 'unanswered' : 'unsent', detail: 'ECONNRESET' };
  }

  asked<Kind extends keyof Requests>(kind: Kind): Call<Kind>[] {
    return this.#calls[kind];
  }

  open<Kind extends keyof Requests>(kind: Kind, pod?: PodBuilder): Call<Kind>[] {
    return this.asked(kind).filter((call) => call.isOpen && (!pod || isFor(pod, call)));
  }

  first<Kind extends keyof Requests>(kind: Kind, pod?: PodBuilder): Call<Kind> {
    return (
      this.open(kind, pod)[0] ?? assert.fail(`no ${kind} is open for ${pod?.uid ?? 'any pod'}`)
    );
  }

  underway(pod?: PodBuilder): string[] {
    const kinds = ['mint', 'push', 'probe'] as const;
    return kinds.flatMap((kind) => this.open(kind, pod).map(() => kind));
  }

  abortedPushes(): Call<'push'>[] {
    return this.asked('push').filter(({ signal }) => signal.aborted);
  }

  /** The accessors of the secret_ids that Vault was asked to destroy. */
  destroyed(): (string | undefined)[] {
    return this.asked('destroy').map(({ token }) => token.accessor);
  }

  reports<Kind extends DeliveryReport['kind']>(kind: Kind): (DeliveryReport & { kind: Kind })[] {
    return this.reported.filter((one): one is DeliveryReport & { kind: Kind } => one.kind === kind);
  }

  /** The messages of the Events so far. */
  events(): string[] {
    return this.reported.flatMap((report) => eventForReport(report)?.message ?? []);
  }

  /** What the controller keeps in memory, apart from the mints of the last hour. */
  remembered(): string[] {
    const counts = Object.entries({ ...this.controller.counts(), mintedFor: 0 });
    return counts.filter(([, count]) => count > 0).map(([kind]) => kind);
  }
}

/** A leader that has seen these pods. */
export async function leading(
  pods: readonly PodBuilder[] = [],
  options: RigOptions = {},
): Promise<Rig> {
  const rig = new Rig(options);
  await rig.leads();
  await rig.sees(...pods);
  return rig;
}

/** A leader that is connecting to `WEB`, with the token of `accessor-1`. */
export async function minted(options: RigOptions = {}): Promise<Rig> {
  const rig = await leading([WEB], options);
  await rig.mints(WEB);
  return rig;
}

/** A leader whose first push `WEB` has answered. */
export async function answered(reply: Result | Reply, more = {}): Promise<Rig> {
  const rig = await minted();
  await rig.answers(WEB, reply, more);
  return rig;
}

export function replied(result: Result | Reply, more = {}): PushOutcome {
  if (typeof result !== 'string') return { kind: 'replied', reply: result };
  const answer = encodeAnswer({ result, reason: 'its words', tokenUsed: false, ...more });
  return replied(parseReply(STATUS_OF[result], answer));
}

export function vaultError(kind: VaultErrorKind): Error {
  return kind === 'denied' || kind === 'missing' || kind === 'rejected'
    ? new FinalVaultError(kind, 'a request', `Vault says ${kind}`)
    : new RetryableVaultError(kind, 'a request', `Vault says ${kind}`);
}

export function vaultProblem(cause?: VaultProblem['cause']): VaultProblem {
  return { reason: 'vault-unavailable', cause, detail: 'its words' };
}

function isFor(pod: PodBuilder, call: { kind: string; pod?: PodRef; ip?: string }): boolean {
  return call.pod === undefined ? call.ip === pod.facts().ips[0] : call.pod.uid === pod.uid;
}
