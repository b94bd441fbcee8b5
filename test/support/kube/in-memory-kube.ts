import type { KubeRequest } from '../../../src/shared/kube/api/kube-client.ts';
import { createPodsApi, podScope } from '../../../src/shared/kube/follow-pods.ts';
import { decodePod } from '../../../src/shared/kube/pod-facts.ts';
import { createApiServer } from '../../embedded/api-server/api-server.ts';
import { apiHandler } from '../../embedded/api-server/handler.ts';
import { KINDS } from '../../embedded/api-server/kinds.ts';
import { type Fault, faultPlan, withFaults } from '../../embedded/faults.ts';
import { ask } from '../../embedded/in-memory.ts';
import { seededRandom } from '../seeded-random.ts';
import { virtualClock } from '../virtual-clock.ts';
import type { PodBuilder } from './pods.ts';
import { simKubeClient } from './sim-kube-client.ts';

/** The embedded API server without a network, on virtual time. */
export function inMemoryKube(clock = virtualClock()) {
  const server = createApiServer(clock, seededRandom(1));
  const faults = faultPlan(seededRandom(2));
  const handler = withFaults(apiHandler(server), faults, clock);
  const requests: (KubeRequest & { readonly at: number })[] = [];
  const client = simKubeClient(
    { clock, receive: (run) => run() },
    { ask: (request, receiver) => ask(handler, request, receiver) },
    (request) => requests.push({ ...request, at: clock.now() }),
  );
  return {
    clock,
    /** Each backoff is three quarters of its full time. */
    random: () => 0.5,
    server,
    faults,
    client,
    requests,
    pods: createPodsApi(client, podScope({ kind: 'one', name: 'default' }), undefined, decodePod),
    putPod: (pod: PodBuilder) => server.put(KINDS.pods, { ...pod.build() }),
    advanceMs: (ms: number) => clock.advanceAsync(ms),
    /** The milliseconds between the requests of this name. */
    pauses(name: string): number[] {
      const times = requests.filter((one) => one.name === name).map(({ at }) => at);
      return times.slice(1).map((at, index) => at - (times[index] ?? 0));
    },
  };
}

export const DROP: Fault = { kind: 'drop' };
export const HANG: Fault = { kind: 'hang' };

export function refusal(code: number, status: object = {}): Fault {
  return { kind: 'answer', status: code, body: JSON.stringify({ message: 'no', ...status }) };
}

export const throttled = (retryAfterSeconds: number) =>
  refusal(429, { details: { retryAfterSeconds } });

/** A successful answer: one value, or the events of a watch that then ends. */
export function answer(...values: readonly unknown[]): Fault {
  const body = values.map((value) => `${JSON.stringify(value)}\n`).join('');
  return { kind: 'answer', status: 200, body };
}

export const kinds = (all: readonly { readonly kind: string }[]) => all.map(({ kind }) => kind);
