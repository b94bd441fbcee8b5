import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PodSeen } from '../../e2e/support/pods.ts';
import { linesOf, type VaultLine } from '../../test/faults/rig/read-audit.ts';
import { privateMbOf } from '../rig/memory-maps.ts';

/** What each pod has cost. */
export interface Costs {
  /** CPU time of the whole machine: of the pod, of Kubernetes, and of all that serves the pod. */
  readonly cpuMs: number;
  /** What the processes beside the app hold of their own. */
  readonly staysMb: number;
  readonly vaultRequests: number;
}

/** Our sidecar first collects its garbage after 5 s, which counts for both CPU time and memory. */
const SETTLE_MS = 6_000;
const USER_HZ = 100;
/** The app, and what holds the pod's network. */
const PAUSE = 'pause';

/** Begins to count; the function that it gives ends that, when the apps of `pods` run. */
export function countCosts(auditFile: string): (pods: readonly PodSeen[]) => Promise<Costs> {
  const vaultRequests = () => requestsForPods(readFileSync(auditFile, 'utf8')).length;
  const requests = vaultRequests();
  const cpu = machineCpuMs();
  return async (pods) => {
    await sleep(SETTLE_MS);
    const uids = pods.map(({ metadata }) => metadata.uid);
    return {
      cpuMs: (machineCpuMs() - cpu) / pods.length,
      staysMb: memoryBesideApps(uids) / pods.length,
      vaultRequests: (vaultRequests() - requests) / pods.length,
    };
  };
}

/** User, nice, system, interrupts: all but the time in which the machine had nothing to do or was not run. */
export function machineCpuMs(): number {
  const [line = ''] = readFileSync('/proc/stat', 'utf8').split('\n');
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0] = line
    .split(/\s+/)
    .slice(1)
    .map(Number);
  return ((user + nice + system + irq + softirq) * 1_000) / USER_HZ;
}

/** In units of 10^6 bytes. */
export function memoryBesideApps(uids: readonly string[]): number {
  const processes = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const beside = processes.filter((pid) => {
    const cgroups = read(pid, 'cgroup');
    const isOfPod = uids.some((uid) => cgroups.includes(`pod${uid}`));
    return isOfPod && read(pid, 'comm').trim() !== PAUSE;
  });
  return beside.reduce((sum, pid) => sum + privateMbOf(Number(pid)), 0);
}

/** Empty if the process has ended meanwhile, as others on the node do all the time. */
function read(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns the requests in an audit log, except the controllers' checks of their own token, which no pod causes. */
export function requestsForPods(auditLog: string): VaultLine[] {
  return linesOf<VaultLine>(auditLog).filter(({ type, request, auth }) => {
    const isRoutine =
      request?.path === 'auth/token/lookup-self' &&
      auth?.display_name?.endsWith(':kubernetes-vault');
    return type === 'request' && !isRoutine;
  });
}
