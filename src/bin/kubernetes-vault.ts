#!/usr/bin/env -S node --max-semi-space-size=4 --v8-pool-size=1
import { setFlagsFromString } from 'node:v8';
import { systemClock, systemRandom } from '../shared/base/clock.ts';
import { messageOf } from '../shared/base/errors.ts';
import { createLog, type Logger } from '../shared/base/logger.ts';
import { type Environment, readTextSync } from '../shared/base/user-text.ts';
import { version } from '../shared/base/version.ts';
import { type LoadedSettings, loadSettings } from '../shared/config/load-settings.ts';
import { formatProblems } from '../shared/config/problem.ts';
import { withChoice } from '../shared/kube/api/kubeconfig.ts';
import { measureMemory } from '../shared/telemetry/process-memory.ts';
import { standardOutput } from '../shared/telemetry/standard-output.ts';
import { complain, print } from './command-line/output.ts';
import { type CommandLine, parseCommandLine } from './command-line/parse.ts';
import { loadRaft } from './controller/election.ts';

const EXIT = { stopped: 0, failed: 1, badConfiguration: 2 } as const;

const onDemand = () => import('./command-line/on-demand.ts');

const inputs = { environment: process.env, version: version(), readFile: readTextSync };
const args = process.argv.slice(2);
// The controller starts without the subcommands' definitions. Any other command line is parsed again, with them.
const plain = parseCommandLine(args, inputs, () => {});
const commandLine =
  plain.kind === 'run' ? plain : parseCommandLine(args, inputs, (await onDemand()).addSubcommands);
process.exitCode = await carryOut(commandLine);
// A mistake in a flag ends the parsing before a command is chosen.
const isSetup = commandLine.kind === 'exit' ? args.includes('setup') : commandLine.kind === 'setup';
if (isSetup && process.exitCode !== 0) (await onDemand()).markFailedSetup();

/** The other commands are loaded on demand, so the controller does not need memory for them. */
async function carryOut(command: CommandLine): Promise<number> {
  const { choice } = command;
  const variables = choice ? withChoice(process.env, choice) : process.env;
  const problem = choice && (await onDemand()).choiceProblem(command, variables);
  if (problem) {
    complain(`kubernetes-vault: ${problem}\n`);
    // For status, every reason for which kubectl cannot reach the controllers has the same code.
    return command.kind === 'status' ? EXIT.failed : EXIT.badConfiguration;
  }
  switch (command.kind) {
    case 'exit':
      (command.code === EXIT.stopped ? print : complain)(command.output);
      return command.code;
    case 'members': {
      const { runMembers } = await loadRaft();
      const environment = { variables, clock: systemClock, print, complain };
      return runMembers({ ...command, ...command.options }, environment);
    }
    case 'run':
      return run(command, variables);
    default:
      return (await onDemand()).runSubcommand(command, variables);
  }
}

async function run(
  command: Extract<CommandLine, { kind: 'run' }>,
  variables: Environment,
): Promise<number> {
  const loaded = loadSettings(command.configText, variables, readTextSync);
  if (!loaded.ok) {
    complain(formatProblems(command.configName, loaded.problems));
    return EXIT.badConfiguration;
  }
  const logger = createLog(command.logLevel, systemClock, standardOutput());
  logStart(logger, command.configName, loaded);
  try {
    // The other commands load neither the controller nor prom-client.
    const { startController } = await import('./controller/start-controller.ts');
    const deps = {
      variables,
      logger,
      clock: systemClock,
      random: systemRandom,
      readMemory: measureMemory(),
    };
    const controller = await startController(loaded.settings, deps);
    limitHeapGrowth();
    try {
      const signal = await Promise.race([untilSignal('SIGTERM', 'SIGINT'), controller.failed]);
      logger.info({ signal }, 'stopping; pushes in flight may finish');
    } finally {
      await controller.stop();
    }
    logger.info({}, 'stopped');
    return EXIT.stopped;
  } catch (error) {
    logger.error({ error }, `fatal error: ${messageOf(error)}`);
    return EXIT.failed;
  }
}

/**
 * With memory to spare, V8 lets garbage grow to three times the live heap. 30% is its own choice on small machines.
 * On the command line, this flag would slow the start: Node would discard the compiled code of its own modules.
 */
function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=30');
}

function logStart(
  logger: Logger,
  configName: string,
  loaded: Extract<LoadedSettings, { ok: true }>,
) {
  const { settings, warnings } = loaded;
  const { vault, kubernetes, election } = settings;
  const watch =
    kubernetes.watch.kind === 'one' ? kubernetes.watch.name : `~${kubernetes.watch.regex.source}`;
  const fields = { vault: vault.address, watch, election: election.kind };
  logger.info({ version: version(), config: configName, ...fields }, 'starting kubernetes-vault');
  for (const { key, text } of warnings) logger.warn({ key }, `${key} ${text}`);
}

function untilSignal(...signals: NodeJS.Signals[]): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    for (const signal of signals) process.once(signal, () => resolve(signal));
  });
}
