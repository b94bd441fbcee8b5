/** Sends the requests that the caller has allowed, prints their paths, and revokes their leases at the end. */
import type { SecretAnswer } from '../../pod/secrets/read/answer.ts';
import type { RequestedSecret, SecretRequest } from '../../pod/secrets/read/request.ts';
import { endLease } from '../../pod/secrets/refresh/leases.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import { fields, text } from '../../shared/base/json.ts';
import { Secret } from '../../shared/base/secret.ts';
import { isVaultError, vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import { type Caller, isLoggedOut } from '../common/caller/login.ts';
import { type CallerRenderer, isKvRead } from '../common/caller/render.ts';
import { type Consent, missingFlag, type PathFlag } from './guards.ts';

export const NEEDS_POD =
  "it needs the pod's name or address: add --env POD_NAME=VALUE, or the same for POD_IP or HOST_IP";

/** A lease or certificate that the caller has not asked for. A variable of the shell can stand in for it. */
export class NotIssuedError extends InitError {}

interface ReaderDeps {
  readonly caller: Caller;
  readonly consent: Consent;
  /** The folder of the caller's namespace. */
  readonly folder: string;
  readonly say: (line: string) => void;
}

export class GuardedReader implements AsyncDisposable {
  readonly #deps: ReaderDeps;
  /** The requests that may have created a lease, including one that is still under way. */
  readonly #issued: { name: string; answer: Promise<SecretAnswer | undefined> }[] = [];
  #isClosed = false;

  constructor(deps: ReaderDeps) {
    this.#deps = deps;
  }

  async load(requested: RequestedSecret, renderer: CallerRenderer): Promise<void> {
    const { consent, folder, say } = this.#deps;
    const { request } = requested;
    const engine = await renderer.engineOf(request);
    const flag = missingFlag(request, engine, folder, consent);
    if (flag !== undefined) throw this.#refusal(request, flag, renderer);
    if (JSON.stringify(request).includes(UNKNOWN))
      throw new InitError('secret-unusable', NEEDS_POD);
    const isKv = isKvRead(request, engine);
    // A read from an unknown engine might create a lease.
    if (isKv && engine === undefined) throw await renderer.explainUnknownEngine(request);
    if (this.#isClosed) throw new Error('the run was interrupted');
    const name = renderer.nameOf(request);
    say(`${request.args ? 'writing to' : 'reading'} ${name}`);
    const answer = renderer.read(requested);
    if (!isKv) this.#issued.push({ name, answer: answer.catch(() => undefined) });
    await answer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    const { caller, say } = this.#deps;
    const revocations = this.#issued.map(async ({ name, answer: pending }) => {
      const answer = await pending;
      const outcome = answer && (await revoke(caller.access, answer));
      if (outcome) say(`the lease of ${name} ${outcome}`);
    });
    await Promise.all(revocations);
  }

  #refusal(request: SecretRequest, flag: PathFlag, renderer: CallerRenderer): InitError {
    const { folder } = this.#deps;
    const name = renderer.nameOf(request);
    // People paste the advice into a shell, so it must not have a stranger's special characters.
    const isSafe = renderer.isPublic(request) && /^[\w./-]+$/.test(name);
    const remedy = `add ${flag} ${isSafe ? name : 'PATH'}`;
    switch (flag) {
      case '--pass-token':
        return new InitError('secret-denied', `${name} is your own Vault token: add ${flag}`);
      case '--allow-read':
        return new InitError('secret-denied', `${name} is outside ${folder}: ${remedy}`);
      case '--allow-lease':
        return new NotIssuedError('secret-denied', `${name} may create a lease: ${remedy}`);
      case '--allow-write':
        return new NotIssuedError('secret-denied', `${name} takes a write: ${remedy}`);
    }
  }
}

/** Says what has become of the answer's lease or new token, if it has one. */
async function revoke(access: Caller['access'], answer: SecretAnswer): Promise<string | undefined> {
  const { vault, login } = access;
  const leaseId = text(answer.json['lease_id']);
  const token = text(fields(answer.json['auth'])['client_token']);
  const isNewToken = token && token !== login.token.reveal();
  if (!leaseId && !isNewToken) return undefined;
  const request = isNewToken
    ? { path: 'auth/token/revoke-self', token: new Secret(token) }
    : { path: 'sys/leases/revoke', token: login.token, body: { lease_id: leaseId } };
  const path = answer.namespace + request.path;
  const result = await vault
    .send({ ...request, name: 'revoke a lease', method: 'POST', path })
    .catch(vaultFailure);
  if (!isVaultError(result)) return 'is revoked';
  // Vault's default policy can't revoke a lease, but it can renew one for a second.
  const isDenied = result.kind === 'denied';
  if (isDenied && !isNewToken && (await isLoggedOut(access)))
    return "can't be revoked, because Vault no longer accepts your token. If that has expired, the lease has ended with it";
  if (isDenied && (await endLease(access, answer).catch(vaultFailure)) === true)
    return 'ends in a second';
  const reason = isDenied ? `Vault denies ${request.path}` : `the request failed (${result.kind})`;
  const { ms } = answer.lifetime;
  const end = Number.isFinite(ms) ? `expires within ${formatDuration(ms)}` : 'never expires';
  return `is not revoked, because ${reason}. It ${end}`;
}
