/** The controller's process, from reading the configuration to the exit code. */
import { setFlagsFromString } from 'node:v8';
import { systemClock, systemRandom } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { createLog, type Logger } from '../../shared/base/logger.ts';
import { type Environment, readTextSync } from '../../shared/base/user-text.ts';
import { version } from '../../shared/base/version.ts';
import { type LoadedSettings, loadSettings } from '../../shared/config/load-settings.ts';
import { formatProblems } from '../../shared/config/problem.ts';
import { measureMemory } from '../../shared/telemetry/process-memory.ts';
import { standardOutput } from '../../shared/telemetry/standard-output.ts';
import { inChosenCluster } from '../command-line/choice.ts';
import { complain, EXIT, print } from '../command-line/output.ts';
import type { CommandOf } from '../command-line/parse.ts';
import { loadRaft } from '../controller/election.ts';
import { startController } from '../controller/start-controller.ts';

export function carryOut(command: CommandOf<'run' | 'members'>): Promise<number> {
  return inChosenCluster(command, (variables) =>
    command.kind === 'run' ? run(command, variables) : listMembers(command, variables),
  );
}

async function listMembers(command: CommandOf<'members'>, variables: Environment): Promise<number> {
  const { runMembers } = await loadRaft();
  const environment = { variables, clock: systemClock, print, complain };
  return runMembers({ ...command, ...command.options }, environment);
}

async function run(command: CommandOf<'run'>, variables: Environment): Promise<number> {
  const loaded = loadSettings(command.configText, variables, readTextSync);
  if (!loaded.ok) {
    complain(formatProblems(command.configName, loaded.problems));
    return EXIT.badConfiguration;
  }
  const logger = createLog(command.logLevel, systemClock, standardOutput());
  logStart(logger, command.configName, loaded);
  try {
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
