import { pause } from '../../base/clock.ts';
import { formatDuration } from '../../base/duration.ts';
import { hostPort } from '../../base/ip.ts';
import type { LogFields } from '../../base/logger.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { Push } from '../../wire/push.ts';
import type { Answer } from '../../wire/push-answer.ts';
import { InitError } from '../../wire/termination.ts';
import type { Credential } from '../credential-files.ts';
import type { Login } from '../login.ts';
import type { OwnPod } from '../pod.ts';
import type { Server } from '../server.ts';
import type { Settings } from '../settings.ts';
import { checkToken } from './check-token.ts';
import { exchange } from './exchange.ts';
import { PUSH_PATH, pushEndpoint } from './push-endpoint.ts';
import { type AcceptedPush, PushSelector } from './push-selector.ts';
import { fetchRoleId } from './role-id.ts';
import { targets } from './target.ts';

/** A peer that does not read its answer delays the pod by no more than this. */
const FLUSH_MS = 2_000;

/** The answer if Vault is away for longer than a push can wait. The init container goes on without the controller. */
const STILL_READING: Answer = {
  result: 'vault-unreachable',
  reason: 'Vault has not returned the secrets yet: the init container will retry until its TIMEOUT',
  tokenUsed: true,
};

/**
 * Waits for the controller to push a wrapped secret_id, and exchanges it at Vault. The push gets its answer only when
 * the files are written, so that the controller learns why they are not.
 * @throws InitError if no push has led to a credential when TIMEOUT has passed
 */
export async function logInByPush(pod: OwnPod, port: Server): Promise<Login> {
  const { log, settings } = pod;
  const { mode, account } = settings;
  const roleId = account === undefined ? settings.roleId : fetchRoleId.bind(null, pod, account);
  const selector = new PushSelector({
    ...pod,
    targetOf: targets(pod),
    lookUp: ({ push, target }, options) => checkToken(push, target, log, options),
  });
  let pushes = 0;
  let last: Answer | undefined;
  const submit = async (push: Push) => {
    pushes += 1;
    const answer = await selector.submit(push);
    if (answer.result !== 'busy' && answer.result !== 'done') last = answer;
    return answer;
  };
  port.serve(PUSH_PATH, pushEndpoint(submit, log));
  log.info(
    {
      address: hostPort(port.address.address, port.address.port),
      mode,
      timeout: formatDuration(settings.timeoutMs),
      pinned: settings.pins !== undefined,
    },
    'waiting for the controller to push a wrapped secret_id',
  );
  for (;;) {
    const accepted = await selector.nextAccepted();
    if (accepted === undefined) break;
    const outcome = await exchange(pod, { mode, roleId }, accepted);
    if (!('result' in outcome)) return loginOf(pod, port, accepted, outcome);
    accepted.finish(outcome);
  }
  await flushAnswers(pod, port);
  throw new InitError('no-credential', timeoutMessage(settings, pushes, last));
}

function loginOf(pod: OwnPod, port: Server, accepted: AcceptedPush, credential: Credential): Login {
  const { push, target, deadlineAt } = accepted;
  const { vault, address, ca } = target;
  const tokenUsed = credential.kind !== 'wrapped-secret-id';
  const cancel =
    pod.secrets && pod.clock.callAt(deadlineAt, () => accepted.answerEarly(STILL_READING));
  const answer = (result: Answer['result'], reason: string) => {
    cancel?.();
    accepted.finish({ result, reason, tokenUsed });
    return flushAnswers(pod, port);
  };
  return {
    credential,
    vault,
    address,
    ca,
    role: sanitize(push.role ?? target.role ?? 'of the pod'),
    accessors: accessorsOf(credential, push),
    loggedInAt: pod.clock.now(),
    reportSuccess: () => answer('exchanged', ''),
    reportFailure: (reason) => answer('write-failed', reason),
    [Symbol.dispose]: () => target.release(),
  };
}

function flushAnswers({ clock }: OwnPod, port: Server): Promise<void> {
  return Promise.race([port.drained(PUSH_PATH), pause(clock, FLUSH_MS)]);
}

function accessorsOf(credential: Credential, push: Push): LogFields {
  switch (credential.kind) {
    case 'token': {
      const { accessor, token } = credential.token;
      return { tokenAccessor: sanitize(accessor, [push.token, token]) };
    }
    case 'secret-id': {
      const { accessor, secretId } = credential;
      return { secretIdAccessor: sanitize(accessor, [push.token, secretId]) };
    }
    case 'wrapped-secret-id':
      return {};
  }
}

function timeoutMessage(
  { timeoutMs, listenPort, account }: Settings,
  pushes: number,
  last?: Answer,
): string {
  const time = formatDuration(timeoutMs);
  if (last !== undefined) {
    return `no credential after ${time} (TIMEOUT); pushes: ${pushes}, the last answered with ${last.result}: ${last.reason}`;
  }
  return [
    `no push after ${time} (TIMEOUT). Check that`,
    account === undefined
      ? "the pod's annotation pod.boostport.com/vault-approle names a role,"
      : "namespaceRoles is on in the controller's configuration, and includes this namespace,",
    "the pod's annotation pod.boostport.com/vault-init-container names this init container,",
    "the controller watches this pod's namespace (kubernetes.watchNamespace) and authorization allows it,",
    'the controller is running and its log shows no problem with this pod or role,',
    `and no network policy blocks the controller from TCP port ${listenPort} of this pod.`,
  ].join(' ');
}
