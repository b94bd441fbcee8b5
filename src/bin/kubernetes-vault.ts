#!/usr/bin/env -S node --max-semi-space-size=4 --v8-pool-size=1
/** Parses the command line, and loads only the part of the program that carries it out (parts/README.md). */
import { readTextSync } from '../shared/base/user-text.ts';
import { version } from '../shared/base/version.ts';
import { complain, EXIT, markFailedSetup, print } from './command-line/output.ts';
import { type CommandLine, parseCommandLine } from './command-line/parse.ts';

const onDemand = () => import('./command-line/on-demand.ts');

const inputs = { environment: process.env, version: version(), readFile: readTextSync };
const args = process.argv.slice(2);
// The controller starts without the subcommands' definitions. Any other command line is parsed again, with them.
const plain = parseCommandLine(args, inputs, () => {});
const commandLine =
  plain.kind === 'run' ? plain : parseCommandLine(args, inputs, await subcommands());
process.exitCode = await carryOut(commandLine);
// A mistake in a flag ends the parsing before a command is chosen.
const isSetup = commandLine.kind === 'exit' ? args.includes('setup') : commandLine.kind === 'setup';
if (isSetup && process.exitCode !== 0) markFailedSetup();

/** Only a command line that names `apply` or `setup` can use their flags. */
async function subcommands() {
  if (args.some((word) => /apply|setup/.test(word)))
    return (await import('./command-line/all-subcommands.ts')).addSubcommands;
  return (await onDemand()).addSubcommandsWith.bind(undefined, []);
}

async function carryOut(command: CommandLine): Promise<number> {
  switch (command.kind) {
    case 'exit':
      (command.code === EXIT.stopped ? print : complain)(command.output);
      return command.code;
    case 'completion':
      print((await onDemand()).COMPLETION_SCRIPTS[command.shell]);
      return 0;
    case 'complete':
      print(await (await onDemand()).complete(command, process.env));
      return 0;
    case 'status':
      return (await import('./parts/status.ts')).carryOut(command);
    case 'run':
    case 'members':
      return (await import('./parts/controller.ts')).carryOut(command);
    case 'check':
    case 'run-app':
      return (await import('./parts/check-and-run.ts')).carryOut(command);
    default:
      return (await import('./parts/other-commands.ts')).carryOut(command);
  }
}
