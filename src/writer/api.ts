/** Reads and patches single objects as the pod's service account. The client in src/shared/kube is too large for a pod. */
import { Agent } from 'node:https';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { type Clock, systemClock } from '../shared/base/clock.ts';
import { failedConnection } from '../shared/base/connection-problem.ts';
import { type HttpOptions, requestText } from '../shared/base/http-request.ts';
import { type Fields, fields, fieldsIn, listOf, text, time } from '../shared/base/json.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { Secret } from '../shared/base/secret.ts';
import { clientTls } from '../shared/base/trust.ts';
import type { Environment, ReadFile } from '../shared/base/user-text.ts';
import { type KubeReason, reasonOfRefusal } from '../shared/wire/api-refusal.ts';
import { RejectedError } from './entry-error.ts';

export const FIELD_MANAGER = 'vault-secrets';

const ONLY_METADATA =
  'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json';
/** A request overrides the host and the path. In a URL, a `..` would be resolved, and could lead to another namespace. */
const HTTPS = new URL('https://kubernetes.default.svc');
const TIMEOUT_MS = 30_000;
const ACCOUNT_REREAD_MS = 1_000;
/** The API server's limit for a request, and so more than any Secret. */
const MAX_ANSWER_BYTES = 3 * 1024 * 1024;

export interface Patch {
  readonly type: 'apply-patch+yaml' | 'merge-patch+json';
  readonly body: object;
}

export interface ApiAnswer {
  readonly status: number;
  /** The object, or the Status that explains a failure. */
  readonly object: Fields;
  /** The API server's time, rounded down to a second, in milliseconds since the Unix epoch. */
  readonly time?: number | undefined;
}

/**
 * Gets an object, or patches it.
 * @param path such as `shop/secrets/db`
 * @param only leaves the rest of the object out of the answer
 * @throws UnavailableError
 */
export type Api = (path: string, patch?: Patch, only?: 'metadata') => Promise<ApiAnswer>;

export class UnavailableError extends Error {}
/** The Secret is no longer as it was when the writer got it. */
export class ConflictError extends Error {}

/** The connections and the credentials for a request. */
export interface ApiAccess {
  options(): Promise<HttpOptions>;
  /** The server has refused the credentials. */
  refused?(): void;
}

/** The kubelet replaces the token and the CA while the pod runs. All connections share the parsed CA. */
function followAccount(environment: Environment, readFile: ReadFile, clock: Clock): ApiAccess {
  const directory =
    environment['KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR'] ??
    '/var/run/secrets/kubernetes.io/serviceaccount';
  let last: { at: number; ca: string; agent: Agent; token: string } | undefined;
  const reread = (at: number) => {
    const ca = readFile(join(directory, 'ca.crt'));
    const agent =
      last?.ca === ca
        ? last.agent
        : new Agent({ keepAlive: true, secureContext: createSecureContext(clientTls({ ca })) });
    return { at, ca, agent, token: readFile(join(directory, 'token')).trim() };
  };
  return {
    async options() {
      if (!last || clock.now() >= last.at + ACCOUNT_REREAD_MS) last = reread(clock.now());
      return { agent: last.agent, headers: { authorization: `Bearer ${last.token}` } };
    },
  };
}

export function connectToApi(
  environment: Environment,
  readFile: ReadFile,
  clock: Clock = systemClock,
): Api {
  return apiWith(followAccount(environment, readFile, clock), environment, clock);
}

export function apiWith(access: ApiAccess, environment: Environment, clock: Clock): Api {
  const { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port } = environment;
  const send: Api = async (path, patch, only) => {
    const force = patch?.type === 'apply-patch+yaml' ? '&force=true' : '';
    const [method, query] = patch
      ? ['PATCH', `?fieldManager=${FIELD_MANAGER}${force}`]
      : ['GET', ''];
    const usual = await access.options();
    const headers = {
      ...usual.headers,
      ...(only && { accept: ONLY_METADATA }),
      ...(patch && { 'content-type': `application/${patch.type}` }),
    };
    const response = await requestText(clock, {
      url: HTTPS,
      options: {
        ...usual,
        hostname,
        port,
        method,
        path: `/api/v1/namespaces/${path}${query}`,
        headers,
      },
      body: patch && JSON.stringify(patch.body),
      deadlineAt: clock.now() + TIMEOUT_MS,
      maxBytes: MAX_ANSWER_BYTES,
    });
    const { status, body } = response;
    if (status === 401) access.refused?.();
    return { status, object: fieldsIn(body), time: time(response.headers.date) };
  };
  return (path, patch, only) =>
    send(path, patch, only).catch((error: unknown) => {
      const { detail } = failedConnection(error);
      throw new UnavailableError(
        `cannot reach the API server at ${hostname}, port ${port}: ${detail}`,
      );
    });
}

/**
 * Returns the object in an answer. Nothing checks that it is a `T`.
 * @param sent the values in the request, in base64
 * @throws ConflictError; UnavailableError or RejectedError, with the API server's reason and none of those values
 */
export function accepted<T>({ status, object }: ApiAnswer, sent: readonly string[] = []): T {
  if (status === 200 || status === 201) return object as T;
  if (status === 409) throw new ConflictError('it has changed since the writer got it');
  const causes = listOf(fields(object['details']), 'causes');
  const mistakes = causes.filter(
    (cause) => !text(cause['message'])?.includes('field is immutable'),
  );
  // With any other mistake, a Secret that is deleted on this advice could not be written again.
  if (causes.length > 0 && mistakes.length === 0) {
    throw new RejectedError(
      'it is immutable, or has another type: correct type in the entry, or delete the Secret to have it written again',
      { cause: 'immutable' },
    );
  }
  // The API server's message about an invalid field can quote a part of its value.
  const invalid = mistakes.flatMap(({ field, reason }) =>
    text(field) ? `${String(field)}: ${String(reason)}` : [],
  );
  const values = sent.flatMap((value) => [value, Buffer.from(value, 'base64').toString()]);
  const reason = sanitize(
    invalid.join(', ') || (text(object['message']) ?? ''),
    values.map((value) => new Secret(value)),
  );
  const refusal = reasonOfRefusal(status, object);
  if (refusal === 'outage')
    throw new UnavailableError(`the API server answered ${status}: ${reason}`);
  const details = detailsOf(status, refusal, mistakes[0] ?? {});
  throw new RejectedError(`the API server answered ${status}: ${reason}`, details);
}

/** Recognizes one of the causes in a Status. */
function detailsOf(
  status: number,
  refusal: KubeReason | undefined,
  { field, reason }: Fields,
): RejectedError['details'] {
  if (status === 413) return { cause: 'too-large' };
  if (refusal === 'quota-exceeded') return { cause: 'quota' };
  if (refusal === 'namespace-terminating') return { cause: 'namespace-terminating' };
  if (reason === 'FieldValueTooLong' && field === 'data') return { cause: 'too-large' };
  return {};
}
