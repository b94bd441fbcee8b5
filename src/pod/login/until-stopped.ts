/** Vault creates a token even if nobody reads the response, so a stop signal must not simply end a login. */
import { pause } from '../../shared/base/clock.ts';
import { REVOKE_TIMEOUT_MS, revoke } from '../base/retry.ts';
import type { LoginRequest, OwnPod } from '../context/pod.ts';

/**
 * Runs `logIn` until a stop signal arrives. If Vault has been asked for a token by then, that token is revoked.
 * @returns the result of `logIn`, or the exit code for the signal
 */
export async function logInUntilStopped<Result>(
  pod: OwnPod,
  stopSignal: Promise<{ readonly exitCode: number }>,
  logIn: (pod: OwnPod) => Promise<Result>,
): Promise<{ readonly result: Result } | { readonly exitCode: number }> {
  const requests: { last?: LoginRequest } = {};
  const onLoginRequest = (request: LoginRequest) => {
    requests.last = request;
  };
  const outcome = await Promise.race([
    logIn({ ...pod, onLoginRequest }).then((result) => ({ result })),
    stopSignal,
  ]);
  if ('result' in outcome || requests.last === undefined) return outcome;
  const { vault, response } = requests.last;
  pod.log.info({}, 'stopping during a login: if it succeeds, its token will be revoked');
  const token = await Promise.race([
    response.catch(() => undefined),
    pause(pod.clock, REVOKE_TIMEOUT_MS),
  ]);
  if (token) await revoke(pod, vault, token);
  return outcome;
}
