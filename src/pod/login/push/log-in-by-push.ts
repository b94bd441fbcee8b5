import { pause } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { hostPort } from '../../../shared/base/ip.ts';
import type { LogFields } from '../../../shared/base/logger.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Push } from '../../../shared/wire/push.ts';
import { type Answer, withReason } from '../../../shared/wire/push-answer.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { OwnPod } from '../../context/pod.ts';
import type { Credential } from '../../credential/credential-files.ts';
import type { Server } from '../../server/server.ts';
import type { Settings } from '../../settings/settings.ts';
import type { Login } from '../login.ts';
import { checkToken } from './check-token.ts';
import { exchange } from './exchange.ts';
import { forgetMissingControllers, reportMissingControllers } from './missing-controllers.ts';
import { PUSH_PATH, pushEndpoint } from './push-endpoint.ts';
import { type AcceptedPush, PushSelector } from './push-selector.ts';
import { startFetchingRoleId } from './role-id.ts';
import { fixedTarget, targetResolver } from './target.ts';

/** A client that does not read its answer delays the pod by at most this long. */
const FLUSH_TIMEOUT_MS = 2_000;

/**
 * A push gets this answer if its deadline passes while the secrets are still being read. The init container then
 * continues without the controller.
 */
const STILL_READING: Answer = {
  result: 'vault-unreachable',
  reason: 'Vault has not returned the secrets yet: the init container will retry until its TIMEOUT',
  // This tells the controller that the wrapping token in its push has been used up.
  tokenUsed: true,
};

/**
 * Waits for the controller to push a wrapped secret_id, and exchanges it at Vault for the credential. The push is
 * answered only after the files are written, so that the controller learns about a failure to write them.
 * @throws InitError if no push has produced a credential when TIMEOUT expires
 */
export async function logInByPush(pod: OwnPod, server: Server): Promise<Login> {
  const { log, settings } = pod;
  const { mode, serviceAccountLogin } = settings;
  const fixed = fixedTarget(pod);
  const ended = new AbortController();
  using _ = { [Symbol.dispose]: () => ended.abort() };
  // A pod that uses its namespace's role has no VAULT_ROLE_ID, and reads the role_id with its service account.
  const roleId =
    serviceAccountLogin && fixed
      ? startFetchingRoleId(pod, serviceAccountLogin, fixed, ended.signal)
      : settings.roleId;
  const selector = new PushSelector({
    ...pod,
    // The target is the Vault server for a push. There, the push's wrapping token is looked up without being used.
    resolveTarget: targetResolver(pod, fixed),
    lookUp: ({ push, target }, options) => checkToken(push, target, log, options),
  });

  // The number of pushes and the last answer go into the error message if TIMEOUT expires.
  let pushCount = 0;
  let lastAnswer: Answer | undefined;
  const submit = async (push: Push) => {
    pushCount += 1;
    const answer = await selector.submit(push);
    if (answer.result !== 'busy' && answer.result !== 'done') lastAnswer = answer;
    return answer;
  };
  server.serve(PUSH_PATH, pushEndpoint(submit, log));
  const { address, port } = server.address;
  log.info(
    {
      address: hostPort(address, port),
      mode,
      timeout: formatDuration(settings.timeoutMs),
      pinned: settings.fixedVault !== undefined,
    },
    'waiting for the controller to push a wrapped secret_id',
  );

  const earlyExit = Promise.withResolvers<InitError>();
  void pod.missingControllers?.then((evidence) => {
    // A push shows that a controller is running, although the pod can't connect to it.
    const error = pushCount === 0 ? reportMissingControllers(pod, evidence) : undefined;
    if (error !== undefined) earlyExit.resolve(error);
  });

  for (;;) {
    const accepted = await Promise.race([selector.nextAccepted(), earlyExit.promise]);
    if (accepted instanceof InitError) throw accepted;
    if (accepted === undefined) break;
    forgetMissingControllers(pod);
    const outcome = await exchange(pod, { mode, roleId }, accepted);
    if (!('result' in outcome)) return loginFromPush(pod, server, accepted, outcome);
    accepted.finish(outcome);
  }
  await flushAnswers(pod, server);
  throw new InitError('no-credential', {
    text: timeoutMessage(settings, pushCount, lastAnswer),
    mistakes: [{ kind: 'no-controller' }],
  });
}

/** Creates the login for an exchanged push. Reporting its success or failure answers the push. */
function loginFromPush(
  pod: OwnPod,
  server: Server,
  accepted: AcceptedPush,
  credential: Credential,
): Login {
  const { push, target, deadlineAt } = accepted;
  const { vault, address, ca } = target;
  const tokenUsed = credential.kind !== 'wrapped-secret-id';
  const cancelEarlyAnswer =
    pod.secrets && pod.clock.callAt(deadlineAt, () => accepted.answerEarly(STILL_READING));
  const answer = (outcome: Omit<Answer, 'tokenUsed'>) => {
    cancelEarlyAnswer?.();
    accepted.finish({ ...outcome, tokenUsed });
    return flushAnswers(pod, server);
  };
  return {
    credential,
    vault,
    address,
    ca,
    // Messages say "the AppRole NAME", or "the AppRole of the pod" if the name is unknown.
    role: sanitize(push.role ?? target.role ?? 'of the pod'),
    accessors: accessorLogFields(credential, push),
    loggedInAt: pod.clock.now(),
    kubeletVersion: push.kubeletVersion,
    reportSuccess: () => answer({ result: 'exchanged', reason: '' }),
    reportFailure: (diagnosis) => answer({ result: 'write-failed', ...withReason(diagnosis) }),
    reportWait(diagnosis) {
      cancelEarlyAnswer?.();
      accepted.answerEarly({ result: 'write-failed', ...withReason(diagnosis), tokenUsed });
    },
    [Symbol.dispose]: () => target.release(),
  };
}

function flushAnswers({ clock }: OwnPod, server: Server): Promise<void> {
  return Promise.race([server.drained(PUSH_PATH), pause(clock, FLUSH_TIMEOUT_MS)]);
}

function accessorLogFields(credential: Credential, push: Push): LogFields {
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
  { timeoutMs, listenPort, serviceAccountLogin, controllers }: Settings,
  pushCount: number,
  lastAnswer?: Answer,
): string {
  const time = formatDuration(timeoutMs);
  if (lastAnswer !== undefined) {
    return `no credential after ${time} (TIMEOUT); pushes: ${pushCount}, the last answered with ${lastAnswer.result}: ${lastAnswer.reason}`;
  }
  return [
    `no push after ${time} (TIMEOUT). Look for the cause in the pod's earlier Events. If none names it, check that`,
    serviceAccountLogin === undefined
      ? "the pod's annotation pod.boostport.com/vault-approle names a role,"
      : "namespaceRoles is on in the controller's configuration, and includes this namespace,",
    "the pod's annotation pod.boostport.com/vault-init-container names this init container,",
    "the controller watches this pod's namespace (kubernetes.watchNamespace) and authorization allows it,",
    'the controller is running and its log shows no problem with this pod or role,',
    controllers[0] === undefined
      ? `and no network policy blocks the controller from TCP port ${listenPort} of this pod.`
      : `and network policies let the controller reach TCP port ${listenPort} of this pod, or this pod reach DNS and port ${controllers[0].port} of the controller.`,
  ].join(' ');
}
