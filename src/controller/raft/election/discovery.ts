import type { Clock, Random } from '../../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../../shared/base/driver.ts';
import type { GossipNode } from '../gossip/node/gossip-node.ts';

export interface DiscoveryDeps {
  readonly gossip: Pick<GossipNode, 'members' | 'join'>;
  readonly settings: { readonly podIp: string; readonly gossipPort: number };
  readonly clock: Clock;
  readonly random: Random;
}

/** Joins the gossip of every pod behind the Service, for as long as it runs. */
export interface Discovery extends Disposable {
  /** Takes the addresses of the pods that exist now. */
  look(ips: readonly string[]): void;
}

/** A pod that cannot be reached is tried again after this time. */
const AGAIN_MS = 2_000;

/**
 * A list that is read once at the start would miss pods that come later, or that a network partition hides
 * at that moment.
 */
export function discovery({ gossip, settings, clock, random }: DiscoveryDeps): Discovery {
  let known: readonly string[] = [];
  const seek = (ips: readonly string[]) => {
    const there = new Set(
      gossip
        .members()
        .filter(({ status }) => status === 'alive')
        .map(({ endpoint }) => endpoint.host),
    );
    for (const host of ips) {
      if (host === settings.podIp || there.has(host)) continue;
      gossip.join({ host, port: settings.gossipPort });
    }
  };
  const again = () => clock.now() + AGAIN_MS * (0.75 + random() / 2);
  const timer: WakeTimer = wakeTimer(clock, () => {
    seek(known);
    timer.set(again());
  });
  timer.set(again());
  return {
    look(ips) {
      const isNew = ips.filter((ip) => !known.includes(ip));
      known = ips;
      seek(isNew);
    },
    [Symbol.dispose]: () => timer.stop(),
  };
}
