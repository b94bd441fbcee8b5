/** The commands for the platform team. */
import { runApply } from '../../cli/apply/run-apply.ts';
import { runCleanup } from '../../cli/cleanup/run-cleanup.ts';
import { USUAL_SELECTOR } from '../../cli/common/controllers/finder.ts';
import { runConvert } from '../../cli/convert/run-convert.ts';
import { runRemotely } from '../../cli/doctor/remote/run-remotely.ts';
import { runDoctor } from '../../cli/doctor/run-doctor.ts';
import { runScript } from '../../cli/setup/run-script.ts';
import { runSetup } from '../../cli/setup/run-setup.ts';
import { inChosenCluster } from '../command-line/choice.ts';
import type { CommandOf } from '../command-line/parse.ts';
import { surroundings } from '../command-line/surroundings.ts';

type Kind = 'apply' | 'cleanup' | 'convert' | 'doctor' | 'remote-doctor' | 'script' | 'setup';

export function carryOut(command: CommandOf<Kind>): Promise<number> {
  return inChosenCluster(command, async (variables) => {
    using clients = new DisposableStack();
    const deps = surroundings(variables, clients);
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
