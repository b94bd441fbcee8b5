import type { Clock, Timing } from '../../shared/base/clock.ts';
import { createLog, type Logger } from '../../shared/base/logger.ts';
import type { Environment, ReadFile } from '../../shared/base/user-text.ts';
import type { VaultClient, VaultClientOptions } from '../../shared/vault/client/vault-client.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import { EXAMPLE_FOLDER } from '../../shared/wire/namespace-folder.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { Files } from '../base/files.ts';
import { requireDirectories } from '../credential/credential-files.ts';
import { selfSignedCertificate } from '../server/self-signed-certificate.ts';
import { NO_SERVER, type Server, type ServerOptions } from '../server/server.ts';
import { logsInItself } from '../settings/login-settings.ts';
import { readSettings, type Settings } from '../settings/settings.ts';
import type { Problem } from '../settings/variables.ts';
import type { PlanPodSecrets, PodSecrets } from './pod-secrets.ts';

/** Everything that the init container needs from its process and the operating system. Tests supply fakes. */
export interface Machine extends Timing {
  readonly environment: Environment;
  readonly files: Files;
  readonly readFile: ReadFile;
  /** Returns the IP addresses at which the controller may reach this pod. */
  readonly ownAddresses: () => readonly string[];
  readonly startServer: (options: ServerOptions) => Promise<Server>;
  readonly connect: (options: VaultClientOptions, clock: Clock) => VaultClient;
  readonly writeLine: (line: string) => void;
  /**
   * After this call, SIGTERM and SIGINT no longer end the process. They resolve the promise with the signal's exit
   * code.
   */
  readonly catchStopSignal: () => Promise<number>;
  /** After this call, the process trades a little CPU time for less memory, which suits a long-running sidecar. */
  readonly keepMemorySmall: () => void;
  /** Call this between steps that each copy a secret, so that the unused copies don't pile up. */
  readonly limitGarbage: () => void;
  /** Returns the container's memory limit in bytes, or Infinity. */
  readonly memoryLimit: () => number;
  /** This is undefined if the pod asks for no secrets, because the code for secrets is then not loaded. */
  readonly planPodSecrets: PlanPodSecrets | undefined;
  /** Writes the container's termination message, which the kubelet copies into the pod's status. */
  readonly writeTermination: (message: string) => void;
}

/** The pod that this init container runs in: its machine, its settings, and the secrets that it asks for. */
export interface OwnPod extends Machine {
  readonly settings: Settings;
  readonly secrets: PodSecrets | undefined;
  readonly log: Logger;
  /** The time on the monotonic clock at which TIMEOUT expires. */
  readonly timeoutAt: number;
  /** Called whenever Vault is asked for the pod's token. */
  readonly onLoginRequest?: (request: LoginRequest) => void;
  /** Resolves with the evidence that no controller is running. It is undefined if the app may already be running. */
  readonly missingControllers?: Promise<string> | undefined;
}

export interface LoginRequest {
  readonly vault: VaultClient;
  readonly response: Promise<ClientToken>;
}

/** Thrown if the environment variables or the pod's annotations are invalid. */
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
 * Reads the pod's settings and checks that its files can be written, before any request goes to Vault.
 * @throws BadSettingsError, or InitError
 */
export function readOwnPod(machine: Machine): OwnPod {
  const { clock, environment, files, readFile, writeLine } = machine;

  // The admission policy reports mistakes in the pod's annotations through this variable.
  const problem = environment['INJECTION_PROBLEMS'];
  if (problem) throw new BadSettingsError([{ variable: 'annotations:', problem }], []);

  const { settings, problems, warnings } = readSettings(environment, readFile, files);
  if (problems.length > 0) throw new BadSettingsError(problems, warnings);
  const log = createLog(settings.logLevel, clock, writeLine);
  const secrets = machine.planPodSecrets?.({ ...machine, settings, log });
  // `planPodSecrets` returns an array of problems if the pod's request for secrets is invalid.
  if (secrets !== undefined && 'length' in secrets)
    throw new BadSettingsError(
      secrets.map((one) => withOwnFolder(one, settings)),
      warnings,
    );

  for (const warning of warnings) log.warn({}, warning);
  requireDirectories(files, settings);
  return { ...machine, settings, secrets, log, timeoutAt: clock.now() + settings.timeoutMs };
}

/** Puts the pod's own folder into a problem's example, because the pod may be unable to read any other. */
function withOwnFolder({ variable, problem, mistake }: Problem, settings: Settings): Problem {
  const folder = settings.serviceAccountLogin?.folder ?? EXAMPLE_FOLDER;
  return {
    variable,
    problem: problem.replace(EXAMPLE_FOLDER, () => folder),
    ...(mistake && { mistake: { ...mistake, folder } }),
  };
}

/**
 * Starts the HTTPS server with a new self-signed certificate for the pod's addresses. A pod that expects neither a
 * credential pushed by the controller, nor the kubelet's probes, nor the leader's question why it waits, gets no server.
 * @throws InitError
 */
export async function listen(pod: OwnPod): Promise<Server> {
  const { environment, settings } = pod;
  if (!logsInItself(settings) || settings.keepRenewing) return await openPort(pod);
  // A pod with rollouts has no sidecar, so its Event can name a missing secret only if it answers the leader. But it
  // starts without that, and so must neither fail for the port nor, with hostNetwork, take it from the node's other pods.
  const hasOwnAddress = environment['POD_IP'] !== environment['HOST_IP'];
  if (!settings.reportVersions || !settings.waitForSecrets || !hasOwnAddress) return NO_SERVER;
  return await openPort(pod).catch((error: unknown) => {
    if (!(error instanceof InitError)) throw error;
    return NO_SERVER;
  });
}

async function openPort(pod: OwnPod): Promise<Server> {
  const { clock, log, settings, ownAddresses, startServer } = pod;
  const { listenAddress: host, listenPort: port, timeoutMs: validForMs } = settings;
  const addresses = host === undefined ? ownAddresses() : [host];
  const identity = selfSignedCertificate({ addresses, now: clock.wallClock(), validForMs });
  return await startServer({ host, port, identity, log });
}
