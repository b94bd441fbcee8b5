import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { FairQueue, type Ticket } from '../../../../src/shared/base/fair-queue.ts';

function queueOf(...places: readonly string[]): FairQueue {
  const queue = new FairQueue();
  for (const place of places) queue.add(ticket(place));
  return queue;
}

/** `namespace/role/uid` */
function ticket(place: string): Ticket {
  const [namespace = '', role = '', uid = ''] = place.split('/');
  return { namespace, role, uid };
}

function drain(queue: FairQueue): string[] {
  const mayServe = () => true;
  const taken: string[] = [];
  for (let next = queue.take(mayServe); next !== undefined; next = queue.take(mayServe)) {
    taken.push(`${next.namespace}/${next.role}/${next.uid}`);
  }
  return taken;
}

test('S17 namespaces take turns, however many pods each has', () => {
  const queue = queueOf('a/web/1', 'a/web/2', 'a/web/3', 'b/web/1', 'c/web/1');
  assert.deepEqual(drain(queue), ['a/web/1', 'b/web/1', 'c/web/1', 'a/web/2', 'a/web/3']);
});

test('S17 within a namespace its roles take turns, and within a role the pods by arrival', () => {
  const queue = queueOf('a/web/1', 'a/web/2', 'a/db/1', 'a/db/2');
  assert.deepEqual(drain(queue), ['a/web/1', 'a/db/1', 'a/web/2', 'a/db/2']);
});

test('S17 a namespace that cannot be served now is skipped and keeps its place', () => {
  const queue = queueOf('a/web/1', 'b/web/1', 'b/web/2');
  assert.equal(queue.take((namespace) => namespace !== 'a')?.namespace, 'b');
  assert.deepEqual(drain(queue), ['a/web/1', 'b/web/2']);
});

test('S14 a parked role keeps its pods, and continues when it is unparked', () => {
  const queue = queueOf('a/gone/1', 'a/web/1', 'b/gone/1');
  queue.park('gone');
  queue.add(ticket('a/gone/2'));
  assert.deepEqual(drain(queue), ['a/web/1']);
  assert.ok(queue.has('gone'));
  queue.unpark('gone');
  assert.deepEqual(drain(queue), ['a/gone/1', 'b/gone/1', 'a/gone/2']);
  assert.ok(!queue.has('gone'));
});

test('S12 a pod is in the queue only once, however often it is added', () => {
  assert.deepEqual(drain(queueOf('a/web/1', 'a/web/1')), ['a/web/1']);
});

/** The rule in its simplest form: a list of pods, and a list of namespaces with the roles that have a turn. */
class NaiveQueue {
  waiting: Ticket[] = [];
  #turns: { readonly namespace: string; roles: string[] }[] = [];
  readonly #parked = new Set<string>();

  add(pod: Ticket): void {
    if (!this.waiting.some((other) => isDeepStrictEqual(pod, other))) this.waiting.push(pod);
    this.#giveTurn(pod);
  }

  remove(pod: Ticket): void {
    this.waiting = this.waiting.filter((other) => !isDeepStrictEqual(pod, other));
    this.#dropEmptyTurns();
  }

  take(mayServe: (namespace: string) => boolean): Ticket | undefined {
    const turn = this.#turns.find(({ namespace }) => mayServe(namespace));
    if (turn === undefined) return undefined;
    const [role = '', ...others] = turn.roles;
    const pod = this.#next(turn.namespace, role) ?? assert.fail();
    turn.roles = [...others, role];
    this.#turns = [...this.#turns.filter((other) => other !== turn), turn];
    this.remove(pod);
    return pod;
  }

  park(role: string): void {
    this.#parked.add(role);
    this.#dropEmptyTurns();
  }

  unpark(role: string): void {
    this.#parked.delete(role);
    for (const pod of this.waitingFor(role)) this.#giveTurn(pod);
  }

  waitingFor(role: string): Ticket[] {
    return this.waiting.filter((pod) => pod.role === role);
  }

  drain(role: string): Ticket[] {
    const pods = this.waitingFor(role);
    for (const pod of pods) this.remove(pod);
    return pods;
  }

  #next(namespace: string, role: string): Ticket | undefined {
    if (this.#parked.has(role)) return undefined;
    return this.waitingFor(role).find((pod) => pod.namespace === namespace);
  }

  #giveTurn({ namespace, role }: Ticket): void {
    if (this.#parked.has(role)) return;
    const turn = this.#turns.find((one) => one.namespace === namespace);
    if (turn === undefined) this.#turns.push({ namespace, roles: [role] });
    else if (!turn.roles.includes(role)) turn.roles.push(role);
  }

  #dropEmptyTurns(): void {
    for (const turn of this.#turns) {
      turn.roles = turn.roles.filter((role) => this.#next(turn.namespace, role));
    }
    this.#turns = this.#turns.filter(({ roles }) => roles.length > 0);
  }
}

type Move = (queue: FairQueue | NaiveQueue, pod: Ticket) => unknown;

const MOVES: readonly [weight: number, Move][] = [
  [12, (queue, pod) => queue.add(pod)],
  [3, (queue, pod) => queue.remove(pod)],
  [2, (queue) => queue.take(() => true)],
  [7, (queue, pod) => queue.take((namespace) => namespace !== pod.namespace)],
  [2, (queue, { role }) => queue.park(role)],
  [2, (queue, { role }) => queue.unpark(role)],
  [2, (queue, { role }) => new Set(queue.drain(role))],
];

test('S17 the queue behaves like a simple list of lists', async () => {
  const anyMove = fc.constantFrom(
    ...MOVES.flatMap(([weight, move]) => Array<Move>(weight).fill(move)),
  );
  const anyPod = fc.stringMatching(/^[abc]\/[rst]\/[1-4]$/).map(ticket);
  await fc.assert(
    fc.property(fc.array(fc.tuple(anyMove, anyPod), { maxLength: 60 }), (moves) => {
      const [queue, naive] = [new FairQueue(), new NaiveQueue()];
      for (const [move, pod] of moves) assert.deepEqual(move(queue, pod), move(naive, pod));
      for (const role of 'rst') {
        assert.deepEqual(new Set(queue.waitingFor(role)), new Set(naive.waitingFor(role)));
        assert.equal(queue.has(role), naive.waitingFor(role).length > 0);
      }
    }),
    { numRuns: 500 },
  );
});
