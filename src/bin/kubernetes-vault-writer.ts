#!/usr/bin/env node
/** The cluster's writer of real Secrets. Its one argument is the directory of the chart's ConfigMap. */
import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { systemClock as clock, systemRandom as random } from '../shared/base/clock.ts';
import { messageOf } from '../shared/base/errors.ts';
import { createLog, LOG_LEVELS } from '../shared/base/logger.ts';
import { version } from '../shared/base/version.ts';
import { standardOutput } from '../shared/telemetry/standard-output.ts';
import { loadWriterSettings } from './writer/settings.ts';
import { startWriter } from './writer/start-writer.ts';

const variables = process.env;
const level = LOG_LEVELS.find((name) => name === variables['LOG_LEVEL']?.toLowerCase()) ?? 'info';
const logger = createLog(level, clock, standardOutput());
const stopped = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
// With memory to spare, V8 would let garbage grow to three times the live heap. The optimizing compilers would take a fifth
// of the writer's memory, and it mostly waits for its servers.
setFlagsFromString('--heap-growing-percent=30 --no-turbofan --no-maglev');
try {
  const settings = loadWriterSettings(process.argv[2] ?? '/kubernetes-vault', variables);
  logger.info({ version: version(), vault: settings.vault.address }, 'starting the writer');
  await using _writer = await startWriter(settings, { variables, logger, clock, random });
  await stopped;
} catch (error) {
  logger.error({ error }, `fatal error: ${messageOf(error)}`);
  process.exitCode = 1;
}
process.exit();
