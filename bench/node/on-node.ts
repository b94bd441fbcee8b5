import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  bringUp,
  builtArchives,
  commandOnNode,
  load,
  requirements,
  takeDown,
} from '../../e2e/cluster/cluster.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { Failure } from '../../tools/servers/failure.ts';
import { groups } from '../../tools/servers/groups.ts';
import { type Remote, startRemote } from '../rig/remote.ts';

/** @throws Failure in one line, saying what to do, where there can be no cluster */
export function requireNode(): void {
  requirements();
  if (builtArchives().length === 0) throw new Failure('there are no images: run `make images`');
}

export function requireNodeAndInjector(): void {
  requireNode();
  for (const name of groups.peers) findBinary(name);
}

/**
 * Brings up a cluster of one node for this alone, which goes with it.
 * @param file the program that runs on the node
 * @param peers the archives of the Injector's images
 */
export async function startOnNode<Order extends object, Result>(
  file: URL,
  peers: readonly string[] = [],
): Promise<Remote<Order, Result>> {
  process.env['E2E_STATE'] ??= join(tmpdir(), 'kubernetes-vault-bench');
  await using undo = new AsyncDisposableStack();
  undo.defer(takeDown);
  await bringUp(false);
  for (const archive of [...builtArchives(), ...peers]) await load(archive);
  const process_ = fileURLToPath(file);
  const command = commandOnNode([process.execPath, process_]);
  const remote = undo.use(
    await startRemote<Order, Result>({
      name: 'the process on the node',
      ...command,
    }),
  );
  const kept = undo.move();
  return { ...remote, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
