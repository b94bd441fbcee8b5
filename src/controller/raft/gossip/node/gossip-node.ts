import { drive } from '../../../../shared/base/driver.ts';
import type { Endpoint } from '../messages.ts';
import type { Serf } from '../serf/serf.ts';
import type { SerfAction, SerfInput, SerfMember } from '../serf/serf-io.ts';
import { type GossipSockets, openSockets } from './listening.ts';
import { createLocalMember, requireShort, sealing } from './local-member.ts';
import type { GossipNodeDeps, NodeReport } from './node-deps.ts';
import { type GossipWire, gossipWire } from './wire.ts';

/** A running gossip member, over UDP and TCP. */
export interface GossipNode extends Disposable {
  /** All known members, this one first. */
  members(): SerfMember[];
  /** Joins the member at `to`, with one attempt. `member` or `report` tells the result. */
  join(to: Endpoint): void;
  /** @throws RangeError for more than 512 bytes */
  describe(meta: Uint8Array): void;
  /**
   * Leaves in order. Resolves when the others know, or after a timeout (2.5 s by NODE_RULES). Never rejects.
   */
  leave(): Promise<void>;
  /** Stops at once. Unless it has left before, the others see it as failed. */
  [Symbol.dispose](): void;
}

/** @throws GossipListenError; RangeError for a meta of more than 512 bytes */
export async function startGossipNode(deps: GossipNodeDeps): Promise<GossipNode> {
  requireShort(deps.meta);
  return run(deps, await openSockets(deps.bind, deps.endpoint.host));
}

function run(given: GossipNodeDeps, sockets: GossipSockets): GossipNode {
  const stack = new DisposableStack();
  const report = (what: NodeReport) => {
    if (!stack.disposed) given.report(what);
  };
  const deps = { ...given, report };
  const { clock } = deps;
  const seals = sealing(deps);
  const { serf, rules, packetBytes } = createLocalMember(deps, seals);
  const left = Promise.withResolvers<void>();
  stack.defer(left.resolve);
  const feed = (input: SerfInput) => feeder.feed(input);
  const pingMs = rules.probeEveryMs;
  const wireParts = { sealing: seals, clock, report, feed, packetBytes, pingMs };
  const wire = stack.use(gossipWire(sockets, wireParts));
  const end = () => stack.dispose();
  const perform = (action: SerfAction) => carryOut(action, deps, wire, end);
  const feeder = drive({ core: serf, clock, random: deps.random, perform });
  stack.defer(feeder.stop);
  return {
    ...commands(serf, deps.endpoint, feed),
    leave() {
      feed({ kind: 'leave' });
      return left.promise;
    },
    [Symbol.dispose]: end,
  };
}

function commands(
  serf: Serf,
  own: Endpoint,
  feed: (input: SerfInput) => void,
): Pick<GossipNode, 'members' | 'join' | 'describe'> {
  return {
    members: () => serf.members(),
    join(to) {
      if (to.host !== own.host || to.port !== own.port) feed({ kind: 'join', to });
    },
    describe(meta) {
      requireShort(meta);
      const [us] = serf.members();
      // An unchanged description would still be sent to all.
      if (us === undefined || Buffer.compare(us.meta, meta) !== 0) feed({ kind: 'describe', meta });
    },
  };
}

function carryOut(
  action: SerfAction,
  { member, report }: GossipNodeDeps,
  wire: GossipWire,
  end: () => void,
): void {
  switch (action.kind) {
    case 'member':
      return member(action.change, action.member);
    case 'report':
      return report(action.report);
    case 'left':
      return end();
    case 'unreadable':
      // The codec has already reported it.
      return;
    default:
      return wire.carryOut(action);
  }
}
