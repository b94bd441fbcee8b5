import type { Clock } from '../../base/clock.ts';
import { type Driver, drive } from '../../base/driver.ts';
import type { Random } from '../../base/random.ts';
import { isKubeError, type KubeError } from '../api/kube-error.ts';
import type { PodEvent } from '../pod-events.ts';
import type { PodFacts } from '../pod-facts.ts';
import type {
  ListQuery,
  PodPage,
  ReflectorAction,
  ReflectorInput,
  ReflectorReport,
  ReflectorSettings,
  WatchEvent,
  WatchQuery,
} from './messages.ts';
import { createReflector } from './reflector.ts';

/** Both methods throw KubeErrors, or the signal's reason. */
export interface PodsApi {
  /** @param onPods takes the pods as they arrive, and the page then has none */
  list(
    query: ListQuery,
    signal: AbortSignal,
    onPods?: (facts: readonly PodFacts[]) => void,
  ): Promise<PodPage>;
  /** @param onAccepted called when the server has accepted the watch */
  watch(
    query: WatchQuery,
    signal: AbortSignal,
    onAccepted: () => void,
  ): AsyncIterable<readonly WatchEvent[]>;
}

interface ReflectorParts {
  readonly api: PodsApi;
  readonly settings: ReflectorSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly sink: (event: PodEvent) => void;
  readonly report: (report: ReflectorReport) => void;
}

interface RunningReflector {
  /** Aborts all requests. Nothing is reported after it. */
  stop(): void;
}

/** Lists and watches pods until it is stopped, and retries after every error. */
export function startReflector(parts: ReflectorParts): RunningReflector {
  const { clock, random } = parts;
  const core = createReflector(parts.settings);
  const perform = (action: ReflectorAction) => performAction(runner, action);
  const driver: Driver<ReflectorInput> = drive({ core, clock, random, perform });
  const runner: Runner = { parts, requests: new Map(), feed: driver.feed };
  driver.feed({ kind: 'wake' });
  return {
    stop() {
      driver.stop();
      for (const request of runner.requests.values()) request.abort();
    },
  };
}

interface Runner {
  readonly parts: ReflectorParts;
  /** The requests in flight. */
  readonly requests: Map<number, AbortController>;
  readonly feed: (input: ReflectorInput) => void;
}

function performAction(runner: Runner, action: ReflectorAction): void {
  switch (action.kind) {
    case 'emit':
      return runner.parts.sink(action.event);
    case 'report':
      return runner.parts.report(action.report);
    case 'abort':
      return runner.requests.get(action.request)?.abort();
    case 'list':
      return void list(runner, action.request, action.query);
    case 'watch':
      return void watch(runner, action.request, action.query);
  }
}

/**
 * Pods are reported while their page arrives, so that a page never has to fit into memory. Before there is a watch,
 * they wait for the end of the page: if it failed, no event would say which of them have gone since.
 */
function list(runner: Runner, request: number, query: ListQuery): Promise<void> {
  const isWatched = query.exactVersion !== undefined || query.continueToken !== undefined;
  const onPods = (facts: readonly PodFacts[]) => runner.feed({ kind: 'listed', request, facts });
  const work = async (signal: AbortSignal) => {
    const page = await runner.parts.api.list(query, signal, isWatched ? onPods : undefined);
    runner.feed({ kind: 'page', request, page });
  };
  return carryOut(runner, request, work, (error) => ({ kind: 'list-failed', request, error }));
}

function watch(runner: Runner, request: number, query: WatchQuery): Promise<void> {
  const work = async (signal: AbortSignal) => {
    const onAccepted = () => runner.feed({ kind: 'watch-accepted', request });
    for await (const events of runner.parts.api.watch(query, signal, onAccepted)) {
      runner.feed({ kind: 'events', request, events });
    }
    runner.feed({ kind: 'watch-ended', request, error: undefined });
  };
  return carryOut(runner, request, work, (error) => ({ kind: 'watch-ended', request, error }));
}

/** Turns an error of the request into an input, unless the request was aborted. */
async function carryOut(
  runner: Runner,
  request: number,
  work: (signal: AbortSignal) => Promise<void>,
  failed: (error: KubeError) => ReflectorInput,
): Promise<void> {
  const controller = new AbortController();
  runner.requests.set(request, controller);
  try {
    await work(controller.signal);
  } catch (error) {
    if (controller.signal.aborted) return;
    if (!isKubeError(error)) throw error;
    runner.feed(failed(error));
  } finally {
    runner.requests.delete(request);
  }
}
