/** The commands for app developers. */
import { runCheck } from '../../cli/check/run-check.ts';
import { manifestFiles, readManifest } from '../../cli/common/manifests/manifest-files.ts';
import { runInject } from '../../cli/inject/run-inject.ts';
import { runApp } from '../../cli/run/run-app.ts';
import { runUses } from '../../cli/uses/run-uses.ts';
import { choiceIn } from '../../shared/kube/api/kubeconfig.ts';
import { versionInKubeconfig } from '../../shared/kube/kubeconfig-version.ts';
import { inChosenCluster } from '../command-line/choice.ts';
import type { CommandOf } from '../command-line/parse.ts';
import { surroundings } from '../command-line/surroundings.ts';

export function carryOut(
  command: CommandOf<'check' | 'run-app' | 'inject' | 'uses'>,
): Promise<number> {
  return inChosenCluster(command, async (variables) => {
    using clients = new DisposableStack();
    const deps = surroundings(variables, clients);
    switch (command.kind) {
      case 'check':
        return await runCheck(command.options, deps);
      case 'run-app':
        return await runApp(command.options, { ...deps, args: process.argv.slice(2) });
      case 'inject':
        return await runInject(
          { ...command.options, choice: choiceIn(variables) },
          {
            ...deps,
            filesAt: (path) => manifestFiles(path, command.options.recursive ?? false),
            read: readManifest,
            versionInKubeconfig: () => versionInKubeconfig(variables, deps.clock),
          },
        );
      case 'uses':
        return await runUses(command.options, deps);
    }
  });
}
