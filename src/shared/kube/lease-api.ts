import { inBackground } from '../base/background.ts';
import type { Timing } from '../base/clock.ts';
import type { Lease as LeaseObject, Sent, StringMap } from '../wire/kubernetes.ts';
import { MalformedJsonError } from './api/json-stream.ts';
import type { KubeClient, KubeRequest } from './api/kube-client.ts';
import { asKubeError, type KubeError, withRbacHint } from './api/kube-error.ts';
import { decimalVersion, followObjects } from './collections.ts';
import { LEASE_DEADLINE_MS, withLeaseDeadlines } from './lease-deadlines.ts';
import { Retries, type RetryPolicy } from './retries.ts';

/** Reads and writes one Lease. Promises reject with KubeErrors, or the signal's reason. */
export interface LeaseApi<Lease extends LeaseId, Change> {
  /** Reads the current Lease. Undefined if it does not exist. */
  read(signal: AbortSignal): Promise<Lease | undefined>;
  /** Fails with `conflict` if the Lease exists. */
  create(change: Change, signal: AbortSignal): Promise<Lease>;
  /**
   * Compare-and-swap. Fails with `conflict` if the Lease has changed since `of`, and with
   * `notFound` if it is gone.
   */
  update(of: LeaseId, change: Change, signal: AbortSignal): Promise<Lease>;
  /**
   * Reports the Lease at once and after each change. The same state may be reported twice.
   * @param onError called once for each new kind of error, and with undefined when it works again
   */
  follow(
    onChange: (sight: LeaseSight<Lease>) => void,
    onError: (error: KubeError | undefined) => void,
  ): Disposable;
}

type LeaseSpec = NonNullable<LeaseObject['spec']>;

export interface LeaseId {
  readonly uid: string;
  /** metadata.resourceVersion. The greater of two is the newer one. */
  readonly version: string;
}

/** The state of a Lease at one resource version. */
export interface LeaseSight<Lease> {
  /** The resource version at which it was observed. */
  readonly version: string;
  /** Undefined if the Lease does not exist. */
  readonly lease: Lease | undefined;
}

/** Converts between a Lease object and what its users need. */
export interface LeaseKind<Lease extends LeaseId, Change> {
  /** @throws MalformedJsonError without a UID or version, which compare-and-swap needs */
  decode(value: unknown): Lease;
  /** @param now the wall clock, in milliseconds since the Unix epoch */
  content(change: Change, now: number): LeaseContent;
  /** A watch without data for this time (ms) counts as dead. */
  readonly silenceMs: number;
}

export interface LeasePlace {
  readonly namespace: string;
  readonly name: string;
}

/** The parts of a Lease to write. Undefined fields keep their value. */
export interface LeaseContent {
  /** Null removes an annotation. */
  readonly annotations: Readonly<Record<string, string | null | undefined>>;
  readonly spec: Sent<LeaseSpec>;
}

/** A Lease must not go unseen for longer than a second. */
const RETRY: RetryPolicy = { backoff: { baseMs: 100, capMs: 1_000 }, longestMs: 1_000 };

export function createLeaseApi<Lease extends LeaseId, Change>(
  { decode, content, silenceMs }: LeaseKind<Lease, Change>,
  kube: KubeClient,
  place: LeasePlace,
  { clock, random }: Timing,
): LeaseApi<Lease, Change> {
  const client = withLeaseDeadlines(kube, clock);
  const path = `/apis/coordination.k8s.io/v1/namespaces/${encodeURIComponent(place.namespace)}/leases`;
  const one = `${path}/${encodeURIComponent(place.name)}`;
  const rbacRule = `a Role in namespace ${place.namespace} with {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch, create, patch]}`;

  const ask = async (request: KubeRequest): Promise<Lease> => {
    try {
      return decode(await client.json(request));
    } catch (error) {
      throw withRbacHint(error, request.name, rbacRule);
    }
  };
  return {
    async read(signal) {
      try {
        return await ask({ name: 'get the Lease', path: one, signal });
      } catch (error) {
        if (asKubeError(error).kind === 'notFound') return undefined;
        throw error;
      }
    },
    create(change, signal) {
      const value = newLease(place, content(change, clock.wallClock()));
      const body = { contentType: 'application/json', value };
      return ask({ name: 'create the Lease', method: 'POST', path, body, signal });
    },
    update(of, change, signal) {
      const value = leasePatch(of, content(change, clock.wallClock()));
      const body = { contentType: 'application/merge-patch+json', value };
      return ask({ name: 'patch the Lease', method: 'PATCH', path: one, body, signal });
    },
    follow(onChange, onError) {
      const selectors = { fieldSelector: `metadata.name=${place.name}` };
      const leases = { client, name: 'the Lease', path, selectors, decode, rbacRule };
      const following = {
        collection: { ...leases, listDeadlineMs: LEASE_DEADLINE_MS },
        silenceMs,
        retries: new Retries(RETRY, { clock, random }, (report) =>
          onError(report.kind === 'failing' ? report.error : undefined),
        ),
        clock,
        random,
        onChange: ([lease]: readonly Lease[], version: string) => onChange({ version, lease }),
      };
      return inBackground((signal) => followObjects(following, signal));
    },
  };
}

function newLease({ namespace, name }: LeasePlace, content: LeaseContent) {
  const labels = { 'app.kubernetes.io/managed-by': 'kubernetes-vault' };
  // In a new object, the API server would store null as an empty string.
  const present = Object.entries(content.annotations).filter(([, value]) => value !== null);
  const metadata = { namespace, name, labels, annotations: Object.fromEntries(present) };
  return { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec: content.spec };
}

/**
 * A merge patch (RFC 7396), which keeps the labels and annotations of others. The API server rejects it if the UID or
 * version has changed.
 */
function leasePatch({ uid, version }: LeaseId, { annotations, spec }: LeaseContent) {
  return { metadata: { uid, resourceVersion: version, annotations }, spec };
}

/** A Kubernetes MicroTime: RFC 3339 with exactly six digits after the second. For people: no decision reads it. */
export function microTime(epochMs: number): string {
  return new Date(epochMs).toISOString().replace(/Z$/, '000Z');
}

/** @throws MalformedJsonError without a UID or a decimal version, which compare-and-swap needs */
export function leaseFields(value: unknown): LeaseId & { annotations: StringMap; spec: LeaseSpec } {
  const { metadata = {}, spec = {} } = value as LeaseObject;
  const { uid, resourceVersion, annotations = {} } = metadata;
  if (!uid) throw new MalformedJsonError('a Lease without a UID');
  return { uid, version: decimalVersion(resourceVersion), annotations, spec };
}

/**
 * Resource versions are growing integers (KEP-5504) that may not fit a Number, so they are compared
 * as strings.
 */
export function isNewerVersion(version: string, than: string): boolean {
  return version.length === than.length ? version > than : version.length > than.length;
}

/** A request of a state machine, which learns the answer by its number. */
export type LeaseRequest<Change> =
  | { readonly kind: 'read'; readonly request: number }
  | { readonly kind: 'create'; readonly request: number; readonly change: Change }
  /** Compare-and-swap: succeeds only if the Lease still has this uid and version. */
  | {
      readonly kind: 'update';
      readonly request: number;
      readonly of: LeaseId;
      readonly change: Change;
    };

export type LeaseAnswer<Lease> =
  | { readonly kind: 'read'; readonly request: number; readonly lease: Lease | undefined }
  | { readonly kind: 'written'; readonly request: number; readonly lease: Lease }
  /** A write that failed may still have been done. */
  | { readonly kind: 'failed'; readonly request: number; readonly error: KubeError };

/** Sends the request. Resolves with undefined if `signal` has aborted. */
export async function requestLease<Lease extends LeaseId, Change>(
  api: LeaseApi<Lease, Change>,
  asked: LeaseRequest<Change>,
  signal: AbortSignal,
): Promise<LeaseAnswer<Lease> | undefined> {
  const { kind, request } = asked;
  try {
    if (kind === 'read') return { kind, request, lease: await api.read(signal) };
    const lease =
      kind === 'create'
        ? await api.create(asked.change, signal)
        : await api.update(asked.of, asked.change, signal);
    return { kind: 'written', request, lease };
  } catch (error) {
    if (signal.aborted) return undefined;
    return { kind: 'failed', request, error: asKubeError(error) };
  }
}
