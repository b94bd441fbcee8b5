import { pause, type Timing } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import { hostPort } from '../base/ip.ts';
import { createLog, type Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import { routesOf } from '../vault/client/vault-agents.ts';
import type { ClientToken } from '../vault/token.ts';
import type { Answer } from '../wire/answer.ts';
import type { Push } from '../wire/push.ts';
import { EndError, encodeEnd, encodeToken, NO_TOKEN } from '../wire/termination.ts';
import { type Credential, requireDirectories } from './credential-files.ts';
import { checkToken, deliver } from './exchange.ts';
import type { Files } from './files.ts';
import { Intake, type Job } from './intake.ts';
import { Receiver } from './receiver.ts';
import { revoke } from './retry.ts';
import type { OpenSecretFiles, SecretFiles } from './secret-files.ts';
import { selfSignedCertificate } from './self-signed-certificate.ts';
import { readSettings, type Settings } from './settings.ts';
import { Sidecar } from './sidecar.ts';
import { type Target, targets } from './target.ts';
import { EXIT } from './usage.ts';
import type { Problem } from './variables.ts';

/** What the init container takes from its machine. */
export interface Machine extends Timing {
  readonly environment: Environment;
  readonly files: Files;
  readonly readFile: ReadFile;
  /** The addresses at which the controller may reach this pod. */
  readonly ownAddresses: () => readonly string[];
  readonly writeLine: (line: string) => void;
  /** From when it is called, SIGTERM does not end the process, but resolves this with what does. */
  readonly takeStop: () => Promise<() => never>;
  /** Undefined in the program that runs where the pod asks for no secrets. */
  readonly openSecretFiles: OpenSecretFiles | undefined;
  /** Says in the pod's status why this container ends. */
  readonly writeTermination: (message: string) => void;
}

/** A peer that does not read its answer delays the pod by no more than this. */
const FLUSH_MS = 2_000;

/**
 * The init container: waits for a push, exchanges it and writes the credential. As a native sidecar it then keeps
 * the token valid until the pod ends. Resolves with the exit code; errors are in the log.
 */
export async function run(machine: Machine): Promise<number> {
  const { clock, writeLine, writeTermination } = machine;
  const problem = machine.environment['INJECTION_PROBLEMS'];
  if (problem) return refuse(machine, [{ variable: 'annotations:', problem }], []);
  const read = readSettings(machine.environment, machine.readFile, machine.files);
  const { settings, problems, warnings } = read;
  if (problems.length > 0) return refuse(machine, problems, warnings);
  const log = createLog(settings.logLevel, clock, writeLine);
  try {
    const secrets = machine.openSecretFiles?.({ ...machine, settings, log });
    if (secrets !== undefined && 'length' in secrets) return refuse(machine, secrets, warnings);
    for (const warning of warnings) log.warn({}, warning);
    requireDirectories(machine.files, settings);
    const parts = { ...machine, settings, log, secrets };
    const sidecar = settings.keepRenewing ? new Sidecar(parts) : undefined;
    return await serve({ ...parts, sidecar, until: clock.now() + settings.timeoutMs });
  } catch (error) {
    if (!(error instanceof EndError)) throw error;
    log.error({}, error.message);
    writeTermination(encodeEnd(error));
    return EXIT.failed;
  }
}

function refuse(
  { clock, writeLine, writeTermination }: Machine,
  problems: readonly Problem[],
  warnings: readonly string[],
): number {
  const log = createLog('warn', clock, writeLine);
  // A misspelt name often explains the problem.
  for (const warning of warnings) log.warn({}, warning);
  for (const { variable, problem } of problems) log.error({ variable }, `${variable} ${problem}`);
  const message = problems.map(({ variable, problem }) => `${variable} ${problem}`).join('; ');
  writeTermination(encodeEnd({ reason: 'bad-settings', message }));
  return EXIT.badSettings;
}

/** What this run of the init container is made of. */
interface Work extends Machine {
  readonly settings: Settings;
  readonly log: Logger;
  readonly secrets: SecretFiles | undefined;
  readonly sidecar: Sidecar | undefined;
  /** When TIMEOUT has passed, on the clock. */
  readonly until: number;
  /** Why the secrets could not be written. */
  failure?: unknown;
  /** The sidecar's exit code, once the token is written. */
  sidecarExit?: Promise<number>;
}

/** @throws EndError */
async function serve(work: Work): Promise<number> {
  const { clock, log, settings, ownAddresses } = work;
  const { mode, timeoutMs, listenAddress, listenPort } = settings;
  const intake = intakeOf(work);
  const addresses = listenAddress === undefined ? ownAddresses() : [listenAddress];
  const now = clock.wallClock();
  const identity = selfSignedCertificate({ addresses, now, validForMs: timeoutMs });
  let pushes = 0;
  let last: Answer | undefined;
  const take = async (push: Push) => {
    pushes += 1;
    const answer = await intake.submit(push);
    if (answer.result !== 'busy' && answer.result !== 'done') last = answer;
    return answer;
  };
  const receiver = new Receiver({ ...work, identity, take });
  try {
    const { address, port } = await receiver.listen(listenAddress, listenPort);
    const pinned = settings.pins !== undefined;
    log.info(
      { address: hostPort(address, port), mode, timeout: formatDuration(timeoutMs), pinned },
      'waiting for the controller to push a wrapped secret_id',
    );
    const end = await intake.outcome();
    await Promise.race([receiver.drained(), pause(clock, FLUSH_MS)]);
    if (end === undefined) {
      throw new EndError('no-credential', timeoutMessage(settings, pushes, last));
    }
    if (end.result !== 'exchanged') throw work.failure ?? new EndError('write-failed', end.reason);
    return (await work.sidecarExit) ?? EXIT.written;
  } finally {
    receiver.close();
  }
}

function intakeOf(work: Work): Intake {
  const { environment, log, sidecar, writeTermination } = work;
  const written = (credential: Credential, target: Target, loggedInAt: number) => {
    if (credential.kind !== 'token') writeTermination(NO_TOKEN);
    else if (sidecar === undefined) writeTermination(tokenMessage(work, credential.token));
    else work.sidecarExit = sidecar.keepValid(credential.token, target, loggedInAt);
  };
  return new Intake({
    ...work,
    targetOf: targets({ ...work, routes: routesOf(environment) }),
    lookUp: ({ push, target }, options) => checkToken(push, target, log, options),
    exchange(job, answerEarly) {
      const writeSecrets = (login: ClientToken) => deliverSecrets(work, job, login, answerEarly);
      return deliver({ ...work, written, writeSecrets }, job);
    },
  });
}

/** Tells the controllers which token to keep alive, and what expires when. */
function tokenMessage({ settings, secrets }: Work, login: ClientToken): string {
  const { token, accessor, leaseDurationSeconds: ttlSeconds } = login;
  const { shortestMs = Infinity, hasLeases = false } = secrets?.lifetimes() ?? {};
  const isWritten = settings.writeToken || settings.tokenFile !== undefined;
  return encodeToken({
    accessor: sanitize(accessor, [token]),
    ttlSeconds,
    secretTtlSeconds:
      shortestMs === Infinity ? undefined : Math.max(0, Math.round(shortestMs / 1_000)),
    use: isWritten ? undefined : hasLeases ? 'leases' : 'none',
  });
}

/** Goes on until TIMEOUT, and answers the push before that if Vault is away for longer than a push can wait. */
async function deliverSecrets(
  work: Work,
  { push, target, deadlineAt }: Job,
  login: ClientToken,
  answerEarly: (answer: Answer) => void,
): Promise<void> {
  const { clock, takeStop, secrets, until } = work;
  if (secrets === undefined) return;
  const cancel = clock.callAt(deadlineAt, () => {
    const reason =
      'Vault has not returned the secrets yet: the init container will retry until its TIMEOUT';
    answerEarly({ result: 'vault-unreachable', reason, tokenUsed: true });
  });
  const role = sanitize(push.role ?? target.role ?? 'of the pod');
  try {
    const delivered = secrets.deliver({ vault: target.vault, login, role }, until);
    const endProcess = await Promise.race([delivered, takeStop()]);
    if (endProcess === undefined) return;
    await revoke(work, target.vault, login.token);
    endProcess();
  } catch (error) {
    work.failure = error;
    throw error;
  } finally {
    cancel();
  }
}

function timeoutMessage(
  { timeoutMs, listenPort }: Settings,
  pushes: number,
  last?: Answer,
): string {
  const time = formatDuration(timeoutMs);
  if (last !== undefined) {
    return `no credential after ${time} (TIMEOUT); pushes: ${pushes}, the last answered with ${last.result}: ${last.reason}`;
  }
  return [
    `no push after ${time} (TIMEOUT). Check that`,
    "the pod's annotation pod.boostport.com/vault-approle names a role,",
    "the pod's annotation pod.boostport.com/vault-init-container names this init container,",
    "the controller watches this pod's namespace (kubernetes.watchNamespace) and authorization allows it,",
    'the controller is running and its log shows no problem with this pod or role,',
    `and no network policy blocks the controller from TCP port ${listenPort} of this pod.`,
  ].join(' ');
}
