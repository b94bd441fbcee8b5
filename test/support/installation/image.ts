import { readFileSync } from 'node:fs';
import { nodeFiles } from '../../../src/pod/base/files.ts';
import { run } from '../../../src/pod/init-container.ts';
import { planPodSecrets } from '../../../src/pod/secrets/secret-files.ts';
import { startServer } from '../../../src/pod/server/server.ts';
import { asksForSecrets } from '../../../src/pod/settings/settings.ts';
import { type Clock, systemClock, systemRandom } from '../../../src/shared/base/clock.ts';
import { createVaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import type { Container } from '../kubelet/pod-on-node.ts';
import { Program } from '../program.ts';
import type { Printed } from './printed.ts';
import { builtProgram } from './programs.ts';

/** The settings of a container at its start. */
export interface Place {
  /** The name of its output. */
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly environment: Readonly<Record<string, string>>;
}

/** The program that runs as a pod's init container. */
export type Image = (place: Place, printed: Printed) => Container;

/** The built program from the checkout or another folder, in its own process. */
export function initProcessOf(dist?: string): Image {
  return ({ name, environment }, printed) => {
    const file = builtProgram('kubernetes-vault-init', dist);
    const program = new Program({ name, file, environment });
    printed.add(name, () => program.printed);
    return program;
  };
}

/** The built program, in a process of its own. */
export const initProcess: Image = initProcessOf();

/** Its timers do not keep a test's process from ending, because the real program would have exited. */
const idleClock: Clock = {
  ...systemClock,
  callAt(at, wake) {
    const timer = setTimeout(wake, Math.max(0, at - systemClock.now())).unref();
    return () => clearTimeout(timer);
  },
};

/** The program's code in this process, on this clock. */
export function initWithinOn(clock: Clock): Image {
  return ({ name, environment }, printed) => {
    const lines: string[] = [];
    let termination: string | undefined;
    printed.add(name, () => lines.join(''));
    const ended = run({
      environment,
      clock,
      random: systemRandom,
      files: nodeFiles,
      readFile: (path) => readFileSync(path, 'utf8'),
      ownAddresses: () => ['127.0.0.1'],
      writeLine: (line) => void lines.push(line),
      startServer,
      connect: createVaultClient,
      catchStopSignal: () => new Promise(() => {}),
      keepMemorySmall() {},
      limitGarbage() {},
      memoryLimit: () => Infinity,
      planPodSecrets: asksForSecrets(environment) ? planPodSecrets : undefined,
      writeTermination(message) {
        termination = message;
      },
    });
    return { ended, message: () => termination };
  };
}

/** The program's code in this process, for many pods. */
export const initWithin: Image = initWithinOn(idleClock);

/** A container that runs, but does nothing before `begin`. */
export function startingWhen(begin: Promise<void>, image: Image): Image {
  return (place, printed) => ({ ended: begin.then(() => image(place, printed).ended) });
}

/** A container that runs forever, and never listens. */
export const idle: Image = () => ({ ended: new Promise(() => {}) });
