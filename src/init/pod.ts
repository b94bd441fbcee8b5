import type { Clock, Timing } from '../base/clock.ts';
import { createLog, type Logger } from '../base/logger.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import type { VaultClient, VaultClientOptions } from '../vault/client/vault-client.ts';
import { requireDirectories } from './credential-files.ts';
import type { Files } from './files.ts';
import { logsInItself } from './login-settings.ts';
import type { PlanPodSecrets, PodSecrets } from './pod-secrets.ts';
import { selfSignedCertificate } from './self-signed-certificate.ts';
import { NO_SERVER, type Server, type ServerOptions } from './server.ts';
import { readSettings, type Settings } from './settings.ts';
import type { Problem } from './variables.ts';

/** What the init container takes from its process and its machine. Tests replace it. */
export interface Machine extends Timing {
  readonly environment: Environment;
  readonly files: Files;
  readonly readFile: ReadFile;
  /** The addresses at which the controller may reach this pod. */
  readonly ownAddresses: () => readonly string[];
  readonly startServer: (options: ServerOptions) => Promise<Server>;
  readonly connect: (options: VaultClientOptions, clock: Clock) => VaultClient;
  readonly writeLine: (line: string) => void;
  /** From this call on, SIGTERM and SIGINT no longer end the process, but resolve the promise with their exit code. */
  readonly catchStopSignal: () => Promise<number>;
  /** From this call on, the process spends a little CPU time on staying small, as a sidecar should. */
  readonly keepMemorySmall: () => void;
  /** Undefined in the program that runs where the pod asks for no secrets. */
  readonly planPodSecrets: PlanPodSecrets | undefined;
  /** Says in the pod's status why this container ends. */
  readonly writeTermination: (message: string) => void;
}

/** The pod as its init container knows it: the machine, and what the pod asks for. */
export interface OwnPod extends Machine {
  readonly settings: Settings;
  readonly secrets: PodSecrets | undefined;
  readonly log: Logger;
  /** When TIMEOUT has passed, on the clock. */
  readonly until: number;
}

/** The variables or annotations have mistakes. */
export class BadSettingsError extends Error {
  override readonly name = 'BadSettingsError';
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];

  constructor(problems: readonly Problem[], warnings: readonly string[]) {
    super(problems.map(({ variable, problem }) => `${variable} ${problem}`).join('; '));
    this.problems = problems;
    this.warnings = warnings;
  }
}

/**
 * Reads what the pod asks for, and checks that its files can be written, before anything is asked of Vault.
 * @throws BadSettingsError, or InitError
 */
export function readOwnPod(machine: Machine): OwnPod {
  const { clock, environment, files, readFile, writeLine } = machine;
  const problem = environment['INJECTION_PROBLEMS'];
  if (problem) throw new BadSettingsError([{ variable: 'annotations:', problem }], []);
  const { settings, problems, warnings } = readSettings(environment, readFile, files);
  if (problems.length > 0) throw new BadSettingsError(problems, warnings);
  const log = createLog(settings.logLevel, clock, writeLine);
  const secrets = machine.planPodSecrets?.({ ...machine, settings, log });
  if (secrets !== undefined && 'length' in secrets) throw new BadSettingsError(secrets, warnings);
  for (const warning of warnings) log.warn({}, warning);
  requireDirectories(files, settings);
  return { ...machine, settings, secrets, log, until: clock.now() + settings.timeoutMs };
}

/**
 * Opens the port that the settings name, with a new certificate for the pod's addresses, if pushes or probes will come.
 * @throws InitError
 */
export async function listen({
  clock,
  log,
  settings,
  ownAddresses,
  startServer,
}: OwnPod): Promise<Server> {
  if (logsInItself(settings) && !settings.keepRenewing) return NO_SERVER;
  const { listenAddress: host, listenPort: port, timeoutMs: validForMs } = settings;
  const addresses = host === undefined ? ownAddresses() : [host];
  const identity = selfSignedCertificate({ addresses, now: clock.wallClock(), validForMs });
  return await startServer({ host, port, identity, log });
}
