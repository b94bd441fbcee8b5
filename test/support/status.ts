import { groupPods } from '../../src/controller/status/collect/groups.ts';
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
    lateDeliveries: [],
    failures: [],
    ...more,
  };
}

export function aDelivery(name: string, exchangedMs = 30): DeliveredPod {
  return { namespace: 'shop', name, role: 'web', seen: NOW, mintedMs: 0, pushedMs: 1, exchangedMs };
}

/** What a leader answers while Vault is sealed, and a pod is stuck for another reason. It knows only a standby's health checks. */
export function duringOutage(): Status {
  const checks = [{ name: 'vault-token', problem: null }];
  const standby = { pod: 'kv-2', unreachable: null, checks, credentials: [] };
  const unfit = { reason: 'vault', message: 'cannot use Vault: it is sealed', remedy: 'unseal it' };
  const words = { reason: 'role-missing', message: 'there is no role', remedy: 'create it' };
  const subject = { namespace: 'shop', name: 'web-0', role: 'web' };
  const since = Date.parse(NOW);
  return aStatus('kv-1', 'kv-1', {
    controllers: [{ ...standby, pod: 'kv-1', unfit }, standby],
    waiting: groupPods([
      { ...words, subject, since, severity: 'problem', owner: 'app', topic: '' },
    ]),
  });
}
