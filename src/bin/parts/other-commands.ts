/** The commands that have no part of their own. */

import { runApply } from '../../cli/apply/run-apply.ts';
import { runCleanup } from '../../cli/cleanup/run-cleanup.ts';
import { USUAL_SELECTOR } from '../../cli/common/controllers/finder.ts';
import { manifestFiles, readManifest } from '../../cli/common/manifests/manifest-files.ts';
import { runConvert } from '../../cli/convert/run-convert.ts';
import { runRemotely } from '../../cli/doctor/remote/run-remotely.ts';
import { runDoctor } from '../../cli/doctor/run-doctor.ts';
import { runInject } from '../../cli/inject/run-inject.ts';
import { runScript } from '../../cli/setup/run-script.ts';
import { runSetup } from '../../cli/setup/run-setup.ts';
import { runUses } from '../../cli/uses/run-uses.ts';
import { systemClock } from '../../shared/base/clock.ts';
import { patience } from '../../shared/base/patience.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { currentNamespace, findCredentials } from '../../shared/kube/api/credentials.ts';
import {
  createKubeClient,
  type KubeClient,
  patientKubeClient,
} from '../../shared/kube/api/kube-client.ts';
import { choiceIn } from '../../shared/kube/api/kubeconfig.ts';
import { versionInKubeconfig } from '../../shared/kube/kubeconfig-version.ts';
import { inChosenCluster } from '../command-line/choice.ts';
import { complain } from '../command-line/output.ts';
import type { CommandOf } from '../command-line/parse.ts';
import { surroundings } from '../command-line/surroundings.ts';

type Kind =
  | 'apply'
  | 'cleanup'
  | 'convert'
  | 'doctor'
  | 'remote-doctor'
  | 'inject'
  | 'script'
  | 'setup'
  | 'uses';

export function carryOut(command: CommandOf<Kind>): Promise<number> {
  return inChosenCluster(command, async (variables) => {
    using clients = new DisposableStack();
    const deps = {
      ...surroundings(variables),
      connect: () => connect(clients, variables),
      currentNamespace: () => currentNamespace(variables),
    };
    const shell = () => ({
      args: process.argv.slice(2),
      stdin: process.stdin,
      directory: process.cwd(),
    });
    switch (command.kind) {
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
    }
  });
}

function connect(clients: DisposableStack, variables: Environment): KubeClient {
  const credentials = findCredentials(variables, systemClock);
  const client = clients.adopt(createKubeClient(credentials, systemClock), (one) => one.close());
  const progress = (line: string) => complain(`kubernetes-vault: ${line}\n`);
  return patientKubeClient(client, patience('the API server', systemClock, progress));
}
