import { isDeepStrictEqual } from 'node:util';
import { formatTime } from '../../shared/base/duration.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import type { EntrySpec, VaultSecretStatus } from '../../shared/wire/vault-secret.ts';
import { EntryKeeper } from '../entry-keeper.ts';
import { entryOfObject, specBytesOf } from '../entry-spec.ts';
import type { Urgency } from './deps.ts';
import type { ObjectState, WatchedObject } from './objects-api.ts';
import { RefreshLoop } from './refresh-loop.ts';
import {
  INTERNAL_ERROR,
  NAMESPACE_NOT_SERVED,
  OVER_NAMESPACE_LIMIT,
  type Readiness,
  readinessOf,
} from './status.ts';
import type { LimitedReading, Tenant } from './tenant.ts';

/** Another installation may serve the namespace, and gets this long to say so in the status. */
const OTHER_WRITER_MS = 2_000;
const STATUS_RETRY_MS = 5_000;

/** The work for one generation of an object. */
interface Work {
  readonly generation: number;
  readonly secret: string;
  readonly keeper: EntryKeeper;
  /** Kept only while it has something to remember: an issued value, or when it has last looked for a missing secret's engine. */
  reading?: LimitedReading | undefined;
}

/** Keeps the Secret and the status of one VaultSecret up to date. */
export class KeptObject {
  readonly #tenant: Tenant;
  readonly #loop: RefreshLoop;
  readonly #seenAt: number;
  #object: ObjectState;
  /** Undefined if the object is refused. */
  #spec: EntrySpec | undefined;
  #work: Work | undefined;
  #specBytes = 0;
  #rememberedBytes = 0;

  constructor(tenant: Tenant, watched: WatchedObject) {
    const { clock } = tenant.deps;
    this.#tenant = tenant;
    this.#loop = new RefreshLoop(clock, this);
    this.#seenAt = clock.now();
    this.#object = this.#admit(watched);
    const { generation, refreshAt, status } = watched;
    const isHandled = !refreshAt || refreshAt === status.refreshedAt;
    this.#loop.start(status.observedGeneration === generation && isHandled ? 'routine' : 'urgent');
  }

  get name(): string {
    return this.#object.name;
  }

  get keeper(): EntryKeeper | undefined {
    return this.#work?.keeper;
  }

  update(watched: WatchedObject): void {
    const [before, wasAdmitted] = [this.#object, this.#spec !== undefined];
    this.#object = this.#admit(watched);
    const isRequested = watched.refreshAt && watched.refreshAt !== before.refreshAt;
    const isChanged =
      watched.generation !== before.generation || wasAdmitted !== (this.#spec !== undefined);
    if (isChanged || isRequested) this.#loop.start('urgent');
    // During an upgrade, the old writer may still serve the object, and overwrite the refusal.
    else if (this.#spec === undefined) this.#loop.start('routine');
  }

  /** The Secret stays as it is. */
  async stop(): Promise<void> {
    this.#tenant.team.specs.exchange(this.#specBytes, 0);
    await this.#loop.stop();
    this.#tenant.team.remembered.exchange(this.#rememberedBytes, 0);
  }

  inTurn(urgency: Urgency, work: () => Promise<void>): Promise<void> {
    return this.#tenant.team.inTurn(urgency, work);
  }

  async refresh(): Promise<number> {
    const { clock, log, settings } = this.#tenant.deps;
    const [object, spec] = [this.#object, this.#spec];
    try {
      return await (spec === undefined ? this.#refuse(object) : this.#sync(object, spec));
    } catch (error) {
      // This is a bug. If it ended the process, one team's object could stop the writer for all teams.
      log.error({ object: nameOf(object), error }, 'could not refresh a VaultSecret');
      await this.#report(object, INTERNAL_ERROR);
      return clock.now() + settings.refreshMs;
    }
  }

  #admit({ spec, isDeleted: _isDeleted, ...object }: WatchedObject): ObjectState {
    const { isServed, team } = this.#tenant;
    const bytes = isServed ? specBytesOf(spec) : 0;
    this.#specBytes = team.specs.exchange(this.#specBytes, bytes);
    this.#spec = this.#specBytes > 0 ? spec : undefined;
    return object;
  }

  async #sync(object: ObjectState, spec: EntrySpec): Promise<number> {
    const { deps, team } = this.#tenant;
    const { cpu, remembered, retries } = team;
    if (this.#work?.generation !== object.generation)
      this.#work = await cpu.inTurn(() => this.#newWork(object, spec));
    const work = this.#work;
    const { secret, keeper, reading = this.#tenant.newReading() } = work;
    await reading.begin();
    const outcome = await keeper.refresh(reading);
    work.reading = outcome.failures > 0 || reading.reader.answers.size > 0 ? reading : undefined;
    this.#rememberedBytes = remembered.exchange(this.#rememberedBytes, keeper.rememberedBytes);
    if (this.#rememberedBytes === 0) keeper.forgetValues();

    const [ready] = this.#object.status.conditions ?? [];
    const wasReady = ready?.status === 'True' && ready.observedGeneration === object.generation;
    const readiness = readinessOf(keeper, secret, wasReady, deps.clock);
    const isReported = readiness === undefined || (await this.#report(object, readiness));
    const nextAt = deps.schedules.routine.nextAt(outcome, retries);
    return isReported ? nextAt : Math.min(nextAt, deps.clock.now() + STATUS_RETRY_MS);
  }

  #newWork(object: ObjectState, spec: EntrySpec): Work {
    const { deps, environment, folder } = this.#tenant;
    const { clock, random, log, settings, api, objects } = deps;
    const entry = entryOfObject(object.namespace, object.name, spec);
    const isReplaced = () => objects.isReplaced(object);
    const keeperDeps = { clock, random, log, settings, api, environment, isReplaced };
    const keeper = new EntryKeeper(keeperDeps, entry, folder);
    if (this.#work) keeper.inheritFrom(this.#work.keeper);
    return { generation: object.generation, secret: entry.name, keeper };
  }

  async #refuse(object: ObjectState): Promise<number> {
    const { deps, isServed, team } = this.#tenant;
    const { clock, ownNamespace } = deps;
    this.#work = undefined;
    this.#rememberedBytes = team.remembered.exchange(this.#rememberedBytes, 0);
    if (!isServed) {
      if ((object.status.writer ?? ownNamespace) !== ownNamespace) return Infinity;
      if (clock.now() < this.#seenAt + OTHER_WRITER_MS) return this.#seenAt + OTHER_WRITER_MS;
    }
    const readiness = isServed ? OVER_NAMESPACE_LIMIT : NAMESPACE_NOT_SERVED;
    const isReported = await this.#report(object, readiness, 'if-unchanged');
    return isReported ? Infinity : clock.now() + STATUS_RETRY_MS;
  }

  /**
   * Writes the status only if it changes, so that a regular refresh costs etcd nothing.
   * @param object as it was when the refresh began
   * @returns false if the API server hasn't stored the status
   */
  async #report(
    object: ObjectState,
    readiness: Readiness,
    condition?: 'if-unchanged',
  ): Promise<boolean> {
    const { clock, log, objects, ownNamespace } = this.#tenant.deps;
    const { generation: observedGeneration, refreshAt } = object;
    const before = this.#object.status;
    const [last] = before.conditions ?? [];
    const lastTransitionTime =
      last?.status === readiness.status ? last.lastTransitionTime : formatTime(clock.wallClock());
    const ready = { type: 'Ready', ...readiness, lastTransitionTime, observedGeneration } as const;
    const status: VaultSecretStatus = {
      ...before,
      ...(refreshAt && readiness.status === 'True' && { refreshedAt: refreshAt }),
      observedGeneration,
      conditions: [ready],
      writer: ownNamespace,
    };
    if (isDeepStrictEqual(status, before)) return true;
    const logFailure = (what: string) => (thrown: unknown) => {
      const error = asKubeError(thrown);
      const level = error.kind === 'notFound' || error.kind === 'conflict' ? 'debug' : 'warn';
      log[level]({ object: nameOf(object), error }, `could not write a VaultSecret's ${what}`);
      return 'failed';
    };
    if (await objects.writeStatus(object, status, condition).catch(logFailure('status')))
      return false;
    this.#object = { ...this.#object, status };
    // An object that works at once needs no Event, which would be a third of its writes to etcd.
    if (last ? last.message !== ready.message : ready.status !== 'True')
      await objects.writeEvent(object, ready).catch(logFailure('Event'));
    return true;
  }
}

function nameOf({ namespace, name }: ObjectState): string {
  return `${namespace}/${name}`;
}
