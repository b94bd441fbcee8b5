import { setMaxListeners } from 'node:events';
import { type Cancel, pause } from '../../../shared/base/clock.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { expiresSoon } from '../../../shared/wire/life.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { LocalProblem } from '../../base/problems.ts';
import type {
  PodSecretsDeps,
  RequiredCapability,
  SecretRotation,
  TokenState,
} from '../../context/pod-secrets.ts';
import type { SecretPlan } from '../plan/plan.ts';
import type { SecretAnswer } from '../read/answer.ts';
import { pathsToRead } from '../read/engine.ts';
import { mergeRequested, type RequestedSecret, requestKey } from '../read/request.ts';
import {
  answersIn,
  caProblemsIn,
  filesOf,
  findOutput,
  hasSameContent,
  keepLastValues,
  type Output,
  type OutputDeps,
  renderOutputs,
} from '../write/outputs.ts';
import { writeFiles } from '../write/write-files.ts';
import { AppVariables, emptyVariables, type ReplacedValue } from './app-variables.ts';
import { expiresAt, replacedExpireAt } from './due-time.ts';
import { isRevocable } from './leases.ts';
import { Notifier } from './notifier.ts';
import type { RefreshRequests } from './refresh-requests.ts';
import { problemReasonOf, SecretRefresher } from './refresher.ts';
import type { Restarts } from './restarts.ts';
import type { SecretsState, SecretsStore } from './saved-secrets.ts';

interface RotationDeps extends PodSecretsDeps, OutputDeps {
  readonly plan: SecretPlan;
  readonly restarts: Restarts;
  readonly requests: RefreshRequests;
  /** The state of the Vault token that reads the secrets. */
  readonly tokenState: TokenState;
  readonly store: SecretsStore;
  /** Aborts when the sidecar stops or switches to a new token. */
  readonly signal: AbortSignal;
}

/** The result of writing the files and variables (the outputs) for the first time with the current Vault token. */
export interface InitialWrite {
  /** The state that was saved by the previous run of the sidecar, or under the previous token. */
  readonly restored: SecretsState;
  /** The outputs as they were rendered from the latest answers, including those that failed. */
  readonly rendered: readonly Output[];
  /** The outputs as they were written. An output that could not be updated has its last value here. */
  readonly outputs: readonly Output[];
  /** Whether existing files were replaced, in which case the app must be notified. */
  readonly changed: boolean;
}

/** How long to wait before retrying a file or variable that could not be updated. */
const WRITE_RETRY_MS = 30_000;

/** Keeps all secrets fresh, rewrites the files when a secret changes, and reports whatever is out of date. */
export class Rotation implements SecretRotation {
  readonly #deps: RotationDeps;
  /** The answers whose leases belong to an earlier token, and cannot be renewed with the current one. */
  readonly #inherited: WeakSet<SecretAnswer>;
  readonly #revoked = new WeakSet<SecretAnswer>();
  readonly #reportedExpired = new WeakSet<SecretAnswer>();
  readonly #variables: AppVariables;
  readonly #notifier: Notifier | undefined;
  /** One refresher for each secret in use, keyed by `requestKey`. */
  readonly #refreshers = new Map<string, { refresher: SecretRefresher; stop: AbortController }>();
  /** The files and variables that are in the volume now. */
  #outputs: readonly Output[];
  /** One problem for each file or variable that could not be updated, and for each variable that is empty. */
  #outputProblems: readonly (LocalProblem & { readonly error?: InitError })[] = [];
  #caProblems: readonly LocalProblem[] = [];
  /** The most recently queued write. Each write is chained to it, so that writes never overlap. */
  #writing: Promise<unknown> = Promise.resolve();
  #cancelExpiryTimer: Cancel | undefined;

  constructor(deps: RotationDeps, { restored, rendered, outputs, changed }: InitialWrite) {
    const { plan, reader, signal } = deps;
    this.#deps = deps;
    this.#inherited = restored.inherited;
    this.#variables = new AppVariables(deps, restored.replacedValues);
    this.#notifier = plan.notifyUrl && new Notifier(deps, plan.notifyUrl);
    this.#outputs = restored.outputs;
    // Each secret listens on the signal, and Node would warn of a leak if there are more than 10 listeners.
    setMaxListeners(0, signal);
    // After a new login, the sidecar creates a new Rotation. A pending timer would keep this one in memory.
    signal.addEventListener('abort', () => this.#cancelExpiryTimer?.());
    deps.requests.follow(signal);
    reader.onAccepted = () => deps.tokenState.onAccepted();
    this.#notify(changed ? outputs.map(({ name }) => name) : restored.pendingNotifications);
    this.#recordOutputs(rendered, outputs, { fromSavedState: restored.outputs.length > 0 });
    if (rendered.some(({ error }) => error)) this.#runInBackground(this.#writeUntilDone());
    if (plan.restartableContainers.length === 0)
      this.#runInBackground(this.#variables.predictExpiry(reader.access, outputs));
  }

  problems(): LocalProblem[] {
    const secretProblems = this.#outputs.flatMap(({ name, sources }) =>
      sources.flatMap(({ request, answer }) => [
        ...(this.#refreshers.get(requestKey(request))?.refresher.problems(name) ?? []),
        ...(answer === undefined ? [] : [this.#expiryProblem(name, answer)]),
      ]),
    );
    const appProblems = [
      this.#variables.problems(this.#outputs),
      this.#deps.restarts.problems(),
      this.#notifier?.problems() ?? [],
    ];
    return [
      ...this.#blameQuotes([...secretProblems, ...this.#outputProblems]),
      ...appProblems.flat(),
      ...this.#caProblems,
    ];
  }

  /** If a variable is dead only because its next value has a quote, that is reported instead of the two symptoms. */
  #blameQuotes(problems: readonly LocalProblem[]): LocalProblem[] {
    const now = this.#deps.clock.now();
    const isDead = ({ isFatal, reportFrom }: LocalProblem) => isFatal && reportFrom <= now;
    const names = this.#outputProblems
      .filter(({ error }) => error?.diagnosis.mistakes?.[0]?.kind === 'value-with-quote')
      .map(({ name }) => name)
      .filter((name) => problems.some((problem) => problem.name === name && isDead(problem)));
    return problems.flatMap((problem) => {
      if (!names.includes(problem.name)) return problem;
      return isDead(problem) ? { ...problem, reason: 'replacement-has-quote' } : [];
    });
  }

  overdueExpiresInMs(): number | undefined {
    const now = this.#deps.clock.now();
    // A secret is overdue if it should have been renewed or replaced by now. The lifetime `rotated` is that of a static
    // role's password. Vault replaces it only when its TTL ends, so it cannot be overdue before that.
    const overdue = answersIn(this.#outputs).filter((answer) =>
      answer.lifetime.kind === 'rotated'
        ? expiresAt(answer) <= now
        : expiresSoon(answer.endsAt - now, answer.lifetime.ms),
    );
    if (overdue.length === 0) return undefined;
    return Math.min(...overdue.map(({ endsAt }) => endsAt)) - now;
  }

  requiredCapabilities(): RequiredCapability[] {
    const { answers, mounts } = this.#deps.reader;
    return [...this.#refreshers].map(([key, { refresher }]) => {
      const { path, args } = refresher.requested.request;
      if (args !== undefined) return { path, capability: 'update' };
      const sentPath = answers.get(key)?.request.path;
      return { path: sentPath ?? pathsToRead(path, mounts.cached(path))[0], capability: 'read' };
    });
  }

  dependsOnToken(): boolean {
    return answersIn(this.#outputs).some(
      (answer) => isRevocable(answer) || Boolean(answer.json['lease_id']),
    );
  }

  save(): void {
    const { store, reader, tokenState } = this.#deps;
    const state = {
      latest: reader.answers,
      outputs: this.#outputs,
      replacedValues: this.#variables.replaced,
      pendingNotifications: this.#notifier?.pending ?? [],
      inherited: this.#inherited,
    };
    store.save(state, reader.access.login.token, tokenState.endsAt);
  }

  #notify(names: readonly string[]): void {
    if (this.#notifier === undefined || names.length === 0) return;
    this.#runInBackground(this.#notifier.notify(names).then(() => this.save()));
    this.save();
  }

  /** Describes a secret's expiry as a problem, which is reported only once the secret has expired. */
  #expiryProblem(name: string, answer: SecretAnswer): LocalProblem {
    const reason = this.#revoked.has(answer) ? 'revoked' : 'expired';
    return { reason, name, reportFrom: this.#expiresAt(answer), isFatal: true };
  }

  #expiresAt(answer: SecretAnswer): number {
    return expiresAt(answer, this.#deps.tokenState.endsAt);
  }

  /**
   * Writes the files once any write in progress has finished. It retries until it succeeds or a later write takes over.
   */
  async #writeUntilDone(): Promise<void> {
    const { clock, signal } = this.#deps;
    for (;;) {
      const written = this.#writing.then(() => this.#write());
      this.#writing = written;
      if (await written) return;
      await pause(clock, WRITE_RETRY_MS, signal);
      if (this.#writing !== written) return;
    }
  }

  /** Renders and writes the files, and resolves with whether every output now has its latest value. */
  async #write(): Promise<boolean> {
    const { log, restarts, signal } = this.#deps;
    const rendered = await renderOutputs(this.#deps);
    signal.throwIfAborted();
    const outputs = keepLastValues(rendered, this.#outputs);
    const replaced = this.#valuesReplacedBy(outputs);
    try {
      writeFiles(this.#deps, filesOf(this.#deps.plan, outputs));
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      const isNew = (output: Output) => replaced.some(({ name }) => name === output.name);
      this.#recordOutputs(
        rendered.map((output) => (isNew(output) ? { ...output, error } : output)),
        this.#outputs,
      );
      return false;
    }
    if (replaced.length > 0) {
      const names = replaced.map(({ name }) => name);
      log.info({ names }, 'replaced the files: a secret has changed');
      restarts.schedule(Math.min(...replaced.map(({ endsAt }) => endsAt)), names);
      restarts.recordDeadAt(replacedExpireAt(this.#outputs, outputs));
      this.#notify(names);
    }
    // This saves the change as done. A sidecar that is killed before this point tells the app in its next run.
    this.#recordOutputs(rendered, outputs);
    return rendered.every(({ error }) => error === undefined);
  }

  /** Lists the values in the volume that these outputs replace, each with the time when it stops working. */
  #valuesReplacedBy(outputs: readonly Output[]): (ReplacedValue & Pick<Output, 'isVariable'>)[] {
    const replacedAt = this.#deps.clock.now();
    return outputs.flatMap((output) => {
      const old = findOutput(this.#outputs, output);
      if (old === undefined || hasSameContent(old, output)) return [];
      const replacedAnswers = answersIn([old]).filter(
        (answer) => !answersIn([output]).includes(answer),
      );
      // A static role's old password is already invalid, even if Vault rotated it ahead of schedule.
      const expiryTimes = replacedAnswers.map(({ lifetime, endsAt }) =>
        lifetime.kind === 'rotated' ? replacedAt : endsAt,
      );
      const isLeased = replacedAnswers.some(({ lifetime }) => lifetime.kind === 'leased');
      return {
        name: old.name,
        isVariable: old.isVariable,
        replacedAt,
        endsAt: Math.min(...expiryTimes),
        isLeased,
      };
    });
  }

  /**
   * Records `outputs` as the volume's current content, and updates the problems, refreshers and saved state to match.
   * `fromSavedState` means that the secrets were read before the sidecar restarted or logged in again. They may have
   * changed or been revoked since, so their refreshers check them at once.
   */
  #recordOutputs(
    rendered: readonly Output[],
    outputs: readonly Output[],
    { fromSavedState = false } = {},
  ): void {
    const { plan, clock } = this.#deps;
    const variables = this.#valuesReplacedBy(outputs).filter(({ isVariable }) => isVariable);
    if (plan.restartableContainers.length === 0) this.#variables.recordReplaced(variables);
    this.#outputs = outputs;
    this.#caProblems = caProblemsIn(outputs, clock);
    this.#recordOutputProblems(rendered);
    this.#syncRefreshers(
      [...rendered, ...outputs].flatMap(({ sources }) => sources),
      fromSavedState,
    );
    this.#logExpired();
    this.save();
  }

  #recordOutputProblems(rendered: readonly Output[]): void {
    const { clock, log, environment } = this.#deps;
    const failed = rendered.flatMap(({ name, error }) =>
      error ? { name, reason: problemReasonOf(error), error } : [],
    );
    const empty = emptyVariables(this.#outputs, environment).map((name) => ({
      name,
      reason: 'variable-empty' as const,
    }));
    this.#outputProblems = [...failed, ...empty].map((found) => {
      const { name, reason } = found;
      const message = 'error' in found ? found.error.message : undefined;
      const previous = this.#outputProblems.find(
        (problem) => problem.name === name && problem.reason === reason,
      );
      if (message !== previous?.error?.message) {
        log.error(
          { name, reason: message },
          'could not update a file or variable: it keeps its last value',
        );
      }
      return { ...found, reportFrom: previous?.reportFrom ?? clock.now() };
    });
  }

  /** Starts a refresher for each of these secrets that has none, and stops all other refreshers. */
  #syncRefreshers(sources: readonly RequestedSecret[], fromSavedState: boolean): void {
    const { reader } = this.#deps;
    const byKey = mergeRequested(sources);
    for (const [key, { stop }] of this.#refreshers) {
      if (byKey.has(key)) continue;
      stop.abort();
      this.#refreshers.delete(key);
      reader.answers.delete(key);
    }
    for (const [key, requested] of byKey) {
      const running = this.#refreshers.get(key);
      if (running === undefined) this.#startRefresher(key, requested, fromSavedState);
      else running.refresher.requested = requested;
    }
  }

  #startRefresher(key: string, requested: RequestedSecret, fromSavedState: boolean): void {
    const stop = new AbortController();
    const signal = AbortSignal.any([stop.signal, this.#deps.signal]);
    const onAnswer = (hasChanged: boolean) => {
      // Each save writes all secrets, so a refresh that has moved neither a value nor an expiry skips it.
      const answer = this.#deps.reader.answers.get(key);
      if (hasChanged || (answer && answer.lifetime.kind !== 'lasting')) this.save();
      // Vault Agent restores a deleted file at each refresh, even if no secret has changed.
      if (hasChanged || this.#deps.plan.agentRoot !== undefined)
        this.#runInBackground(this.#writeUntilDone());
      else this.#logExpired();
    };
    const isInUse = (answer: SecretAnswer) => answersIn(this.#outputs).includes(answer);
    const deps = {
      ...this.#deps,
      revoked: this.#revoked,
      inherited: this.#inherited,
      isInUse,
      onAnswer,
    };
    const refresher = new SecretRefresher(deps, requested, signal);
    this.#refreshers.set(key, { refresher, stop });
    this.#runInBackground(refresher.run(fromSavedState), signal);
  }

  /** Logs an error once for each secret in use that has expired, and sets a timer for the next expiry. */
  #logExpired(): void {
    const { clock, log } = this.#deps;
    const expiryTimes = [Infinity];
    for (const answer of new Set(answersIn(this.#outputs))) {
      if (this.#reportedExpired.has(answer) || this.#revoked.has(answer)) continue;
      if (this.#expiresAt(answer) > clock.now()) expiryTimes.push(this.#expiresAt(answer));
      else {
        this.#reportedExpired.add(answer);
        const path = sanitize(answer.request.path);
        log.error({ path }, 'a secret has expired: the pod is not ready until it is replaced');
      }
    }
    this.#cancelExpiryTimer?.();
    const next = Math.min(...expiryTimes);
    if (next < Infinity) this.#cancelExpiryTimer = clock.callAt(next, () => this.#logExpired());
  }

  /**
   * Runs work in the background. Errors are ignored once the signal has aborted. Any other error is a bug and crashes
   * the process.
   */
  #runInBackground(work: Promise<void>, signal = this.#deps.signal): void {
    work.catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
}
