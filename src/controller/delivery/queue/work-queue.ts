import { FairQueue } from '../../../shared/base/fair-queue.ts';
import { qualifiedName } from '../../../shared/wire/role.ts';
import type { Delivery, LeadershipGuard } from '../delivery.ts';
import { FairSemaphore } from './limits.ts';
import { MintQueue, type MintTicket, type QueueDeps } from './mint-queue.ts';

/**
 * The stages of a delivery whose concurrency is limited: asking Vault for a secret_id (minting), connecting to the pod,
 * and waiting for its answer.
 */
type Slot = 'minting' | 'connecting' | 'answering';
/**
 * `mint` gets a wrapping token from Vault and pushes (sends) it to the pod. `push` sends a token that was minted
 * earlier. `probe` only checks the state of the init container, and sends no token.
 */
type Task = Delivery['next']['kind'];

/** A mint also reserves the slots for the push that follows it, so that no token uses up its TTL in a queue. */
const SLOTS_FOR_TASK: Readonly<Record<Task, readonly Slot[]>> = {
  mint: ['minting', 'connecting', 'answering'],
  push: ['connecting', 'answering'],
  probe: ['connecting'],
};
/** Only a few secret_ids are destroyed at once, so that these requests do not delay mints in Vault. */
const MAX_CONCURRENT_CLEANUPS = 8;

/** One pod's permission to run its task. Disposing of it releases all the slots that it still holds. */
export interface Turn extends Disposable {
  readonly ticket: MintTicket;
  release(...slots: readonly Slot[]): void;
}

/**
 * Why a pod got no turn. `address-shared` means that another pod with hostNetwork is being served at the same address.
 */
type NoTurn = 'interrupted' | 'address-shared';

interface QueuedTask extends MintTicket {
  readonly delivery: Delivery;
  readonly task: Task;
  readonly resolve: (turn: Turn | NoTurn) => void;
}

/**
 * Decides which pod is served next. It keeps one namespace from delaying the others, and limits the load on Vault and
 * on the controller's CPU.
 */
export class WorkQueue {
  readonly mints: MintQueue<QueuedTask>;
  readonly #pushesAndProbes = new FairQueue<QueuedTask>();
  readonly #queuedCleanups: (() => void)[] = [];
  /**
   * More concurrent mints would only queue up in Vault, and more TLS handshakes would only compete for the CPU. Waiting
   * for answers is cheap.
   */
  readonly #slots: Readonly<Record<Slot, FairSemaphore>> = {
    minting: new FairSemaphore(32),
    connecting: new FairSemaphore(64),
    answering: new FairSemaphore(1_024),
  };
  /**
   * The pod that is being served at each address. Only pods with hostNetwork are listed, because only they can share an
   * address.
   */
  readonly #addresses = new Map<string, QueuedTask>();
  readonly #confirmLead: () => boolean;
  #runningCleanups = 0;
  #isDispatchScheduled = false;
  #onIdle: (() => void) | undefined;

  constructor(deps: QueueDeps & LeadershipGuard) {
    this.#confirmLead = deps.confirmLead;
    this.mints = new MintQueue(deps, () => this.scheduleDispatch());
  }

  /**
   * Resolves when the pod may begin its next task. Turns are given only while this controller is the leader.
   * @param onMintProblem called whenever a problem with Vault or with the pod's role keeps a mint waiting in the queue
   */
  waitForTurn(
    delivery: Delivery,
    onMintProblem: QueuedTask['onMintProblem'],
  ): Promise<Turn | NoTurn> {
    const { pod, target } = delivery;
    const { namespace, uid } = pod.facts;
    const task = delivery.next.kind;
    const queue = task === 'mint' ? this.mints : this.#pushesAndProbes;
    return new Promise((resolve) => {
      const queued = {
        namespace,
        // The queues group tasks by the string `role`. `appRole` is the same role as an object, for the reports.
        role: qualifiedName(target.role),
        appRole: target.role,
        uid,
        delivery,
        task,
        onMintProblem,
        resolve,
      };
      delivery.onInterrupt(() => {
        queue.remove(queued);
        resolve('interrupted');
      });
      queue.add(queued);
      this.scheduleDispatch();
    });
  }

  /** Runs `work` when a cleanup slot is free and requests to Vault are not paused. A standby may call this too. */
  async cleanUp(work: () => Promise<void>): Promise<void> {
    this.scheduleDispatch();
    await new Promise<void>((resolve) => this.#queuedCleanups.push(resolve));
    try {
      await work();
    } finally {
      this.#runningCleanups -= 1;
      this.scheduleDispatch();
    }
  }

  /** Resolves when no work is in flight and no cleanup is waiting. Only one caller can wait at a time. */
  waitUntilIdle(): Promise<void> {
    this.scheduleDispatch();
    return new Promise((resolve) => {
      this.#onIdle = resolve;
    });
  }

  counts(): Record<'inFlight' | 'addresses' | 'pausedRoles', number> {
    const held = Object.values(this.#slots).reduce((sum, slots) => sum + slots.held, 0);
    const inFlight = held + this.#runningCleanups + this.#queuedCleanups.length;
    return { inFlight, addresses: this.#addresses.size, pausedRoles: this.mints.pausedRoles };
  }

  /** Gives out turns in a microtask, so that several changes in a row cause only one dispatch. */
  scheduleDispatch(): void {
    if (this.#isDispatchScheduled) return;
    this.#isDispatchScheduled = true;
    queueMicrotask(() => {
      this.#isDispatchScheduled = false;
      this.#dispatch();
    });
  }

  #dispatch(): void {
    while (this.#confirmLead()) {
      // Pushes go first, because their tokens are already using up their TTL.
      const next = this.#take(this.#pushesAndProbes, 'push') ?? this.#take(this.mints, 'mint');
      if (next === undefined) break;
      next.delivery.onInterrupt(undefined);
      next.resolve(this.#grantTurn(next));
    }
    const free = this.mints.isPaused() ? 0 : MAX_CONCURRENT_CLEANUPS - this.#runningCleanups;
    for (const begin of this.#queuedCleanups.splice(0, free)) {
      this.#runningCleanups += 1;
      begin();
    }
    if (this.#onIdle !== undefined && this.counts().inFlight === 0) this.#onIdle();
  }

  #take(queue: Pick<FairQueue<QueuedTask>, 'take'>, task: Task): QueuedTask | undefined {
    const slots = SLOTS_FOR_TASK[task].map((slot) => this.#slots[slot]);
    // The queue would try each of its namespaces, and none could start.
    if (slots.some(({ isFull }) => isFull)) return undefined;
    return queue.take((namespace) => slots.every((one) => one.canAcquire(namespace)));
  }

  #grantTurn(ticket: QueuedTask): Turn | NoTurn {
    const { namespace, uid, task, delivery } = ticket;
    const { address } = delivery;
    const owner = this.#addresses.get(address);
    if (owner !== undefined && owner.uid !== uid) {
      this.mints.remove(ticket);
      return 'address-shared';
    }
    if (delivery.pod.facts.hostNetwork) this.#addresses.set(address, ticket);
    if (task === 'mint') this.mints.started(ticket);
    const held = new Set(SLOTS_FOR_TASK[task]);
    for (const slot of held) this.#slots[slot].acquire(namespace);
    const release = (...slots: readonly Slot[]) => {
      for (const slot of slots) if (held.delete(slot)) this.#slots[slot].release(namespace);
      this.scheduleDispatch();
    };
    const dispose = () => {
      if (held.size > 0) release(...held);
      if (this.#addresses.get(address) === ticket) this.#addresses.delete(address);
    };
    return { ticket, release, [Symbol.dispose]: dispose };
  }
}
