import { writeFileSync, writeSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { nodeFiles } from '../../pod/base/files.ts';
import type { PlanPodSecrets } from '../../pod/context/pod-secrets.ts';
import { run } from '../../pod/init-container.ts';
import { startServer } from '../../pod/server/server.ts';
import { systemClock, systemRandom } from '../../shared/base/clock.ts';
import { ownAddresses } from '../../shared/base/ip.ts';
import { readTextSync } from '../../shared/base/user-text.ts';
import { createVaultClient } from '../../shared/vault/client/vault-client.ts';
import { keepMemorySmall, limitGarbage } from './keep-memory-small.ts';

/** The exit codes that shells report for these signals. */
const ENDED_BY = { SIGTERM: 143, SIGINT: 130 } as const;

/** Runs the init container, and ends the process. */
export async function runInit(planPodSecrets: PlanPodSecrets | undefined): Promise<never> {
  let stop: (code: number) => void = process.exit;
  const { promise: stopped, resolve: noteStop } = Promise.withResolvers<number>();
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => stop(ENDED_BY[signal]));
  }
  keepOutOfCoreDumps();
  process.exit(
    await run({
      environment: process.env,
      clock: systemClock,
      random: systemRandom,
      files: nodeFiles,
      readFile: readTextSync,
      ownAddresses: () => ownAddresses(networkInterfaces()),
      writeLine,
      startServer,
      connect: createVaultClient,
      catchStopSignal() {
        stop = noteStop;
        return stopped;
      },
      keepMemorySmall,
      limitGarbage,
      // Without a limit, Node returns 0 or a number near 2^64.
      memoryLimit: () => process.constrainedMemory() || Infinity,
      planPodSecrets,
      // The kubelet copies this file into the pod's status. Outside of a container there is none.
      writeTermination: (message) => writeIfThere('/dev/termination-log', message),
    }),
  );
}

/** Keeps the memory out of core dumps, which would leave the token and the secrets on the node's disk. */
function keepOutOfCoreDumps(): void {
  writeIfThere('/proc/self/coredump_filter', '0');
}

function writeIfThere(path: string, text: string): void {
  try {
    writeFileSync(path, text, { flag: 'r+' });
  } catch {
    // It does not exist, or is read-only. Both are fine.
  }
}

/** Writes to standard output directly: loading process.stdout takes a tenth of the start. */
function writeLine(line: string): void {
  try {
    writeSync(1, line);
  } catch {
    // A log that no one reads, or reads too slowly, must not cost the pod its credential.
  }
}
