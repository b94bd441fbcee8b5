import type { DeliveredPod, Status } from '../../src/controller/status/status.ts';

export const NOW = '2030-01-01T12:00:00.000Z';
const NO_PODS = { count: 0, problems: 0, groups: [], omittedGroups: 0 };

/** What a healthy controller answers in a quiet cluster. */
export function aStatus(source: string, leader = source, more: Partial<Status> = {}): Status {
  const checks = [{ name: 'pods', problem: null }];
  return {
    time: NOW,
    source,
    leader: { pod: leader, since: NOW, previous: null },
    controllers: [{ pod: source, unreachable: null, checks, credentials: [] }],
    waiting: NO_PODS,
    expiring: { ...NO_PODS, checked: NOW, gap: null },
    stale: NO_PODS,
    writers: { count: 0, healthy: 0, missing: 0, deployments: [], gap: null },
    oldestChecks: [],
    deliveries: [],
    failures: [],
    ...more,
  };
}

export function aDelivery(name: string, exchangedMs = 30): DeliveredPod {
  return { namespace: 'shop', name, role: 'web', seen: NOW, mintedMs: 0, pushedMs: 1, exchangedMs };
}
