/** What an operator can do about a secret that cannot be read. Contains nothing of Vault's words, which may repeat an argument. */

import { sanitize } from '../base/sanitize.ts';
import type { VaultError } from '../vault/client/vault-error.ts';
import { EndError } from '../wire/termination.ts';
import { type Engine, pathMeant, pathsToRead } from './engine.ts';
import { needsArguments, policyLine, type SecretRequest } from './request.ts';

/** The engine of a secret that a running pod uses was moved, removed or upgraded. */
export class EngineChangedError extends EndError {
  constructor(path: string, change: string) {
    const advice = 'adapt the path or the template to the engine, and recreate the pod';
    super('secret-unusable', `the engine of ${sanitize(path)} ${change}: ${advice}`);
  }
}

/** Whether no engine is mounted at the path, as opposed to a secret that is missing in its engine. */
export function lacksEngine({ kind, detail }: VaultError): boolean {
  return kind === 'missing' && detail.includes('no handler for route');
}

/** Whether Vault answers, but allows no further lease. */
export function isOverLeaseQuota({ kind, detail }: VaultError): boolean {
  return kind === 'throttled' && detail.includes('lease count quota');
}

/** A question for the start of a message, if the path looks copied from elsewhere; otherwise ''. */
export function didYouMean(path: string, engine?: Engine): string {
  const meant = pathMeant(path, engine);
  return meant === undefined ? '' : `did you mean ${sanitize(meant)}? `;
}

const SEE_LOG = "the init container's log says why";
const ADD_ARGUMENT =
  'takes only writes: add an argument to the line, such as ttl=1h, or an empty one in a template: secret "PATH" ""';

/** @param written the request as the line or the template has it */
export function explainRefusal(
  error: VaultError,
  written: SecretRequest,
  engine: Engine | undefined,
  role: string,
): EndError {
  const { kind, detail } = error;
  const [sent] = written.args === undefined ? pathsToRead(written.path, engine) : [written.path];
  const path = sanitize(sent);
  const question = didYouMean(written.path, engine);
  const isWriteOnly = engine?.kvVersion === undefined && needsArguments(written);
  if (kind === 'denied') {
    const line = policyLine({ ...written, path: sent });
    const hint = isWriteOnly ? `${path} probably ${ADD_ARGUMENT}. ` : question;
    const otherwise = hint && `${hint}Otherwise, `;
    return new EndError(
      'secret-denied',
      `${otherwise}the policy of the AppRole ${role} needs: ${line}`,
    );
  }
  if (kind === 'missing') {
    const problem = lacksEngine(error)
      ? `Vault has no secrets engine at ${path}: correct the path, or enable the engine`
      : `Vault has no secret at ${path}: create it, correct the path, or mark its file [optional]`;
    return new EndError('secret-missing', question + problem);
  }
  if (kind === 'rejected' && detail.startsWith('HTTP 405 ')) {
    const advice =
      written.args === undefined ? ADD_ARGUMENT : 'takes only reads: remove the arguments';
    return new EndError('secret-rejected', `${path} ${advice}`);
  }
  if (kind === 'rejected') {
    return new EndError('secret-rejected', `Vault rejected the request for ${path}: ${SEE_LOG}`);
  }
  if (isOverLeaseQuota(error)) {
    const advice = 'raise the quota (sys/quotas/lease-count), or revoke unused leases';
    return new EndError(
      'secret-rejected',
      `a lease count quota allows no lease for ${path}: ${advice}`,
    );
  }
  const problem = `Vault did not deliver ${path} in time (${kind})`;
  return new EndError('vault-unavailable', `${problem}: ${outageAdvice(error)}`);
}

function outageAdvice({ detail }: VaultError): string {
  if (detail.includes('rate limit quota'))
    return 'raise its rate limit quota (sys/quotas/rate-limit)';
  return detail.startsWith('HTTP 500 ')
    ? `check the engine and the system behind it, such as its database; ${SEE_LOG}`
    : 'check Vault, and the network between it and the pod';
}
