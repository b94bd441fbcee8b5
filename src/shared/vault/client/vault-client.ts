import type { Clock } from '../../base/clock.ts';
import type { InTurn } from '../../base/concurrency-limit.ts';
import type { Patience } from '../../base/patience.ts';
import { sanitize } from '../../base/sanitize.ts';
import { Secret } from '../../base/secret.ts';
import { StrictFields } from '../../base/strict-fields.ts';
import { apiUrl, isHeaderText } from '../../wire/vault-address.ts';
import { failover, leavesNode } from './failover.ts';
import { type AgentOptions, type VaultAgents, vaultAgents } from './http-agents.ts';
import { type HttpAnswer, HttpFailure, roundTrip } from './http-round-trip.ts';
import { checkAnswer, errorOfAnswer, FinalVaultError, RetryableVaultError } from './vault-error.ts';

export const DEFAULT_DEADLINE_MS = 10_000;
/** Standbys lag for less. A restored Vault may start to count again, and would refuse an old index for days. */
const INDEX_MS = 10_000;
/** A standby redirects to the active node with these. Method and body stay the same. */
const REDIRECTS: readonly number[] = [301, 302, 307, 308];
/** These answers take about 500 bytes for each mount, and a Vault can have tens of thousands. */
const MOUNT_LISTS: readonly string[] = ['sys/mounts', 'sys/auth', 'sys/internal/ui/mounts'];
const MAX_MOUNT_LIST_MIB = 256;

export interface VaultClientOptions extends Omit<AgentOptions, 'unverified'> {
  /** `http(s)://host:port`, with or without a path before `v1/`. */
  readonly address: string;
  /** Connections to use, instead of ones of its own; what says how to connect has no effect then. */
  readonly agents?: VaultAgents;
  readonly namespace?: string | undefined;
  /** For a gateway in front of Vault, by their names in lower case. Error texts never repeat the values. */
  readonly headers?: ReadonlyMap<string, Secret> | undefined;
  /** Called before each request without a token of its own, so that a new token is used at once. */
  readonly token?: () => Secret | undefined;
  /** Hears how each request has ended. There is no error after a success. */
  readonly onEnd?: (error: unknown, request: VaultRequest) => void;
  /** Hears of a node that failed a request, after another node has served it. */
  readonly onFailover?: (error: RetryableVaultError) => void;
  /** For a command, whose requests are all safe to repeat. It replaces the failover, and each attempt has its own deadline. */
  readonly patiently?: Patience;
}

export interface VaultRequest {
  /** For errors, such as `mint a secret_id for role web`. */
  readonly name: string;
  readonly method: 'GET' | 'POST' | 'DELETE';
  /** Below `v1/`, such as `auth/approle/login`. */
  readonly path: string;
  /** Such as `version=3`. */
  readonly query?: string;
  /** Sent as JSON. Its Secrets are sent in clear, and removed from Vault's error texts. */
  readonly body?: Readonly<Record<string, unknown>>;
  /** Instead of the client's own; `none` sends no X-Vault-Token at all. */
  readonly token?: Secret | 'none' | undefined;
  readonly wrappingTtlSeconds?: number;
  /** Whether a standby that lags behind this client's last answer must not answer: it would not know a new secret_id. */
  readonly upToDate?: boolean;
  /** From `onIndex`: a standby that has not reached it must not answer. Unlike `upToDate`, this never lapses. */
  readonly index?: string | undefined;
  /** Whether a standby of OpenBao that has not reached the index is asked to forward the request to the active node. */
  readonly forwardIfBehind?: boolean;
}

export interface CallOptions {
  /** For the whole call, with a redirect and the attempts at other nodes; 10,000 by default. */
  readonly deadlineMs?: number;
  /** 1 by default, and more for a list of mounts. A command that lists all of Vault's tokens or entities needs more too. */
  readonly maxAnswerMiB?: number;
  /** Limits how many large answers are received at once. The wait for a turn counts toward the deadline. */
  readonly inLargeTurn?: InTurn;
  readonly signal?: AbortSignal;
  /** Gets the Date header of the answer: the time by Vault's clock. */
  readonly onDate?: (date: string) => void;
  /** Gets the X-Vault-Index header of the answer, if there is one: how far Vault's storage has got. */
  readonly onIndex?: (index: string) => void;
}

/** Sends requests to one Vault; the functions beside it make and read them. */
export interface VaultClient {
  /**
   * The body of Vault's 2xx answer.
   * @throws VaultError, or the signal's reason
   */
  send(request: VaultRequest, options?: CallOptions): Promise<string>;
  /** Closes the idle connections, and ends what is under way with `unreachable`. */
  close(): void;
}

/** @throws NoCertificatesError if `ca` holds no certificate */
export function createVaultClient(options: VaultClientOptions, clock: Clock): VaultClient {
  const { address, namespace, onEnd, patiently } = options;
  const agents = options.agents ?? vaultAgents(options);
  const withFailover = failover(clock, options.onFailover);
  const gateway = gatewayHeaders(options.headers);
  let last = { index: '', until: 0 };
  const send = async (request: VaultRequest, callOptions: CallOptions = {}) => {
    const { deadlineMs = DEFAULT_DEADLINE_MS, inLargeTurn, signal, onDate, onIndex } = callOptions;
    const { name, method, path } = request;
    const maxAnswerMiB =
      callOptions.maxAnswerMiB ?? (MOUNT_LISTS.includes(path) ? MAX_MOUNT_LIST_MIB : undefined);
    const token = request.token === 'none' ? undefined : (request.token ?? options.token?.());
    const recent = request.upToDate && clock.now() < last.until ? last.index : undefined;
    const headers = {
      ...gateway.headers,
      ...headersOf(request, token, namespace),
      ...requiring(request.index ?? recent),
    };
    const body = request.body === undefined ? undefined : encodeBody(request.body);
    const secrets = [...secretsOf(request, token), ...gateway.secrets];
    const leaves = (answer: HttpAnswer) => leavesNode(errorOfAnswer(name, answer, secrets, path));
    const call = { method, body, maxAnswerMiB, inLargeTurn, signal, leavesNode: leaves };
    const attempt = async (deadlineAt: number, connectMs: number | undefined) => {
      const sendWith = (more: Readonly<Record<string, string>>) =>
        exchange(request, secrets, urlOf(address, request), (url) => {
          const trip = { ...call, headers: { ...headers, ...more }, url, deadlineAt, connectMs };
          return roundTrip(clock, agents, trip);
        });
      const first = await sendWith({});
      const answer = request.forwardIfBehind && isBehind(first) ? await sendWith(FORWARD) : first;
      const { index, date } = answer;
      if (date !== undefined) onDate?.(date);
      if (index !== undefined) {
        last = { index, until: clock.now() + INDEX_MS };
        onIndex?.(index);
      }
      return checkAnswer(name, answer, secrets, path);
    };
    if (patiently)
      return await patiently((connectMs) => attempt(clock.now() + deadlineMs, connectMs));
    const deadlineAt = clock.now() + deadlineMs;
    return await withFailover(path, deadlineAt, (connectMs) => attempt(deadlineAt, connectMs));
  };
  return {
    async send(request, callOptions) {
      const body = await send(request, callOptions).catch((error: unknown) => {
        onEnd?.(error, request);
        throw error;
      });
      onEnd?.(undefined, request);
      return body;
    },
    close: () => agents.destroy(),
  };
}

/** Sends a request whose answer is a JSON object. Throws as `send` and `parseFields` do. */
export async function ask(
  client: VaultClient,
  request: VaultRequest,
  options?: CallOptions,
): Promise<StrictFields> {
  return parseFields(request.name, await client.send(request, options));
}

/** @throws RetryableVaultError `malformed`, as do the readers of the result */
export function parseFields(request: string, body: string): StrictFields {
  // The HTTP status was a success, so Vault may have carried the request out.
  const malformed = (detail: string) =>
    new RetryableVaultError('malformed', request, detail, { maybeDone: true });
  if (body.trim() === '') throw malformed('the answer is empty');
  return StrictFields.parse('the answer', body, malformed);
}

/** The headers of every request to Vault. */
export function commonHeaders(namespace: string | undefined): Record<string, string> {
  return {
    // A Vault Agent or Proxy between may insist on it, as a guard against forged requests.
    'x-vault-request': 'true',
    ...(namespace === undefined ? {} : { 'x-vault-namespace': namespace }),
  };
}

function gatewayHeaders(given: ReadonlyMap<string, Secret> = new Map()) {
  const revealed = [...given].map(([name, value]) => [name, value.reveal()] as const);
  // A gateway's error may quote a credential without its scheme or its cookie's name, as in `Bearer X` or `session=X`.
  const parts = revealed.flatMap(([, value]) => value.split(/[\s=;,"]+/));
  return {
    headers: Object.fromEntries(revealed),
    secrets: [...given.values(), ...parts.map((part) => new Secret(part))],
  };
}

function headersOf(request: VaultRequest, token: Secret | undefined, namespace?: string) {
  if (token !== undefined && !isHeaderText(token.reveal())) {
    const detail = 'the token contains characters that are not valid in a Vault token';
    throw new FinalVaultError('denied', request.name, detail);
  }
  return {
    accept: 'application/json',
    ...commonHeaders(namespace),
    ...(request.body === undefined ? {} : { 'content-type': 'application/json' }),
    ...(token === undefined ? {} : { 'x-vault-token': token.reveal() }),
    ...(request.wrappingTtlSeconds && { 'x-vault-wrap-ttl': `${request.wrappingTtlSeconds}s` }),
  };
}

/** A standby of OpenBao 2.7 that lags waits for a moment, and then answers 429. One of Vault Enterprise answers 412 at once. */
function requiring(index: string | undefined) {
  if (index === undefined) return {};
  return { 'x-vault-index': index, 'x-vault-inconsistent': 'await-state' };
}

/**
 * By default, Vault answers 400 to this header, even on the active node. So it is sent only after `isBehind`. OpenBao
 * also accepts it as a second value beside `await-state`, but answers 400 if a proxy joins the two with a comma.
 */
const FORWARD = { 'x-vault-inconsistent': 'forward-active-node' };

/** Recognizes a standby of OpenBao that lags, and has not run the request. A rate limit's answer has a text. */
function isBehind({ status, body }: HttpAnswer): boolean {
  return status === 429 && body.trim() === '{"errors":[]}';
}

function urlOf(address: string, { path, query = '' }: VaultRequest): URL {
  const encoded = path.split('/').map(encodeURIComponent).join('/');
  const url = apiUrl(address, encoded);
  url.search = query;
  return url;
}

export function encodeBody(body: Readonly<Record<string, unknown>>): string {
  const revealed = Object.entries(body).map(([name, value]) => [
    name,
    value instanceof Secret ? value.reveal() : value,
  ]);
  return JSON.stringify(Object.fromEntries(revealed));
}

function secretsOf(request: VaultRequest, token: Secret | undefined): Secret[] {
  const inBody = Object.values(request.body ?? {}).filter((value) => value instanceof Secret);
  return token === undefined ? inBody : [token, ...inBody];
}

/** Sends the call, and once more where a redirect points; never from https to http. */
async function exchange(
  { name, path }: VaultRequest,
  secrets: readonly Secret[],
  from: URL,
  sendTo: (url: URL) => Promise<HttpAnswer>,
): Promise<HttpAnswer> {
  const attempt = (url: URL, note = '') =>
    sendTo(url).catch((error: unknown) => {
      if (!(error instanceof HttpFailure)) throw error;
      const { foreign, maybeSent: maybeDone, cause, reason } = error;
      const kind = foreign ? 'malformed' : 'unreachable';
      throw new RetryableVaultError(kind, name, `${error.message}${note}`, {
        cause,
        reason,
        maybeDone,
      });
    });
  const answer = await attempt(from);
  if (!REDIRECTS.includes(answer.status)) return answer;
  const refuse = (problem: string, kind: 'malformed' | 'unavailable' = 'malformed') => {
    const detail = `${from.origin} redirects ${problem}; ${CHECK_REDIRECTS}`;
    return new RetryableVaultError(kind, name, detail);
  };
  const { location = '' } = answer;
  const url = location === '' ? null : URL.parse(location, from.href);
  if (url === null || !['http:', 'https:'].includes(url.protocol)) {
    throw refuse(`to "${sanitize(location, secrets)}", which is not an http or https address`);
  }
  if (from.protocol === 'https:' && url.protocol === 'http:') {
    throw refuse(`from https to http (${url.origin}), which is not followed`);
  }
  const note = `; ${from.origin} redirects there: ${CHECK_REDIRECTS}`;
  const redirected = await attempt(url, note);
  if (!REDIRECTS.includes(redirected.status)) return redirected;
  // During an election, the node that a standby takes for the active one can be a standby too.
  const kind = isStandbyRedirect(redirected, path) ? 'unavailable' : 'malformed';
  throw refuse(`to ${url.origin}, which redirects again`, kind);
}

/**
 * A standby answers 307 with the same path, though it may escape other characters. The redirect for a path such as
 * `a//b`, which a tenant can choose, may be a 307 too, but leads to another path.
 */
function isStandbyRedirect({ status, location = '' }: HttpAnswer, path: string): boolean {
  const [target = ''] = location.split('?');
  try {
    return status === 307 && decodeURIComponent(target).endsWith(`/${path}`);
  } catch {
    return false;
  }
}

/** A standby redirects to the `api_addr` that the active node announces. */
const CHECK_REDIRECTS = "check Vault's api_addr";
