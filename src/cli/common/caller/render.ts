/** Renders files and variables with the pod's own code and the caller's token. No message has a secret's value. */
import { secretsRequestedBy } from '../../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import type { SecretAnswer } from '../../../pod/secrets/read/answer.ts';
import type { Engine } from '../../../pod/secrets/read/engine.ts';
import { SecretReader } from '../../../pod/secrets/read/reader.ts';
import {
  looksLikeAction,
  type RequestedSecret,
  requestKey,
  type SecretRequest,
} from '../../../pod/secrets/read/request.ts';
import { type Output, OutputError, renderOutputs } from '../../../pod/secrets/write/outputs.ts';
import { systemRandom } from '../../../shared/base/clock.ts';
import { type Fields, fields } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { ask } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import { EntryError } from '../../../writer/entry-error.ts';
import type { Flaw } from '../../../writer/flaws.ts';
import type { Entry } from '../../../writer/list.ts';
import { readEntry } from '../../../writer/read-entry.ts';
import type { Source } from '../../../writer/sources.ts';
import { InputError } from '../manifests/input-error.ts';
import type { Caller } from './login.ts';
import { engineIn, listedKvEngine, nearestPath } from './mount-list.ts';
import { mapInPool, READS_AT_ONCE } from './pool.ts';

export class DeniedError extends InitError {
  constructor(message: string) {
    super('secret-denied', message);
  }
}

export class NoEngineError extends InitError {}

/** Without an engine, this is a guess from the path, which must not decide whether a request is sent. */
export function isKvRead({ path, args }: SecretRequest, engine: Engine | undefined): boolean {
  if (args !== undefined || path.startsWith('auth/')) return false;
  if (engine !== undefined) return ['kv', 'generic'].includes(engine.type);
  return !looksLikeAction(path) && !/\/static-creds?\//.test(path);
}

/** Gets every request, also those that a template computes. It calls the renderer's `read`, or throws. */
export type Guard = (requested: RequestedSecret) => Promise<void>;

/** A whole real Secret, or one of its sources that has failed. */
interface EntryOutput extends Output {
  readonly flaws?: readonly Flaw[];
}

interface Warning {
  readonly message: string;
  readonly path: string | undefined;
  readonly template: string | undefined;
}

/** Serves one workload, and holds its secrets until it is dropped. */
export class CallerRenderer {
  readonly #warnings: Warning[] = [];
  readonly #caller: Caller;
  readonly #files: readonly PlannedFile[];
  readonly #environment: Environment;
  readonly #reader: SecretReader;
  /** The keys of the requests that the manifest always makes. Any other one may be computed from a secret. */
  readonly #literal: ReadonlySet<string>;
  /** The lookups by path, and the calls of the guard by request. Neither is repeated after a failure. */
  readonly #lookups = new Map<string, Promise<Engine | undefined>>();
  readonly #loads = new Map<string, Promise<void>>();

  /** @param environment the variables that templates see */
  constructor(caller: Caller, files: readonly PlannedFile[], environment: Environment) {
    this.#caller = caller;
    this.#files = files;
    this.#environment = environment;
    const requests = files.flatMap(secretsRequestedBy);
    this.#literal = new Set(requests.map(({ request }) => requestKey(request)));
    const silent = () => {};
    const warn = ({ path, template }: Partial<Warning>, message: string) =>
      void this.#warnings.push({ message, path, template });
    const log = { debug: silent, info: silent, warn, error: silent };
    const deps = { clock: caller.clock, random: systemRandom, log };
    this.#reader = new SecretReader(deps, caller.access);
  }

  /**
   * What the pod would log about outputs that render, but probably not as intended. They are in the order of the
   * manifest's paths, whichever answer has arrived first.
   */
  get warnings(): Warning[] {
    const paths = this.#files.flatMap(secretsRequestedBy).map(({ request }) => request.path);
    const rank = ({ path = '' }: Warning) =>
      paths.includes(path) ? paths.indexOf(path) : paths.length;
    return this.#warnings.toSorted((a, b) => rank(a) - rank(b));
  }

  render(guard: Guard, files = this.#files): Promise<Output[]> {
    const deps = { plan: { files }, reader: this.#reader, environment: this.#environment };
    const mayReadAhead = (request: SecretRequest) =>
      isKvRead(request, this.#reader.mounts.cached(request.path)) &&
      !this.#loads.has(useOf({ request, optional: false }));
    return renderOutputs(deps, async (requested, upcoming) => {
      // `load` keeps each failure, and throws it again when the template gets to that secret.
      await mapInPool(
        upcoming(mayReadAhead),
        (request) => this.load(guard, { request, optional: false }),
        READS_AT_ONCE,
      ).catch(() => {});
      await this.load(guard, requested);
    });
  }

  /** Passes a request to the guard, unless its answer or its failure is known. */
  async load(guard: Guard, requested: RequestedSecret): Promise<void> {
    const key = requestKey(requested.request);
    const { answers } = this.#reader;
    if (requested.optional ? answers.has(key) : answers.get(key) !== undefined) return;
    const use = useOf(requested);
    const loading = this.#loads.get(use) ?? guard(requested);
    this.#loads.set(use, loading);
    await loading;
    this.#loads.delete(use);
  }

  /** Renders a real Secret with the writer's code. Returns one output with a file for each key, or the failed outputs. */
  async renderEntry(
    guard: Guard,
    entry: Entry,
    selected: readonly Source[],
  ): Promise<EntryOutput[]> {
    // The writer stops at the first failure. This finds all of them, and the writer then reuses the answers.
    const outputs = await this.render(
      guard,
      selected.map(({ file }) => file),
    );
    if (outputs.some(({ error }) => error)) return outputs.filter(({ error }) => error);
    const sources = outputs.flatMap((output) => output.sources);
    const output = { name: entry.key ?? entry.name, isVariable: false, sources };
    const { clock } = this.#caller;
    const deps = { clock, guard, reader: this.#reader, environment: this.#environment };
    try {
      const { content, flaws } = await readEntry(
        { ...deps, kvVersions: new Map() },
        entry,
        selected,
        undefined,
      );
      const files = Object.entries(content.data).map(([path, base64]) => ({
        path,
        mode: undefined,
        content: Buffer.from(base64, 'base64'),
      }));
      return [{ ...output, files, flaws }];
    } catch (thrown) {
      if (!(thrown instanceof EntryError)) throw thrown;
      // The writer's message can quote a path or a key that a template has computed from a secret.
      const error = sources.some(({ inTemplate }) => inTemplate)
        ? new InitError(
            thrown.reason,
            `the writer would reject it (${thrown.details.cause ?? thrown.reason})`,
          )
        : thrown;
      return [{ ...output, files: [], error }];
    }
  }

  /** Whether the path may be printed, because the manifest spells it out. */
  isPublic(request: SecretRequest): boolean {
    return this.#isLiteral(request) || this.#files.some((file) => quotes(file, request.path));
  }

  nameOf(request: SecretRequest): string {
    return this.isPublic(request) ? request.path : 'a path that the template chooses';
  }

  /** Undefined if there is no such engine, or if the token has no right in it. */
  async engineOf(request: SecretRequest): Promise<Engine | undefined> {
    const { mounts } = this.#reader;
    const cached = mounts.cached(request.path);
    if (cached !== undefined) return cached;
    const listed = listedKvEngine(this.#caller.visibleMounts, request.path);
    if (listed !== undefined) {
      mounts.remember(listed);
      return listed;
    }
    const lookup = this.#lookups.get(request.path) ?? mounts.lookUp(request.path);
    this.#lookups.set(request.path, lookup);
    try {
      return await lookup;
    } catch (error) {
      throw this.#explain(error, request);
    }
  }

  /** A token that may list all engines learns their types without any right in them. */
  async listedEngineOf({ path }: SecretRequest): Promise<Engine | undefined> {
    return engineIn((await this.#allMounts()) ?? {}, path);
  }

  /** @throws InitError, which can be a DeniedError, or InputError if Vault is unavailable */
  async read(requested: RequestedSecret): Promise<SecretAnswer | undefined> {
    try {
      const answer = await this.#reader.read(requested);
      this.#reader.answers.set(requestKey(requested.request), answer);
      return answer;
    } catch (error) {
      throw this.#explain(error, requested.request);
    }
  }

  /** Vault denies a missing engine as it does a forbidden one. Only a token that may list all engines can tell. */
  async explainUnknownEngine(request: SecretRequest): Promise<InitError> {
    const name = this.nameOf(request);
    const meant =
      this.isPublic(request) && nearestPath(request.path, Object.keys(this.#caller.visibleMounts));
    const hint = meant
      ? ` (did you mean ${meant}?)`
      : ` (if you use a Vault namespace, check ${this.#caller.server.nameOf('NAMESPACE')})`;
    return (await this.#lacksEngine(request.path))
      ? new NoEngineError('secret-missing', `${name}: Vault has no such engine${hint}`)
      : new DeniedError(
          `your token has no permission to read ${name}, or Vault has no such engine${hint}`,
        );
  }

  /** Says why an output has failed, if it has. */
  problemOf({ name, error, sources }: Output): string | undefined {
    if (error === undefined) return undefined;
    const { field, name: named } = error.diagnosis.mistakes?.[0] ?? {};
    const isKvV1 = sources.every((one) => one.inTemplate && one.answer?.engine?.kvVersion === 1);
    if (field === 'data' && isKvV1)
      return `${name}: in KV version 1, write .Data.NAME instead of .Data.data.NAME`;
    if (field !== undefined && sources.some(({ request }) => !this.#isLiteral(request)))
      return `${name}: a secret doesn't have the field ${field}: add it, or correct the template`;
    const hasName = name === (error instanceof OutputError ? error.output : named);
    return hasName ? error.message : `${name}: ${error.message}`;
  }

  #isLiteral(request: SecretRequest): boolean {
    return this.#literal.has(requestKey(request));
  }

  /** Undefined if the token may not list them. */
  async #allMounts(): Promise<Fields | undefined> {
    const { vault, login } = this.#caller.access;
    const list = { name: 'list all engines', method: 'GET', path: 'sys/mounts' } as const;
    const all = await ask(vault, { ...list, token: login.token }).catch(vaultFailure);
    return isVaultError(all) ? undefined : fields(all.values['data']);
  }

  async #lacksEngine(path: string): Promise<boolean> {
    const mounts = await this.#allMounts();
    if (mounts === undefined) return false;
    if (Object.keys(mounts).some((mount) => `${path}/`.startsWith(mount))) return false;
    // The list lacks the engines of child namespaces.
    const inChild = await this.#reader.mounts.require(path).catch(vaultFailure);
    return isVaultError(inChild) && inChild.kind === 'denied';
  }

  /** The messages of Vault and of the reader quote the request, so they are kept only for a literal one. */
  #explain(error: unknown, request: SecretRequest): unknown {
    const name = this.nameOf(request);
    const isLiteral = this.#isLiteral(request);
    if (isVaultError(error)) {
      if (error.kind === 'denied')
        return new DeniedError(
          `your token has no permission to ${request.args ? 'write' : 'read'} ${name}`,
        );
      if (error.retryable)
        return new InputError(
          `Vault did not deliver ${name}: ${isLiteral ? error.detail : error.kind}`,
        );
      if (isLiteral) return this.#reader.explain(error, request);
    } else if (isLiteral || !(error instanceof InitError)) return error;
    return new InitError('secret-missing', `Vault has no usable secret at ${name}`);
  }
}

/** A missing secret fails only the uses that aren't optional. */
function useOf({ request, optional }: RequestedSecret): string {
  return `${optional} ${requestKey(request)}`;
}

/** Whether a template has the path as a string, such as in a branch. */
function quotes({ source }: PlannedFile, path: string): boolean {
  if (source.kind === 'secret') return false;
  if (source.kind === 'volume') return source.files.some((file) => quotes(file, path));
  if (source.kind === 'variables') return source.variables.some((file) => quotes(file, path));
  const { source: text, folder } = source.template;
  const relative = folder && path.startsWith(`${folder}/`) ? `.${path.slice(folder.length)}` : path;
  return [path, relative].some((one) => text.includes(`secret "${one}"`));
}
