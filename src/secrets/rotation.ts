import { setMaxListeners } from 'node:events';
import { type Cancel, pause } from '../base/clock.ts';
import { sanitize } from '../base/sanitize.ts';
import type {
  PodSecretsParts,
  RequiredCapability,
  SecretRotation,
  TokenState,
} from '../init/pod-secrets.ts';
import type { NoticedProblem } from '../init/problems.ts';
import { expiresSoon } from '../wire/expiry.ts';
import { InitError } from '../wire/termination.ts';
import type { SecretAnswer } from './answer.ts';
import { AppVariables, emptyVariables, type ReplacedValue } from './app-variables.ts';
import { ROTATION_GRACE_MS } from './due-time.ts';
import { pathsToRead } from './engine.ts';
import { writeFiles } from './file-set.ts';
import { isRevocable } from './leases.ts';
import { Notifier } from './notifier.ts';
import {
  answersIn,
  filesOf,
  findOutput,
  hasSameContent,
  keepLastValues,
  type Output,
  type OutputParts,
  renderOutputs,
} from './outputs.ts';
import { problemReasonOf, SecretRefresher } from './refresher.ts';
import { mergeRequested, type RequestedSecret, requestKey } from './request.ts';
import type { Restarts } from './restarts.ts';
import type { SecretsState, SecretsStore } from './saved-secrets.ts';

interface RotationParts extends PodSecretsParts, OutputParts {
  readonly restarts: Restarts;
  readonly renewal: TokenState;
  readonly file: SecretsStore;
  /** Aborts when the sidecar stops. */
  readonly signal: AbortSignal;
}

/** The files as this run of the sidecar has written them first. */
interface FirstFiles {
  /** What the last run has left. */
  readonly restored: SecretsState;
  /** What the latest answers gave, and what was written: these differ where an output has kept its last value. */
  readonly rendered: readonly Output[];
  readonly outputs: readonly Output[];
  /** Whether the files have replaced others, so that the app must be told. */
  readonly changed: boolean;
}

/** After a file or variable that could not be updated. */
const TRY_LATER_MS = 30_000;

/** Keeps every secret fresh, replaces the files when one has changed, and knows what is not current. */
export class Rotation implements SecretRotation {
  readonly #parts: RotationParts;
  readonly #inherited: WeakSet<SecretAnswer>;
  readonly #revoked = new WeakSet<SecretAnswer>();
  readonly #reportedExpired = new WeakSet<SecretAnswer>();
  readonly #variables: AppVariables;
  readonly #notifier: Notifier | undefined;
  /** By the `keyOf` their request. */
  readonly #kept = new Map<string, { secret: SecretRefresher; stop: AbortController }>();
  /** What is in the volume. */
  #outputs: readonly Output[];
  /** Why outputs do not have their latest values. */
  #unwritten: readonly (NoticedProblem & { readonly message?: string })[] = [];
  #writing: Promise<unknown> = Promise.resolve();
  #cancelExpiry: Cancel | undefined;

  constructor(parts: RotationParts, { restored, rendered, outputs, changed }: FirstFiles) {
    const { plan, reader, signal } = parts;
    this.#parts = parts;
    this.#inherited = restored.inherited;
    this.#variables = new AppVariables(parts, restored.formerValues);
    this.#notifier = plan.notifyUrl && new Notifier(parts, plan.notifyUrl);
    this.#outputs = restored.outputs;
    // Each secret waits on the signal, and Node warns of a leak from 11 on.
    setMaxListeners(0, signal);
    // A sidecar that logs in again goes on with another rotation, and the timer would keep this one in memory.
    signal.addEventListener('abort', () => this.#cancelExpiry?.());
    this.#adopt(rendered, outputs, restored.outputs.length > 0);
    this.#notify(changed ? outputs.map(({ name }) => name) : restored.untold);
    if (rendered.some(({ error }) => error)) this.#start(this.#writeUntilDone());
    if (plan.restartableContainers.length === 0)
      this.#start(this.#variables.foresee(reader.access, outputs));
  }

  problems(): NoticedProblem[] {
    const ofOutputs = this.#outputs.flatMap(({ name, sources }) =>
      sources.flatMap(({ request, answer }) => [
        ...(this.#kept.get(requestKey(request))?.secret.problems(name) ?? []),
        ...(answer === undefined ? [] : [this.#endAsProblem(name, answer)]),
      ]),
    );
    const ofApp = [
      this.#variables.problems(this.#outputs),
      this.#parts.restarts.problems(),
      this.#notifier?.problems() ?? [],
    ];
    return [...ofOutputs, ...this.#unwritten, ...ofApp.flat()];
  }

  expiringInMs(): number | undefined {
    const now = this.#parts.clock.now();
    const overdue = answersIn(this.#outputs).filter(({ lifetime: { kind, ms }, endsAt }) =>
      kind === 'rotated' ? endsAt + ROTATION_GRACE_MS <= now : expiresSoon(endsAt - now, ms),
    );
    if (overdue.length === 0) return undefined;
    return Math.min(...overdue.map(({ endsAt }) => endsAt)) - now;
  }

  requiredCapabilities(): RequiredCapability[] {
    const { reader } = this.#parts;
    return [...this.#kept].map(([key, { secret }]) => {
      const { path, args } = secret.wanted.request;
      if (args !== undefined) return { path, capability: 'update' };
      const sent = reader.answers.get(key)?.request.path;
      return { path: sent ?? pathsToRead(path, reader.engineOf(path))[0], capability: 'read' };
    });
  }

  dependsOnToken(): boolean {
    return answersIn(this.#outputs).some(
      (one) => isRevocable(one) || Boolean(one.json['lease_id']),
    );
  }

  save(tokenEndsAt: number): void {
    const { file, reader } = this.#parts;
    const state = {
      latest: reader.answers,
      outputs: this.#outputs,
      formerValues: this.#variables.former,
      untold: this.#notifier?.untold ?? [],
      inherited: this.#inherited,
    };
    file.save(state, reader.access.login.token, tokenEndsAt);
  }

  #notify(names: readonly string[]): void {
    if (this.#notifier === undefined || names.length === 0) return;
    const save = () => this.save(this.#parts.renewal.endsAt);
    this.#start(this.#notifier.notify(names).then(save));
    save();
  }

  /** The end of a secret is a problem only once it has come. */
  #endAsProblem(name: string, answer: SecretAnswer): NoticedProblem {
    const reason = this.#revoked.has(answer) ? 'revoked' : 'expired';
    return { reason, name, since: this.#endOf(answer), isFatal: true };
  }

  #endOf({ lifetime: { kind }, endsAt }: SecretAnswer): number {
    if (kind === 'leased') return Math.min(endsAt, this.#parts.renewal.endsAt);
    return endsAt + (kind === 'rotated' ? ROTATION_GRACE_MS : 0);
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

  /** Resolves with whether every output has its latest value. */
  async #write(): Promise<boolean> {
    const { log, restarts, signal } = this.#parts;
    const rendered = await renderOutputs(this.#parts);
    signal.throwIfAborted();
    const outputs = keepLastValues(rendered, this.#outputs);
    const replaced = this.#valuesReplacedBy(outputs);
    try {
      writeFiles(this.#parts, filesOf(outputs));
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      const isNew = (output: Output) => replaced.some(({ name }) => name === output.name);
      this.#adopt(
        rendered.map((one) => (isNew(one) ? { ...one, error } : one)),
        this.#outputs,
        false,
      );
      return false;
    }
    this.#adopt(rendered, outputs, false);
    if (replaced.length > 0) {
      const names = replaced.map(({ name }) => name);
      log.info({ names }, 'replaced the files: a secret has changed');
      restarts.schedule(Math.min(...replaced.map(({ endsAt }) => endsAt)), names);
      this.#notify(names);
    }
    return rendered.every(({ error }) => error === undefined);
  }

  /** The values in the volume that differ from these outputs, and when they stop working. */
  #valuesReplacedBy(outputs: readonly Output[]): (ReplacedValue & Pick<Output, 'isVariable'>)[] {
    const replacedAt = this.#parts.clock.now();
    return outputs.flatMap((output) => {
      const old = findOutput(this.#outputs, output);
      if (old === undefined || hasSameContent(old, output)) return [];
      const gone = answersIn([old]).filter((one) => !answersIn([output]).includes(one));
      // Vault can rotate a password before its time, and the old one has ended then.
      const ends = gone.map(({ lifetime, endsAt }) =>
        lifetime.kind === 'rotated' ? replacedAt : endsAt,
      );
      const isLeased = gone.some(({ lifetime }) => lifetime.kind === 'leased');
      return {
        name: old.name,
        isVariable: old.isVariable,
        replacedAt,
        endsAt: Math.min(...ends),
        isLeased,
      };
    });
  }

  /** Takes `outputs` as what the volume holds now. */
  #adopt(rendered: readonly Output[], outputs: readonly Output[], isRestored: boolean): void {
    const { plan, renewal } = this.#parts;
    const variables = this.#valuesReplacedBy(outputs).filter(({ isVariable }) => isVariable);
    if (plan.restartableContainers.length === 0) this.#variables.noteReplaced(variables);
    this.#outputs = outputs;
    this.#noteUnwritten(rendered);
    this.#keepExactly(
      [...rendered, ...outputs].flatMap(({ sources }) => sources),
      isRestored,
    );
    this.#logExpired();
    this.save(renewal.endsAt);
  }

  #noteUnwritten(rendered: readonly Output[]): void {
    const { clock, log, environment } = this.#parts;
    const failed = rendered.flatMap(({ name, error }) =>
      error ? { name, reason: problemReasonOf(error), message: error.message } : [],
    );
    const empty = emptyVariables(this.#outputs, environment).map((name) => ({
      name,
      reason: 'variable-empty' as const,
      message: '',
    }));
    this.#unwritten = [...failed, ...empty].map(({ name, reason, message }) => {
      const known = this.#unwritten.find((one) => one.name === name && one.reason === reason);
      if (message !== '' && message !== known?.message) {
        log.error(
          { name, reason: message },
          'could not update a file or variable: it keeps its last value',
        );
      }
      return { name, reason, message, since: known?.since ?? clock.now() };
    });
  }

  /** Keeps these secrets fresh, and no others. */
  #keepExactly(sources: readonly RequestedSecret[], isRestored: boolean): void {
    const { reader } = this.#parts;
    const byKey = mergeRequested(sources);
    for (const [key, { stop }] of this.#kept) {
      if (byKey.has(key)) continue;
      stop.abort();
      this.#kept.delete(key);
      reader.answers.delete(key);
    }
    for (const [key, wanted] of byKey) {
      const kept = this.#kept.get(key);
      if (kept === undefined) this.#keep(key, wanted, isRestored);
      else kept.secret.wanted = wanted;
    }
  }

  #keep(key: string, wanted: RequestedSecret, isRestored: boolean): void {
    const stop = new AbortController();
    const signal = AbortSignal.any([stop.signal, this.#parts.signal]);
    const onAnswer = (hasChanged: boolean) => {
      if (hasChanged) this.#start(this.#writeUntilDone());
      else this.save(this.#parts.renewal.endsAt);
    };
    const isInUse = (answer: SecretAnswer) => answersIn(this.#outputs).includes(answer);
    const [revoked, inherited] = [this.#revoked, this.#inherited];
    const parts = { ...this.#parts, revoked, inherited, isInUse, onAnswer };
    const secret = new SecretRefresher(parts, wanted, signal);
    this.#kept.set(key, { secret, stop });
    this.#start(secret.run(isRestored), signal);
  }

  /** Logs each secret in the files once when it has expired. */
  #logExpired(): void {
    const { clock, log } = this.#parts;
    const ends = [Infinity];
    for (const answer of new Set(answersIn(this.#outputs))) {
      if (this.#reportedExpired.has(answer) || this.#revoked.has(answer)) continue;
      if (this.#endOf(answer) > clock.now()) ends.push(this.#endOf(answer));
      else {
        this.#reportedExpired.add(answer);
        const path = sanitize(answer.request.path);
        log.error({ path }, 'a secret has expired: the pod is not ready until it is replaced');
      }
    }
    this.#cancelExpiry?.();
    const next = Math.min(...ends);
    if (next < Infinity) this.#cancelExpiry = clock.callAt(next, () => this.#logExpired());
  }

  /** Lets work run until its signal aborts. Any other error is a bug, and ends the process. */
  #start(work: Promise<void>, signal = this.#parts.signal): void {
    work.catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
}
