import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { inheritedEnvironment } from '../../test/support/inherited-environment.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { until } from '../../test/support/until.ts';
import { requireSpace } from '../../tools/servers/disk-space.ts';
import { Failure } from '../../tools/servers/failure.ts';
import { groups } from '../../tools/servers/groups.ts';
import { runHere } from './another-cluster.ts';
import { removeCgroups } from './cgroups.ts';
import { importImages } from './import-images.ts';
import { FIRST_NODE, files, inState, logOf, stateFolder } from './layout.ts';
import { createNamespaces, endNamespaces, entering, isHeld, removeFolder } from './namespaces.ts';
import { searchPath } from './programs.ts';

const READY_WITHIN_MS = 5 * 60_000;
const NEEDS_MEGABYTES = 3_000;
const ARCHIVES = join(import.meta.dirname, '..', '..', 'dist', 'images');

/** Whether a cluster is ready. */
export function isUp(): boolean {
  return isHeld(FIRST_NODE) && existsSync(files.ready());
}

/**
 * Starts a cluster of one node, after removing the leftovers of earlier runs.
 * @param outliving whether the cluster stays when this process ends
 * @throws Failure in a few lines if that is not possible here
 */
export async function bringUp(outliving: boolean): Promise<void> {
  requirements();
  await takeDown();
  await requireSpace(dirname(stateFolder()), NEEDS_MEGABYTES, 'a cluster');
  const holder = createNamespaces(FIRST_NODE, outliving);
  const hasEnded = () => holder.exitCode !== null || holder.signalCode !== null;
  const settled = () => existsSync(files.ready()) || hasEnded();
  await until('the cluster is ready', settled, READY_WITHIN_MS).catch(() => undefined);
  if (existsSync(files.ready())) return;
  const lines = readFileSync(logOf(FIRST_NODE, 'boot'), 'utf8').trimEnd().split('\n').slice(-20);
  throw new Failure(`the cluster did not start: ${stateFolder()}/logs\n${lines.join('\n')}`);
}

/** Ends and removes the cluster. Nothing happens if there is none. */
export async function takeDown(): Promise<void> {
  await endNamespaces(FIRST_NODE);
  removeFolder(FIRST_NODE);
  removeCgroups(FIRST_NODE);
}

/** Runs a command on the first node as its administrator, and returns its exit code. */
export function runOnNode(words: readonly string[]): Promise<number> {
  const command = commandOnNode(words);
  return runHere(command.words, command.env);
}

/** The command and environment that run a command on the first node as its administrator. */
export function commandOnNode(words: readonly string[]) {
  const KUBECONFIG = files.adminKubeconfig();
  // kubectl caches a server's kinds by its address, which is the same for all of these clusters.
  const KUBECACHEDIR = inState('kubectl-cache');
  const own = { E2E_OWN_CLUSTER: 'yes', E2E_STATE: stateFolder() };
  const env = { ...inheritedEnvironment(), ...own, KUBECONFIG, KUBECACHEDIR, PATH: searchPath() };
  return { words: [...entering(FIRST_NODE), ...words], env };
}

/** The archives from `make images`. */
export function builtArchives(): string[] {
  return globSync('*.tar', { cwd: ARCHIVES }).map((name) => join(ARCHIVES, name));
}

/** Loads the images of an archive into the first node, so that pods find them by their names, and pull nothing. */
export function load(archive: string): Promise<void> {
  return importImages(archive, entering(FIRST_NODE));
}

/** @throws Failure or Error in one line if there can be no cluster */
export function requirements(): void {
  if (process.getuid?.() !== 0) {
    throw new Failure(
      'a cluster takes root: run this as root, or set E2E_KUBECONFIG for an existing cluster',
    );
  }
  for (const name of groups.e2e) findBinary(name);
}
