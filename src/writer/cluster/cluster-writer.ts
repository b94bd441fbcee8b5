/** The one writer of a cluster. It turns the VaultSecrets of all teams, and the access file's `secrets`, into real Secrets. */
import { currentProblems, problemsBySecret } from '../../pod/base/problems.ts';
import { waitAtMost } from '../../shared/base/background.ts';
import { type Access, accessOf } from '../../shared/wire/access.ts';
import type { Expiry } from '../../shared/wire/expiry.ts';
import type { ProblemsBySecret } from '../../shared/wire/failing-secrets.ts';
import { type ClusterSecret, writesTo } from '../../shared/wire/vault-secret.ts';
import type { EntryKeeper, KeeperDeps } from '../entry-keeper.ts';
import type { EntryProblem } from '../entry-problems.ts';
import { Schedule } from '../schedule.ts';
import { KeptClusterSecret } from './cluster-secret.ts';
import type { ClusterDeps, WorkDeps } from './deps.ts';
import type { HeldLogin } from './held-login.ts';
import { KeptObject } from './kept-object.ts';
import { asWriter } from './namespace-login.ts';
import type { WatchedObject } from './objects-api.ts';
import { Team } from './team.ts';
import { Tenant } from './tenant.ts';

export interface ClusterWriterDeps extends ClusterDeps, Pick<KeeperDeps, 'isReplaced'> {
  readonly own: HeldLogin;
  readonly ownRole: string;
  readonly access: Access;
  /** The writer's identity skips the JWT role in which Vault checks this for pods, so no login may come before it. */
  readonly isServed: (namespace: string) => boolean;
  readonly secrets: Readonly<Record<string, ClusterSecret>>;
}

/** Well within the pod's grace period. A token that isn't revoked by then expires within a day. */
const STOP_MS = 5_000;
/** Pods wait for a new object's Secret. A restart has no such objects, and keeps the slower pace of the regular refreshes. */
const URGENT_PER_SECOND = 200;

interface Namespace {
  readonly tenant: Tenant;
  /** By UID. */
  readonly objects: Map<string, KeptObject>;
}

export class ClusterWriter implements AsyncDisposable {
  readonly #deps: ClusterWriterDeps & WorkDeps;
  readonly #stop = new AbortController();
  readonly #namespaces = new Map<string, Namespace>();
  /** By the name of a group. */
  readonly #groups = new Map<string, Team>();
  readonly #clusterSecrets: readonly KeptClusterSecret[];
  #objectCount = 0;

  constructor(deps: ClusterWriterDeps) {
    const { signal } = this.#stop;
    const schedules = {
      routine: new Schedule(deps, () => this.#objectCount, signal),
      urgent: new Schedule(deps, () => 0, signal, URGENT_PER_SECOND),
    };
    this.#deps = { ...deps, schedules, signal, writer: asWriter(deps.vault, deps.own) };
    this.#clusterSecrets = Object.entries(deps.secrets).map(
      ([key, spec]) => new KeptClusterSecret(this.#deps, key, spec),
    );
  }

  setObject(watched: WatchedObject): void {
    const { uid, namespace, isDeleted } = watched;
    if (isDeleted) return this.deleteObject(watched);
    const { tenant, objects } = this.#namespaces.getOrInsertComputed(namespace, () => ({
      tenant: this.#newTenant(namespace),
      objects: new Map(),
    }));
    const kept = objects.get(uid);
    if (kept) return kept.update(watched);
    objects.set(uid, new KeptObject(tenant, watched));
    if (tenant.isServed) this.#objectCount += 1;
  }

  deleteObject({ uid, namespace }: Pick<WatchedObject, 'uid' | 'namespace'>): void {
    const found = this.#namespaces.get(namespace);
    const kept = found?.objects.get(uid);
    if (found === undefined || kept === undefined) return;
    const { tenant, objects } = found;
    objects.delete(uid);
    if (tenant.isServed) this.#objectCount -= 1;
    const stopped = kept.stop();
    if (objects.size > 0) return;
    this.#namespaces.delete(namespace);
    // A preview must leave no token behind.
    void stopped.then(() => tenant.logOut());
  }

  addNamespace(namespace: string): void {
    const isServed = this.#deps.isServed(namespace);
    for (const kept of this.#clusterSecrets)
      if (writesTo(kept.spec, namespace, isServed)) kept.add(namespace);
  }

  deleteNamespace(namespace: string): void {
    for (const kept of this.#clusterSecrets) kept.remove(namespace);
  }

  /** What the leader is told, in the same form as by a namespace's own writer. */
  report(): { readonly expiry: Expiry; readonly failing: () => ProblemsBySecret } {
    const { clock } = this.#deps;
    const objects = this.#objects();
    const ofAccessFile = this.#clusterSecrets.flatMap(({ keepers }) => [...keepers.values()]);
    const keepers = [...ofAccessFile, ...objects.flatMap(({ keeper }) => keeper ?? [])];
    const all = [
      ...ofAccessFile.flatMap(problemsOfAccessFile),
      ...objects.flatMap(problemsOfObject),
    ];
    const problems = currentProblems(all, clock);
    const secrets = new Map(keepers.flatMap(({ changes }) => [...changes]));
    return {
      expiry: { ...(problems.length > 0 && { problems }), secrets },
      failing: () => problemsBySecret(all, clock),
    };
  }

  /** A token that a Secret holds stays valid, because the next writer needs time to replace it. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    const logOut = async ({ tenant, objects }: Namespace) => {
      await Promise.all(objects.values().map((kept) => kept.stop()));
      if (!tenant.hasSharedToken) await tenant.logOut();
    };
    const all = Promise.all(this.#namespaces.values().map(logOut));
    await waitAtMost(this.#deps.clock, STOP_MS, all, new AbortController().signal);
  }

  #objects(): KeptObject[] {
    return [...this.#namespaces.values()].flatMap(({ objects }) => [...objects.values()]);
  }

  #newTenant(namespace: string): Tenant {
    const { access, isServed } = this.#deps;
    const own = isServed(namespace) ? accessOf(access, { namespace }) : undefined;
    const newTeam = () => new Team(this.#deps);
    const team = own?.group ? this.#groups.getOrInsertComputed(own.group.name, newTeam) : newTeam();
    return new Tenant(this.#deps, team, namespace, own);
  }
}

function problemsOfObject({ keeper, name }: KeptObject): EntryProblem[] {
  return (keeper?.problems.all() ?? []).map((problem) => ({
    ...problem,
    entry: { ...problem.entry, key: name, isObject: true },
  }));
}

/** No team's grant can help if Vault denies the writer's own token. */
function problemsOfAccessFile({ problems }: EntryKeeper): EntryProblem[] {
  return problems.all().map((problem) => {
    if (problem.reason !== 'denied') return problem;
    return { ...problem, entry: { ...problem.entry, cause: 'denied-to-writer' } };
  });
}
