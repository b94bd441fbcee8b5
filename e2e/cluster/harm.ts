import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { codeOf } from '../../src/shared/base/errors.ts';
import { command } from '../../test/support/network/own-network.ts';
import { until } from '../../test/support/until.ts';
import type { ServerName } from '../../tools/servers/table.ts';
import { makeCgroups, removeCgroups } from './cgroups.ts';
import { holdProgram, releaseProgram } from './control.ts';
import { cgroupName, FIRST_NODE, inState } from './layout.ts';

/** A machine's own programs, in the order in which they stop. */
const NODE_PROGRAMS: readonly ServerName[] = ['kubelet', 'kube-proxy', 'containerd'];
const END_WITHIN_MS = 20_000;

/**
 * Makes the only node lose power and start again: all containers, networks and mounts of pods are gone, and the
 * kubelet creates them again, with other addresses. etcd and the control plane stay. Returns once the node's
 * programs can start, without waiting for the pods. For a worker, see `workers.ts`.
 */
export async function rebootNode(): Promise<void> {
  for (const program of NODE_PROGRAMS) holdProgram(program);
  await until('all containers have ended', () => killContainers() === 0, END_WITHIN_MS);
  for (const path of mountsOfPods()) await command('umount', '--lazy', path);
  for (const folder of ['/run/containerd', '/run/netns']) {
    rmSync(folder, { recursive: true, force: true });
  }
  mkdirSync('/run/netns');
  await command('nft', 'flush', 'ruleset');
  removeCgroups(FIRST_NODE);
  makeCgroups(FIRST_NODE);
  for (const program of NODE_PROGRAMS.toReversed()) releaseProgram(program);
}

/**
 * Kills the process that holds a pod's network, as a fault of the machine can. The kubelet then gives the pod
 * another network with another address, and restarts its containers, including init containers.
 * @throws Error if there is no such pod on the node
 */
export async function loseSandbox(namespace: string, pod: string): Promise<void> {
  await ctr('tasks', 'kill', '--signal=SIGKILL', await taskOf(namespace, pod, { kind: 'sandbox' }));
}

/**
 * Pauses a container, so that it does not answer until the result is disposed of.
 * @throws Error if there is no such container on the node
 */
export async function freeze(
  namespace: string,
  pod: string,
  container: string,
): Promise<AsyncDisposable> {
  const id = await taskOf(namespace, pod, { kind: 'container', name: container });
  await ctr('tasks', 'pause', id);
  return {
    async [Symbol.asyncDispose]() {
      await ctr('tasks', 'resume', id);
    },
  };
}

/** Sends a signal to a container's first process. */
export async function kill(
  namespace: string,
  pod: string,
  container: string,
  signal: NodeJS.Signals,
): Promise<void> {
  const id = await taskOf(namespace, pod, { kind: 'container', name: container });
  await ctr('tasks', 'kill', `--signal=${signal}`, id);
}

/** Stops a container's first process, and lets it continue as soon as it has been sent SIGTERM. */
export async function stallUntilSigterm(
  namespace: string,
  pod: string,
  container: string,
  withinMs: number,
): Promise<void> {
  const id = await taskOf(namespace, pod, { kind: 'container', name: container });
  const pid = Number(new RegExp(`^${id} +(\\d+)`, 'm').exec(await ctr('tasks', 'list'))?.[1]);
  process.kill(pid, 'SIGSTOP');
  const hasSigterm = () => {
    const pending = /^ShdPnd:\s*(\w+)/m.exec(contentOf(`/proc/${pid}/status`))?.[1];
    // The process is gone if this machine was too busy to notice the signal in time.
    return (
      !pending || (BigInt(`0x${pending}`) >> BigInt(constants.signals.SIGTERM - 1)) % 2n === 1n
    );
  };
  await until(`${pod} is sent SIGTERM`, hasSigterm, withinMs);
  killIfThere(pid, 'SIGCONT');
}

async function taskOf(
  namespace: string,
  pod: string,
  { kind, name }: { readonly kind: 'sandbox' | 'container'; readonly name?: string },
): Promise<string> {
  const labels = {
    'io.kubernetes.pod.namespace': namespace,
    'io.kubernetes.pod.name': pod,
    'io.cri-containerd.kind': kind,
    ...(name !== undefined && { 'io.kubernetes.container.name': name }),
  };
  const filters = Object.entries(labels).map(
    ([key, value]) => `labels.${JSON.stringify(key)}==${value}`,
  );
  const ids = (await ctr('containers', 'list', '--quiet', filters.join(','))).split('\n');
  const running = (await ctr('tasks', 'list', '--quiet')).split('\n');
  const [id] = ids.filter((one) => one !== '' && running.includes(one));
  if (id === undefined)
    throw new Error(`no ${name ?? 'pod'} of ${namespace}/${pod} runs on the node`);
  return id;
}

function ctr(...args: readonly string[]): Promise<string> {
  return command('ctr', '--namespace=k8s.io', ...args);
}

/** The number of processes that it found. */
function killContainers(): number {
  const ids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const ofContainers = ids.filter((id) => isOfContainer(id));
  for (const id of ofContainers) killIfThere(Number(id));
  return ofContainers.length;
}

function isOfContainer(id: string): boolean {
  if (contentOf(`/proc/${id}/comm`).startsWith('containerd-shim')) return true;
  return contentOf(`/proc/${id}/cgroup`).includes(`:/${cgroupName()}/`);
}

function contentOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(codeOf(error))) return '';
    throw error;
  }
}

function killIfThere(pid: number, signal: NodeJS.Signals = 'SIGKILL'): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if (codeOf(error) !== 'ESRCH') throw error;
  }
}

/** Innermost first. */
function mountsOfPods(): string[] {
  const folders = ['/run/containerd/', '/run/netns/', `${inState('kubelet')}/`];
  const lines = readFileSync('/proc/self/mountinfo', 'utf8').trimEnd().split('\n');
  const paths = lines.map((line) => line.split(' ')[4] ?? '');
  return paths.filter((path) => folders.some((folder) => path.startsWith(folder))).toReversed();
}
