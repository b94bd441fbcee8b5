import type { AddressInfo } from 'node:net';
import { pause, type Timing } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { hostPort } from '../base/ip.ts';
import { createLog, type Logger } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import { routesOf } from '../vault/client/vault-route.ts';
import type { ClientToken } from '../vault/login.ts';
import type { Answer } from '../wire/answer.ts';
import { EndError, encodeEnd, encodeToken, NO_TOKEN } from '../wire/termination.ts';
import { checkToken } from './check-token.ts';
import {
  type Credential,
  CredentialFileError,
  requireDirectories,
  writeCa,
} from './credential-files.ts';
import { type DeliverParts, deliver } from './exchange.ts';
import type { Files } from './files.ts';
import { Intake, type Job } from './intake.ts';
import { createReceiver, type Receiver } from './receiver.ts';
import { REVOKE_MS } from './renewal.ts';
import { revoke } from './retry.ts';
import type { OpenSecretFiles, SecretFiles } from './secret-files.ts';
import { selfSignedCertificate } from './self-signed-certificate.ts';
import { readSettings, type Settings } from './settings.ts';
import { createSidecar, type Sidecar, type SidecarEnd } from './sidecar.ts';
import { targets } from './target.ts';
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

/** `spent`: the native sidecar exits, to get another token at its next start. */
export const EXIT = { written: 0, failed: 1, badSettings: 2, spent: 3 } as const;
const EXIT_OF: Readonly<Record<SidecarEnd, number>> = {
  revoked: EXIT.written,
  'not-revoked': EXIT.failed,
  spent: EXIT.spent,
};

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
    return await serve(machine, settings, log, secrets);
  } catch (error) {
    const end = endOf(error);
    log.error({}, end.message);
    writeTermination(encodeEnd(end));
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

/** @throws any other error: it is a bug */
function endOf(error: unknown): EndError {
  if (error instanceof EndError) return error;
  if (error instanceof CredentialFileError) return new EndError('write-failed', error.message);
  throw error;
}

/** What this run of the init container is made of. */
interface Work extends Machine {
  readonly settings: Settings;
  readonly log: Logger;
  readonly secrets: SecretFiles | undefined;
  readonly sidecar: Sidecar | undefined;
  /** When TIMEOUT has passed, on the clock. */
  readonly until: number;
  readonly seen: Seen;
}

/** Pushes that failed before TIMEOUT, and why the secrets could not be written. */
interface Seen {
  pushes: number;
  last: Answer | undefined;
  failure: unknown;
}

/** @throws EndError */
async function serve(
  machine: Machine,
  settings: Settings,
  log: Logger,
  secrets: SecretFiles | undefined,
): Promise<number> {
  const { clock } = machine;
  const { mode, timeoutMs, keepRenewing } = settings;
  const until = clock.now() + timeoutMs;
  const seen: Seen = { pushes: 0, last: undefined, failure: undefined };
  const sidecar = keepRenewing ? createSidecar({ ...machine, settings, log, secrets }) : undefined;
  const work = { ...machine, settings, log, secrets, sidecar, until, seen };
  const intake = intakeOf(work);
  const receiver = receiverOf(work, intake);
  try {
    const { address, port } = await listen(receiver, settings);
    const pinned = settings.pins !== undefined;
    log.info(
      { address: hostPort(address, port), mode, timeout: formatDuration(timeoutMs), pinned },
      'waiting for the controller to push a wrapped secret_id',
    );
    const last = await outcome(work, intake);
    await Promise.race([receiver.drained(), pause(clock, FLUSH_MS)]);
    if (last === undefined) throw new EndError('no-credential', timeoutMessage(settings, seen));
    if (last.result !== 'exchanged') {
      throw seen.failure ?? new EndError('write-failed', last.reason);
    }
    return sidecar === undefined ? EXIT.written : EXIT_OF[await sidecar.ended];
  } finally {
    receiver.close();
  }
}

function receiverOf(work: Work, intake: Intake): Receiver {
  const { clock, log, sidecar, secrets, seen } = work;
  const { listenAddress, timeoutMs: validForMs } = work.settings;
  const addresses = listenAddress === undefined ? work.ownAddresses() : [listenAddress];
  return createReceiver({
    identity: selfSignedCertificate({ addresses, now: clock.wallClock(), validForMs }),
    clock,
    log,
    unready: sidecar?.unready,
    expiry: sidecar?.expiry,
    probeApp: secrets?.probeApp,
    async take(push) {
      seen.pushes += 1;
      const answer = await intake.submit(push);
      if (answer.result !== 'busy' && answer.result !== 'done') seen.last = answer;
      return answer;
    },
  });
}

function intakeOf(work: Work): Intake {
  const { settings, log, sidecar, files, environment } = work;
  const written: DeliverParts['written'] = (credential, ...rest) => {
    if (sidecar !== undefined) sidecar.begin(credential, ...rest);
    else work.writeTermination(successMessage(work, credential));
  };
  const caChanged = (ca: string) => {
    try {
      if (settings.writeCa) writeCa(files, settings, ca);
    } catch (error) {
      log.warn({ reason: messageOf(error) }, 'could not write the new CAs for the app');
    }
  };
  return new Intake({
    ...work,
    targetOf: targets({ ...work, routes: routesOf(environment), caChanged }),
    lookUp: ({ push, target }, options) => checkToken(push, target, log, options),
    exchange(job, answerEarly) {
      const writeSecrets = (login: ClientToken) => deliverSecrets(work, job, login, answerEarly);
      return deliver({ ...work, written, writeSecrets }, job);
    },
  });
}

/** Tells the controllers which token to keep alive, and what expires when. */
function successMessage({ settings, secrets }: Work, credential: Credential): string {
  if (credential.kind !== 'token') return NO_TOKEN;
  const { token, accessor, leaseDurationSeconds: ttlSeconds } = credential.token;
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
  { clock, random, log, takeStop, secrets, seen, until }: Work,
  { push, target, deadlineAt }: Job,
  login: ClientToken,
  answerEarly: (answer: Answer) => void,
): Promise<void> {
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
    const revocation = { token: login.token, about: {}, withinMs: REVOKE_MS };
    await revoke({ clock, random, log }, target.vault, revocation);
    endProcess();
  } catch (error) {
    seen.failure = error;
    throw error;
  } finally {
    cancel();
  }
}

/** @throws EndError, if the port is in use, say */
async function listen(receiver: Receiver, settings: Settings): Promise<AddressInfo> {
  const { listenAddress, listenPort } = settings;
  try {
    return await receiver.listen(listenAddress, listenPort);
  } catch (cause) {
    const where = hostPort(listenAddress ?? '', listenPort);
    throw new EndError('no-credential', `cannot listen on ${where}: ${messageOf(cause)}`);
  }
}

/** The final answer; undefined after `until`, when an exchange that is under way may still finish. */
async function outcome({ clock, until, log }: Work, intake: Intake): Promise<Answer | undefined> {
  const { promise: timedOut, resolve } = Promise.withResolvers<undefined>();
  const cancel = clock.callAt(until, () => {
    log.debug({}, 'TIMEOUT has passed: only an exchange that is under way may still finish');
    void intake.idle().then(() => resolve(undefined));
  });
  return await Promise.race([intake.ended, timedOut]).finally(cancel);
}

function timeoutMessage({ timeoutMs, listenPort }: Settings, { pushes, last }: Seen): string {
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
