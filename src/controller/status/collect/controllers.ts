import { pause } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { type GetTextOptions, getText } from '../../../shared/base/get-text.ts';
import { hostPort } from '../../../shared/base/ip.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Peer } from '../../../shared/kube/peers.ts';
import { type ControllerStatus, unreachable } from '../status.ts';

const FRESH_MS = 2_000;
/** A controller whose machine has vanished must not hold up the page. */
const WAIT_MS = 250;
/** While a newer answer is pending, the last one is shown up to this age. */
const STALE_MS = 5_000;

interface Asked {
  readonly pod: string;
  last?: { readonly status: ControllerStatus; readonly at: number };
  isPending?: boolean;
}

/** Returns the health checks of other controllers, which have the same health port as this one. */
export function peerHealth(
  port: number,
  asking: GetTextOptions,
): (peers: readonly Peer[]) => Promise<ControllerStatus[]> {
  const { clock } = asking;
  let known = new Map<string, Asked>();
  const answerWithin = (ms: number, { last }: Asked) =>
    last && clock.now() - last.at < ms ? last.status : undefined;
  const refresh = async ([ip, asked]: [string, Asked]) => {
    if (asked.isPending || answerWithin(FRESH_MS, asked)) return;
    asked.isPending = true;
    const status = await readChecks(asked.pod, hostPort(ip, port), asking);
    asked.last = { status, at: clock.now() };
    asked.isPending = false;
  };
  const entryOf = ({ ip, podName: pod = ip }: Peer): [string, Asked] => {
    const before = known.get(ip);
    return [ip, before?.pod === pod ? before : { pod }];
  };
  return async (peers) => {
    known = new Map(peers.map(entryOf));
    await Promise.race([Promise.all([...known].map(refresh)), pause(clock, WAIT_MS)]);
    return [...known.values()].map(
      (asked) =>
        answerWithin(STALE_MS, asked) ??
        unreachable(asked.pod, 'still waiting for its health checks'),
    );
  };
}

async function readChecks(
  pod: string,
  address: string,
  asking: GetTextOptions,
): Promise<ControllerStatus> {
  try {
    const url = `http://${address}/readyz?verbose`;
    const { status, text } = await getText(url, { ...asking, mostBytes: 8_192 });
    const checks = [...text.matchAll(/^\[[+-]\]([\w-]+) (?:ok|failed: (.*))$/gm)].map(
      ([, name = '', why]) => ({ name, problem: why === undefined ? null : sanitize(why) }),
    );
    if (checks.length === 0) throw new Error(`HTTP ${status} without health checks`);
    return { pod, unreachable: null, checks, credentials: [] };
  } catch (error) {
    return unreachable(pod, `cannot reach its health port, ${address}: ${messageOf(error)}`);
  }
}
