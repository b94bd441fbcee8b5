import { X509Certificate } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Patience } from '../../base/patience.ts';
import { parseCertificates } from '../../base/pem.ts';
import { sanitize } from '../../base/sanitize.ts';
import { apiUrl } from '../../wire/vault-address.ts';
import { type AgentOptions, type VaultAgents, vaultAgents } from '../client/http-agents.ts';
import { type HttpAnswer, HttpFailure, isUntrusted, roundTrip } from '../client/http-round-trip.ts';
import { commonHeaders } from '../client/vault-client.ts';
import { errorsIn, retryAfterOf } from '../client/vault-error.ts';
import { reasonOfAnswer } from '../client/vault-reason.ts';

/** Certificates that verify Vault, exactly as they are used and pushed. */
export interface CaBundle {
  readonly pem: string;
  /** SHA-256 in lower-case hex, of each certificate. */
  readonly fingerprints: readonly string[];
  /** Whether each is a CA certificate (CA:TRUE). */
  readonly allCas: boolean;
}

/**
 * The certificates of some PEM texts, each once, in their order.
 * @throws NoCertificatesError if one of the texts holds none, or one that cannot be read
 */
export function caBundle(texts: readonly string[]): CaBundle {
  const certificates = new Map<string, X509Certificate>();
  for (const pem of texts.flatMap(parseCertificates)) {
    const certificate = new X509Certificate(pem);
    certificates.set(certificate.fingerprint256.replaceAll(':', '').toLowerCase(), certificate);
  }
  const all = [...certificates.values()];
  return {
    pem: all.map(String).join(''),
    fingerprints: [...certificates.keys()],
    allCas: all.every(({ ca }) => ca),
  };
}

/** The PKI mounts that hold the CA certificates of Vault itself. */
export interface CaMounts {
  /** `https://host:port`, with or without a path before `v1/`. */
  readonly address: string;
  readonly namespace: string | undefined;
  readonly mounts: readonly string[];
  readonly connection?:
    | Pick<AgentOptions, 'clientCertificate' | 'routes' | 'serverName'>
    | undefined;
  /** Retries each request by itself: a bad node or a rate limit may never let all of them pass in a row. */
  readonly patiently?: Patience;
}

/** The certificates could not be fetched, or must not be used. The message repeats nothing of the response. */
export class CaFetchError extends Error {
  override readonly name = 'CaFetchError';
  /** Whether a later attempt may succeed without a change in Vault. */
  readonly retryable: boolean;

  constructor(problem: string, retryable: boolean, cause?: unknown) {
    super(problem, cause === undefined ? undefined : { cause });
    this.retryable = retryable;
  }
}

class ThrottledCaFetchError extends CaFetchError {
  readonly kind = 'throttled';
  readonly retryAfterMs: number;

  constructor(problem: string, retryAfterMs: number) {
    super(problem, true);
    this.retryAfterMs = retryAfterMs;
  }
}

const DEADLINE_MS = 10_000;

/**
 * Fetches the CA certificates without verifying Vault: sends no token, follows no redirect.
 * Vault API: PKI, "Read issuer certificate" (`GET <mount>/ca/pem`).
 * @throws CaFetchError if a mount returns anything but CA certificates
 */
export function fetchUnverifiedCaBundle(place: CaMounts, clock: Clock): Promise<CaBundle> {
  return fetchOver({ unverified: true }, place, clock);
}

/**
 * Fetches the CA certificates, and then again over a connection that only they verify. Both must be the same,
 * so Vault's own certificate belongs to one of these CAs.
 * @throws CaFetchError
 */
export async function fetchCaBundle(place: CaMounts, clock: Clock): Promise<CaBundle> {
  const delivered = await fetchUnverifiedCaBundle(place, clock);
  const verified = await fetchOver({ ca: delivered.pem }, place, clock);
  if (verified.pem === delivered.pem) return verified;
  const problem = 'the mounts returned different certificates over the verified connection';
  throw new CaFetchError(problem, true);
}

async function fetchOver(trust: AgentOptions, place: CaMounts, clock: Clock): Promise<CaBundle> {
  const agents = vaultAgents({ ...place.connection, ...trust });
  try {
    const texts: string[] = [];
    const { mounts, patiently = (attempt) => attempt(undefined) } = place;
    for (const mount of mounts)
      texts.push(await patiently(() => fetchMount(agents, place, mount, clock)));
    return caBundle(texts);
  } finally {
    agents.destroy();
  }
}

async function fetchMount(agents: VaultAgents, place: CaMounts, mount: string, clock: Clock) {
  const url = apiUrl(place.address, `${mount}/ca/pem`);
  if (url.protocol === 'http:') {
    throw new CaFetchError('an http:// address has no certificate to verify', false);
  }
  const call = { method: 'GET', url, headers: commonHeaders(place.namespace) } as const;
  const leavesNode = ({ status }: HttpAnswer) => status !== 200;
  const deadlineAt = clock.now() + DEADLINE_MS;
  try {
    const answer = await roundTrip(clock, agents, { ...call, deadlineAt, leavesNode });
    if (answer.status !== 200) throw wrongStatus(mount, answer);
    if (caBundle([answer.body]).allCas) return answer.body;
  } catch (error) {
    throw error instanceof CaFetchError ? error : describe(mount, error);
  }
  const problem = `${mount} returns a certificate that is not a CA certificate (CA:TRUE)`;
  throw new CaFetchError(problem, false);
}

function wrongStatus(mount: string, answer: HttpAnswer): CaFetchError {
  const { status } = answer;
  const answers = `${mount}/ca/pem answers with`;
  if (status >= 300 && status < 400) {
    return new CaFetchError(`${answers} a redirect, which is not followed`, true);
  }
  if (status === 429) {
    return new ThrottledCaFetchError(`${answers} HTTP 429, a rate limit`, retryAfterOf(answer));
  }
  const isOfNode = status >= 500;
  if (reasonOfAnswer(status, errorsIn(answer.body) ?? answer.body) === 'sealed') {
    return new CaFetchError(`${answers} HTTP ${status}: Vault is sealed`, true);
  }
  const check = isOfNode ? 'Vault is unsealed and healthy' : `${mount} is the path of a PKI mount`;
  return new CaFetchError(`${answers} HTTP ${status}; check that ${check}`, isOfNode);
}

function describe(mount: string, error: unknown): CaFetchError {
  const words = sanitize(messageOf(error));
  if (!(error instanceof HttpFailure))
    return new CaFetchError(`${mount}/ca/pem ${words}`, false, error);
  if (isUntrusted(error.cause)) {
    const problem = `the certificate of Vault does not verify against what its mounts return (${words})`;
    return new CaFetchError(problem, false, error.cause);
  }
  return new CaFetchError(`${mount}/ca/pem: ${words}`, true, error.cause);
}
