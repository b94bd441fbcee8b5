/** Adds workers to the cluster, and turns them off and on. Call it only on the first node. */
import { existsSync, rmSync } from 'node:fs';
import { execute } from '../../test/support/execute.ts';
import { command } from '../../test/support/network/own-network.ts';
import { until } from '../../test/support/until.ts';
import { Failure } from '../../tools/servers/failure.ts';
import { removeCgroups } from './cgroups.ts';
import { snapshotter } from './configure.ts';
import { importImages } from './import-images.ts';
import { FIRST_NODE, inNode, inState, type Node, WORKERS } from './layout.ts';
import { createNamespaces, endNamespaces, entering, isHeld, removeFolder } from './namespaces.ts';
import { heal, plugIn, unplug } from './network.ts';

const WITHIN_MS = 120_000;
const PATIENCE = `--timeout=${WITHIN_MS}ms`;
const CONTROL_PLANE = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' };

/**
 * Adds or removes workers, until so many are ready and have the first node's images. While there are any, the first
 * node is tainted like a control plane, so new pods run on the workers. With 0, the cluster is as it was at its start.
 * @param without images that the workers don't need, because each large one costs seconds
 */
export async function setWorkers(
  count: number,
  without: readonly string[] = [],
): Promise<readonly Node[]> {
  if (!Number.isInteger(count) || count < 0 || count > WORKERS.length) {
    throw new Failure(`the number of workers must be from 0 to ${WORKERS.length}`);
  }
  const wanted = WORKERS.slice(0, count);
  const others = WORKERS.slice(count).filter((worker) => existsSync(inNode(worker)));
  await Promise.all([...wanted.map(powerOn), ...others.map(remove)]);
  const spec = { taints: count > 0 ? [CONTROL_PLANE] : [] };
  await command('kubectl', 'patch', 'node', FIRST_NODE.name, '-p', JSON.stringify({ spec }));
  if (count > 0) await Promise.all([copyImages(wanted, without), ...wanted.map(takesPods)]);
  return wanted;
}

/** Boots a worker unless it is running. It keeps its disk from before. Doesn't wait until it is ready. */
export async function powerOn(worker: Node): Promise<void> {
  if (isHeld(worker)) return;
  createNamespaces(worker, true);
  await plugIn(worker);
}

/** Ends all programs and pods of a worker at once. Their connections fall silent, without a reset. */
export async function powerOff(worker: Node): Promise<void> {
  if (!isHeld(worker)) return;
  await unplug(worker);
  await endNamespaces(worker);
  // A real reboot leaves none, and each old cgroup would delay the kubelet's start by 3 s.
  removeCgroups(worker);
}

/** Runs a command on the first node and on each running worker. */
export async function onEachNode(
  words: readonly string[],
  inputFor: (node: Node) => string = () => '',
): Promise<void> {
  const run = (node: Node) => {
    const [program = '', ...args] = [...(node === FIRST_NODE ? [] : entering(node)), ...words];
    return execute(program, args, { input: inputFor(node) });
  };
  await Promise.all([FIRST_NODE, ...WORKERS.filter(isHeld)].map(run));
}

async function remove(worker: Node): Promise<void> {
  await powerOff(worker);
  await heal(worker);
  await command('kubectl', 'delete', 'node', worker.name, '--ignore-not-found');
  // Kubernetes would delete them only after a minute.
  const itsPods = ['pods', '--all-namespaces', `--field-selector=spec.nodeName=${worker.name}`];
  await command('kubectl', 'delete', ...itsPods, '--force', '--wait=false');
  removeFolder(worker);
}

async function takesPods({ name }: Node): Promise<void> {
  await command('kubectl', 'wait', 'node', name, '--for=create', PATIENCE);
  await command('kubectl', 'wait', 'node', name, '--for=condition=Ready', PATIENCE);
}

async function copyImages(workers: readonly Node[], without: readonly string[]): Promise<void> {
  const images = ['--namespace=k8s.io', 'images'];
  // An image that was pulled from a registry lacks the layers that the node had unpacked before, so it can't be exported.
  const complete = ['check', '--quiet', `--snapshotter=${snapshotter()}`];
  const listed = (await command('ctr', ...images, ...complete)).trim().split('\n');
  const names = listed.filter((name) => !name.includes('sha256:') && !without.includes(name));
  const archive = inState('images-for-workers.tar');
  // Without --local, containerd streams the archive, and ctr can exit before it has written the end.
  await command('ctr', ...images, 'export', '--local', archive, ...names);
  const copyTo = (worker: Node) =>
    until(
      `${worker.name} has the images`,
      () => importImages(archive, entering(worker)).then(() => true),
      WITHIN_MS,
    );
  await Promise.all(workers.map(copyTo));
  rmSync(archive);
}
