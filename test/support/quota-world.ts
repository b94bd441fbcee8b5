import type { CheckKind } from '../../src/controller/quota/quota.ts';
import { Throttle } from '../../src/controller/quota/throttle.ts';
import { Schedule } from '../../src/controller/workloads/observe/schedule.ts';
import { every, pause } from '../../src/shared/base/clock.ts';
import type { VaultClient, VaultRequest } from '../../src/shared/vault/client/vault-client.ts';
import { checkAnswer } from '../../src/shared/vault/client/vault-error.ts';
import { aPod, manyPods, type PodBuilder } from './delivery/pods.ts';
import { type Call, Rig, replied } from './delivery/rig.ts';
import { grants } from './leader.ts';
import { seededRandom } from './seeded-random.ts';
import { recordedLog } from './telemetry/recorded-log.ts';

interface QuotaSettings {
  readonly rate: number;
  readonly prefix?: string;
  readonly intervalMs?: number;
  readonly blockMs?: number;
  /** How much of its first window has passed when the test begins. */
  readonly phaseMs?: number;
}

/** Counts as Vault does: in fixed windows, with a block that refused requests don't prolong. */
export class ModelQuota {
  readonly settings: QuotaSettings;
  blocks = 0;
  #window = -1;
  #used = 0;
  #blockedUntil = 0;

  constructor(settings: QuotaSettings) {
    this.settings = settings;
  }

  admits(now: number): boolean {
    const { rate, intervalMs = 1_000, blockMs = 0, phaseMs = 0 } = this.settings;
    if (now < this.#blockedUntil) return false;
    const window = Math.floor((now + phaseMs) / intervalMs);
    this.#used = window === this.#window ? this.#used + 1 : 1;
    this.#window = window;
    if (this.#used <= rate) return true;
    this.#blockedUntil = now + blockMs;
    this.blocks += 1;
    return false;
  }
}

/** The real deliveries and the real throttle on virtual time, before a Vault that has only quotas. */
export class QuotaWorld {
  /** The first one that matches a path applies. */
  quotas: readonly ModelQuota[];
  refusalErrors = ['rate limit quota exceeded'];
  readonly #random = seededRandom(1);
  readonly rig: Rig = new Rig({
    random: this.#random,
    onCall: { mint: (call) => void this.#mint(call), push: (call) => void this.#push(call) },
  });
  readonly log = recordedLog();
  readonly throttle = new Throttle({ clock: this.rig.clock, logger: this.log.logger });
  readonly #vault: VaultClient = { send: (request) => this.#answer(request), close() {} };
  readonly #client = this.throttle.paced(this.#vault);
  readonly #requests: { path: string; at: number; isAdmitted: boolean }[] = [];
  /** By IP address. */
  readonly #waiting = new Map<string | undefined, PodBuilder>();

  constructor(...quotas: readonly ModelQuota[]) {
    this.quotas = quotas;
  }

  /** Starts the pods at once, 20 in a namespace, and returns the seconds until all are served, or else 300. */
  async deliver(count: number): Promise<number> {
    const { rig } = this;
    if (rig.term.isOver) await rig.leads();
    const start = rig.now;
    const pods = manyPods(count, (index) => {
      const team = `team-${Math.floor(index / 20)}`;
      return aPod().named(`web-${start}-${index}`).inNamespace(team).asking(team);
    });
    for (const pod of pods) this.#waiting.set(pod.facts().ips[0], pod);
    await rig.watchSays(...pods.map((pod) => ({ kind: 'pod', facts: pod.facts() }) as const));
    while (this.#waiting.size > 0 && rig.now < start + 300_000) await rig.advance(100);
    return (rig.now - start) / 1_000;
  }

  /** Offers these checks in one burst each second, those that have waited longest first. */
  keepChecking(paths: readonly string[], kind: CheckKind = 'secrets'): void {
    const queue = new Set(paths);
    every(this.rig.clock, 1_000, () => {
      for (const path of [...queue].filter((one) => this.throttle.takePermit(kind, one))) {
        queue.delete(path);
        queue.add(path);
        void this.send(path);
      }
    });
  }

  /** Checks each path once a minute by the leader's real schedule, and repeats a refused check as the poller does. */
  keepPolling(count: number): void {
    const { clock } = this.rig;
    const schedule = new Schedule({
      clock,
      random: this.#random,
      settings: grants(),
      mayCheck: (path) => this.throttle.takePermit('secrets', path),
    });
    for (let team = 0; team < count; team += 1)
      schedule.setPaths(`team-${team}`, [`secret/metadata/apps/team-${team}/db`]);
    every(clock, 1_000, () => {
      for (const [check] of schedule.batch()) {
        void this.send(check.path).then((error) => {
          if (error) check.dueAt = clock.now() + 5_000;
          else check.checkedAt = clock.now();
        });
      }
    });
  }

  /** Another client at the leader's address sends this many requests a second, for some seconds of each minute. */
  addOtherClient(perSecond: number, seconds: number): void {
    const { clock } = this.rig;
    const burst = async () => {
      for (let step = 0; step < 20 * seconds; step += 1) {
        for (let sent = 0; sent < perSecond / 20; sent += 1) this.quotas[0]?.admits(clock.now());
        await pause(clock, 50);
      }
    };
    every(clock, 60_000, () => void burst());
  }

  /** Resolves with the error, if there is one. */
  send(path: string, more: Partial<VaultRequest> = {}): Promise<Error | undefined> {
    return this.#client.send({ name: path, method: 'GET', path, ...more }).then(
      () => undefined,
      (error: Error) => error,
    );
  }

  /** How many requests below the prefix Vault has admitted or refused per second, in the last `seconds`. */
  rateOf(outcome: 'admitted' | 'refused', prefix: string, seconds: number): number {
    const since = this.rig.now - seconds * 1_000;
    const recent = this.#requests.filter(({ path, at }) => at > since && path.startsWith(prefix));
    return (
      recent.filter(({ isAdmitted }) => isAdmitted === (outcome === 'admitted')).length / seconds
    );
  }

  async #answer({ name, path }: VaultRequest): Promise<string> {
    const { clock } = this.rig;
    await pause(clock, 1 + 4 * this.#random());
    const quota = this.quotas.find(({ settings }) => path.startsWith(settings.prefix ?? ''));
    const isAdmitted = quota?.admits(clock.now()) ?? true;
    this.#requests.push({ path, at: clock.now(), isAdmitted });
    await pause(clock, isAdmitted ? 30 : 2);
    if (isAdmitted) return '{}';
    const body = JSON.stringify({ errors: this.refusalErrors });
    return checkAnswer(
      name,
      { origin: 'https://vault', status: 429, location: undefined, body },
      [],
      '',
    );
  }

  async #mint(call: Call<'mint'>): Promise<void> {
    const error = await this.send(`auth/pods/role/${call.role.name}/secret-id`);
    call.end(error ?? this.rig.tokenFor(call));
  }

  async #push(call: Call<'push'>): Promise<void> {
    call.connect();
    call.end(replied('exchanged'));
    await pause(this.rig.clock, 1);
    const pod = this.#waiting.get(call.ip);
    if (pod) this.rig.controller.take({ kind: 'pod', facts: pod.ended().facts() });
    this.#waiting.delete(call.ip);
  }
}
