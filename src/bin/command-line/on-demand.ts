/**
 * The commands that the controller does not load. They are one file of the build: each further one
 * splits the controller's own code, and slows its start.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { runApply } from '../../cli/apply/run-apply.ts';
import { runCheck } from '../../cli/check/run-check.ts';
import { USUAL_SELECTOR } from '../../cli/common/controllers/finder.ts';
import { manifestFiles, readManifest } from '../../cli/common/manifests/manifest-files.ts';
import { runConvert } from '../../cli/convert/run-convert.ts';
import { runRemotely } from '../../cli/doctor/remote/run-remotely.ts';
import { runDoctor } from '../../cli/doctor/run-doctor.ts';
import { runInject } from '../../cli/inject/run-inject.ts';
import { runApp } from '../../cli/run/run-app.ts';
import { runScript } from '../../cli/setup/run-script.ts';
import { runSetup } from '../../cli/setup/run-setup.ts';
import { runUses } from '../../cli/uses/run-uses.ts';
import { systemClock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { patience } from '../../shared/base/patience.ts';
import { decodeText, type Environment } from '../../shared/base/user-text.ts';
import { currentNamespace, findCredentials } from '../../shared/kube/api/credentials.ts';
import {
  createKubeClient,
  type KubeClient,
  patientKubeClient,
} from '../../shared/kube/api/kube-client.ts';
import { choiceIn } from '../../shared/kube/api/kubeconfig.ts';
import { checkChoice } from '../../shared/kube/api/kubeconfig-choice.ts';
import { versionInKubeconfig } from '../../shared/kube/kubeconfig-version.ts';
import { complete } from './complete.ts';
import { COMPLETION_SCRIPTS } from './completion-scripts.ts';
import { complain, print } from './output.ts';
import type { CommandLine } from './parse.ts';
import { runStatus } from './status.ts';

export { addSubcommands } from './subcommands.ts';

import { runCleanup } from '../../cli/cleanup/run-cleanup.ts';

/** Says what is wrong with `--context` or `--kubeconfig`, if anything is. */
export function choiceProblem(command: CommandLine, variables: Environment): string | undefined {
  const { kind } = command;
  // A check needs no cluster, and only notes the problem.
  if (kind === 'check') return undefined;
  if (kind === 'status' && command.options.url) return undefined;
  // The context of a deleted cluster is often gone too. The removal reports that by itself.
  if (kind === 'setup' && command.options.remove) return undefined;
  try {
    checkChoice(choiceIn(variables), variables, kind === 'status' || kind === 'remote-doctor');
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Runs a command on this machine, and returns its exit code. */
export async function runSubcommand(
  command: Exclude<CommandLine, { kind: 'exit' | 'run' | 'members' }>,
  variables: Environment,
): Promise<number> {
  using clients = new DisposableStack();
  const deps = {
    variables,
    print,
    complain,
    clock: systemClock,
    readFile: readSmallFile,
    isTerminal: Boolean(process.stdout.isTTY),
    showsProgress: Boolean(process.stderr.isTTY) && variables['TERM'] !== 'dumb',
    connect: () => connect(clients, variables),
    currentNamespace: () => currentNamespace(variables),
  };
  const shell = () => ({
    args: process.argv.slice(2),
    stdin: process.stdin,
    directory: process.cwd(),
  });
  switch (command.kind) {
    case 'completion':
      print(COMPLETION_SCRIPTS[command.shell]);
      return 0;
    case 'complete':
      print(complete(command, variables));
      return 0;
    case 'check':
      return await runCheck(command.options, deps);
    case 'run-app':
      return await runApp(command.options, { ...deps, args: process.argv.slice(2) });
    case 'convert':
      return await runConvert(command.options, { ...deps, stdin: process.stdin });
    case 'doctor':
      return await runDoctor(command.options, command, deps);
    case 'remote-doctor': {
      const choice = { selector: USUAL_SELECTOR, ...command.controllers, ...command.choice };
      return await runRemotely(command.options, choice, deps);
    }
    case 'inject':
      return await runInject(
        { ...command.options, choice: choiceIn(variables) },
        {
          ...deps,
          filesAt: (path) => manifestFiles(path, command.options.recursive ?? false),
          read: readManifest,
          versionInKubeconfig: () => versionInKubeconfig(variables, systemClock),
        },
      );
    case 'uses':
      return await runUses(command.options, deps);
    case 'cleanup':
      return await runCleanup(command.options, { ...deps, stdin: process.stdin });
    case 'setup':
      return await runSetup(command.options, { ...deps, directory: process.cwd() });
    case 'apply':
      return await runApply(command.options, { ...deps, ...shell() });
    case 'script':
      return await runScript(command.options, { ...deps, ...shell() });
    case 'status':
      return await runStatus({ ...command.options, ...command.choice });
  }
}

/**
 * With `setup > FILE`, the shell has emptied the file already. Terraform would plan to destroy everything for an empty
 * file, and an empty script would succeed. Both fail on this text.
 */
export function markFailedSetup(): void {
  if (!fstatSync(process.stdout.fd).isFile()) return;
  print('echo "kubernetes-vault setup failed. Print this file again." >&2\nexit 1\n');
}

const MAX_FILE_BYTES = 1024 * 1024;

/** Stops at the limit, because a pipe has no size that could be checked first. */
function readSmallFile(path: string): string {
  using open = new DisposableStack();
  const file = open.adopt(openSync(path, 'r'), closeSync);
  const bytes = Buffer.alloc(MAX_FILE_BYTES + 1);
  for (let length = 0; length <= MAX_FILE_BYTES;) {
    const more = readSync(file, bytes, { offset: length });
    if (more === 0) return decodeText(bytes.subarray(0, length));
    length += more;
  }
  throw new RangeError('is larger than 1 MiB');
}

function connect(clients: DisposableStack, variables: Environment): KubeClient {
  const credentials = findCredentials(variables, systemClock);
  const client = clients.adopt(createKubeClient(credentials, systemClock), (one) => one.close());
  const progress = (line: string) => complain(`kubernetes-vault: ${line}\n`);
  return patientKubeClient(client, patience('the API server', systemClock, progress));
}
