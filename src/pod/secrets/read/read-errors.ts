/**
 * Explains to an operator why a secret cannot be read, and what to do. The messages never quote Vault's error text,
 * which may repeat a secret argument.
 */

import { failedConnection } from '../../../shared/base/connection-problem.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isTimeout, timeoutRemedy } from '../../../shared/base/timeouts.ts';
import {
  DeletedVersionError,
  isEngineError,
  type VaultError,
} from '../../../shared/vault/client/vault-error.ts';
import { type Diagnosis, diagnose } from '../../../shared/wire/diagnosis.ts';
import { mergeDiagnoses } from '../../../shared/wire/merge-failures.ts';
import { hasWildcard } from '../../../shared/wire/mistakes.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import { explainDenial, type LoginInfo, withoutDataSegment } from './denial.ts';
import { type Engine, kvPathOf, pathsToRead, suggestPath } from './engine.ts';
import { needsArguments, type SecretRequest, typedPath } from './request.ts';

/** Thrown when the engine of a secret that a running pod uses has been moved, removed or upgraded. */
export class EngineChangedError extends InitError {
  constructor(path: string, change: string) {
    const advice = 'adapt the path or the template to the engine, and recreate the pod';
    super('secret-unusable', `the engine of ${sanitize(path)} ${change}: ${advice}`);
  }
}

/** Vault's 404 has one of these reasons if the cause is the engine or the path, and not a missing secret. */
const ENGINE_MISMATCHES = [
  {
    reason: 'no-mount',
    change: 'was moved or removed',
    mistake: 'no-engine',
  },
  {
    // This occurs only if the engine cannot be looked up. Otherwise, `data/` is inserted automatically.
    reason: 'needs-data-path',
    change: 'was upgraded to KV version 2',
    mistake: 'needs-data',
  },
] as const;

/**
 * Recognizes a 404 that is caused by the engine. The result has two wordings: `change` for a running pod, and `mistake`
 * for a pod that is starting.
 */
export function engineMismatch({ reason }: VaultError) {
  return ENGINE_MISMATCHES.find((one) => one.reason === reason);
}

/** Returns "did you mean …?" if the path looks copied from the Vault UI, and otherwise ''. */
export function didYouMean(path: string, engine?: Engine): string {
  const suggestion = suggestPath(path, engine);
  return suggestion === undefined ? '' : `did you mean ${sanitize(suggestion)}?`;
}

/**
 * Converts Vault's error into an InitError with advice.
 * @param request the request as the user wrote it in a `FILE = PATH` line or a template, before `data/` was inserted
 */
export function explainReadError(
  error: VaultError,
  request: SecretRequest,
  engine: Engine | undefined,
  loginInfo: LoginInfo,
): InitError {
  const { kind, reason, status } = error;
  const path = typedPath(request);
  const folderHint =
    request.hadTrailingSlash && diagnose({ kind: 'folder-path', path: `${request.path}/` });
  if (kind === 'denied') {
    if (hasWildcard(request.path))
      return new InitError('secret-denied', diagnose({ kind: 'denied-wildcard', path }));
    // The policy covers what is in the pod's folder, but not the folder itself. A grant wouldn't help.
    const isOwnFolder =
      `${withoutDataSegment(request.path, engine)}/` === loginInfo.serviceAccountLogin?.folder;
    if (folderHint && isOwnFolder) return new InitError('secret-denied', folderHint);
    const denial = explainDenial(request, engine, loginInfo);
    const isWriteOnly = engine?.kvVersion === undefined && needsArguments(request);
    const hints = isWriteOnly ? [diagnose({ kind: 'write-only', path })] : [];
    if (folderHint) hints.push(folderHint);
    return new InitError('secret-denied', mergeDiagnoses([...hints, denial]));
  }
  if (error instanceof DeletedVersionError) {
    const kvPath = kvPathOf(pathsToRead(request.path, engine)[0], engine);
    const deleted = kvPath && {
      secret: kvPath.mount + kvPath.name,
      version: String(error.version),
    };
    return new InitError('secret-missing', diagnose({ kind: 'missing-secret', path, ...deleted }));
  }
  if (kind === 'missing') {
    if (folderHint && !engineMismatch(error)) return new InitError('secret-missing', folderHint);
    const suggestion = suggestPath(request.path, engine);
    const mistake = engineMismatch(error)?.mistake ?? 'missing-secret';
    return new InitError('secret-missing', diagnose({ kind: mistake, path, suggestion }));
  }
  if (kind === 'rejected') {
    const wrongMethod = request.args === undefined ? 'write-only' : 'read-only';
    const refusal = reason === 'role-missing' ? 'missing-role' : 'rejected';
    const mistake = status === 405 ? wrongMethod : refusal;
    return new InitError('secret-rejected', diagnose({ kind: mistake, path }));
  }
  if (reason === 'lease-quota')
    return new InitError('secret-rejected', diagnose({ kind: 'lease-quota', path }));
  return new InitError('vault-unavailable', explainOutage(error, path, engine));
}

/** Vault has answered the lookup of the engine, and any engine but KV may be waiting for another system. */
export function explainSlowEngine(path: string, engine: Engine | undefined): Diagnosis | undefined {
  return engine && !engine.kvVersion ? diagnose({ kind: 'engine-timeout', path }) : undefined;
}

function explainOutage(error: VaultError, path: string, engine: Engine | undefined): Diagnosis {
  const { kind, reason, cause } = error;
  if (reason === 'sealed') return { text: 'Vault is sealed: unseal it', cause: 'sealed' };
  const { problem, detail: step } = failedConnection(cause);
  const slowEngine = problem === 'response-timeout' && explainSlowEngine(path, engine);
  if (slowEngine) return slowEngine;
  if (isTimeout(problem)) {
    const advice = timeoutRemedy(problem, 'the pod', 'Vault');
    return { text: `Vault did not deliver ${sanitize(path)}: ${step}; ${advice}`, cause: problem };
  }
  if (reason === 'rate-quota') return diagnose({ kind: 'rate-limit', path });
  if (kind === 'throttled')
    return {
      text: `Vault did not deliver ${sanitize(path)}: too many requests (HTTP 429)`,
      cause: 'throttled',
    };
  return diagnose({ kind: isEngineError(error) ? 'engine-error' : 'no-answer', path });
}
