/**
 * The commands that the controller does not load. They are one file of the build: each further one
 * splits the controller's own code, and slows its start.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { systemClock } from '../../base/clock.ts';
import { patience } from '../../base/patience.ts';
import { decodeText, decodeUnicode } from '../../base/user-text.ts';
import { type InjectCommand, runInject } from '../../inject/run-inject.ts';
import {
  currentNamespace,
  findCredentials,
  serviceAccountDir,
} from '../../kube/api/credentials.ts';
import {
  createKubeClient,
  type KubeClient,
  patientKubeClient,
} from '../../kube/api/kube-client.ts';
import { versionInKubeconfig } from '../../kube/kubeconfig-version.ts';
import type { SetupCommand } from '../../setup/options/options.ts';
import { runSetup } from '../../setup/run-setup.ts';

export { runDoctor } from '../../doctor/run-doctor.ts';
export { runStatus } from './status.ts';

/** Runs `kubernetes-vault inject` on this machine, and returns the exit code. */
export async function inject(command: InjectCommand): Promise<number> {
  const { env, stdin, stdout, stderr } = process;
  using clients = new DisposableStack();
  return await runInject(command, {
    async read(file) {
      if (file === '-' && stdin.isTTY) throw new Error('pipe in a manifest, or pass one with -f');
      return decodeUnicode(await (file === '-' ? buffer(stdin) : readFile(file)));
    },
    connect: () => connect(clients),
    versionInKubeconfig: () => versionInKubeconfig(env, systemClock),
    currentNamespace: () => currentNamespace(env),
    print: (text) => stdout.write(text),
    complain: (text) => stderr.write(text),
  });
}

/** Runs `kubernetes-vault setup` on this machine, and returns the exit code. */
export async function setup(command: SetupCommand): Promise<number> {
  using clients = new DisposableStack();
  return await runSetup(command, {
    variables: process.env,
    readFile: readSmallFile,
    connect: () => connect(clients),
    clock: systemClock,
    print: (text) => process.stdout.write(text),
    complain: (text) => process.stderr.write(text),
  });
}

const LARGEST_FILE = 1024 * 1024;

/** Stops at the limit, because a pipe has no size that could be checked first. */
function readSmallFile(path: string): string {
  using open = new DisposableStack();
  const file = open.adopt(openSync(path, 'r'), closeSync);
  const bytes = Buffer.alloc(LARGEST_FILE + 1);
  for (let length = 0; length <= LARGEST_FILE; ) {
    const more = readSync(file, bytes, { offset: length });
    if (more === 0) return decodeText(bytes.subarray(0, length));
    length += more;
  }
  throw new RangeError('is larger than 1 MiB');
}

function connect(clients: DisposableStack): KubeClient {
  const credentials = findCredentials(process.env, serviceAccountDir(process.env), systemClock);
  const client = clients.adopt(createKubeClient(credentials, systemClock), (one) => one.close());
  const progress = (line: string) => process.stderr.write(`kubernetes-vault: ${line}\n`);
  return patientKubeClient(client, patience('the API server', systemClock, progress));
}
