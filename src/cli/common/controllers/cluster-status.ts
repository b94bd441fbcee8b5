import type { ReadStatus } from '../../../controller/status/server.ts';
import {
  type DeliveredPod,
  deliveryKey,
  isOfLeader,
  MAX_DELIVERIES,
  parseFilter,
  type Status,
  unreachable,
} from '../../../controller/status/status.ts';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { getText } from '../../../shared/base/get-text.ts';
import { fieldsIn } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';

/** One controller. */
export interface StatusSource {
  /** Its pod, or its URL until it has answered. */
  name: string;
  readonly read: ReadStatus;
}

export class NoResponseError extends Error {}

/** How long the others may take once the leader has answered, or every controller that answered the last time. */
const STRAGGLER_MS = 1_000;

/** Asks all controllers, so that the status follows the leader and keeps the deliveries of one that has died. */
export function clusterStatus(
  find: () => Promise<readonly StatusSource[]>,
  clock: Clock,
): ReadStatus {
  let deliveries: DeliveredPod[] = [];
  const failing = new Set<string>();
  return async (filter) => {
    const { answers, silent } = await askAll(await find(), filter, failing, clock);
    // A leader that was paused may not know yet that it has been replaced.
    const leaders = answers.filter(isOfLeader).sort(latestFirst((one) => one.leader?.since ?? ''));
    const main = leaders[0] ?? answers[0];
    if (main === undefined) {
      const lines = silent.map(({ pod, unreachable }) => `${pod}: ${unreachable}`);
      throw new NoResponseError(['no controller responded', ...lines].join('\n  '));
    }
    const own = answers.flatMap((one) => one.controllers.filter(({ pod }) => pod === one.source));
    // A controller's status port may be taken or blocked, while the leader can still read its health checks.
    const checked = main.controllers.filter(({ unreachable }) => unreachable === null);
    const all = [...deliveries, ...answers.flatMap((one) => one.deliveries)];
    deliveries = distinct(all, deliveryKey)
      .sort(latestFirst(({ seen, exchangedMs }) => Date.parse(seen) + exchangedMs))
      .slice(0, MAX_DELIVERIES);
    const controllers = [...main.controllers, ...silent, ...checked, ...own];
    return {
      ...main,
      controllers: distinct(controllers, ({ pod }) => pod).sort((a, b) => (a.pod < b.pod ? -1 : 1)),
      deliveries: deliveries.filter(parseFilter(filter)),
    };
  };
}

/**
 * Any controller may be the leader, so a slow one is waited for. But if each request waited for one that hangs, the
 * answers of the others would always be old on arrival.
 * @param failing the names of those whose last request has failed. It is updated here, also by a late answer.
 */
async function askAll(
  sources: readonly StatusSource[],
  filter: string,
  failing: Set<string>,
  clock: Clock,
) {
  const answers: Status[] = [];
  const reasons = new Map(sources.map((source) => [source, 'it is slow to answer']));
  const expected = new Set(sources.filter(({ name }) => !failing.has(name)));
  const enough = Promise.withResolvers<void>();
  const asked = sources.map(async (source) => {
    try {
      const status = await source.read(filter);
      failing.delete(source.name);
      source.name = status.source;
      answers.push(status);
      reasons.delete(source);
    } catch (error) {
      failing.add(source.name);
      reasons.set(source, messageOf(error));
    }
    expected.delete(source);
    if (answers.some(isOfLeader) || (answers.length > 0 && expected.size === 0)) enough.resolve();
  });
  await Promise.race([Promise.all(asked), enough.promise.then(() => pause(clock, STRAGGLER_MS))]);
  const silent = [...reasons].map(([{ name }, why]) => unreachable(name, why));
  return { answers, silent };
}

/** @throws Error that says why there is no status at this address */
export async function statusAt(url: string, filter: string, clock: Clock): Promise<Status> {
  const { href } = new URL(`/status.json?filter=${encodeURIComponent(filter)}`, url);
  const { status, text } = await getText(href, { clock, mostBytes: 8_000_000 }).catch(
    (cause: unknown) => {
      throw new Error(`cannot reach its status port (${messageOf(cause)})`, { cause });
    },
  );
  if (status === 200 && Array.isArray(fieldsIn(text)['controllers'])) return JSON.parse(text);
  throw new Error(`the answer is not a status (HTTP ${status}: ${sanitize(text.trim())})`);
}

/** Keeps the last one for each key. */
function distinct<T>(all: readonly T[], keyOf: (one: T) => string): T[] {
  return [...new Map(all.map((one) => [keyOf(one), one])).values()];
}

function latestFirst<T>(timeOf: (one: T) => string | number): (a: T, b: T) => number {
  return (a, b) => Number(timeOf(a) < timeOf(b)) - Number(timeOf(a) > timeOf(b));
}
