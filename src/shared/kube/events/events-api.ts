import { hash } from 'node:crypto';
import { bounded, shortened } from '../../base/bounded.ts';
import { formatTime } from '../../base/duration.ts';
import { MAX_MESSAGE_LENGTH } from '../../base/explanation.ts';
import type { Logger } from '../../base/logger.ts';
import { SENTENCE_BY_CONTACT } from '../../base/whom-to-ask.ts';
import type { KubeEvent, Sent } from '../../wire/kubernetes.ts';
import type { KubeClient } from '../api/kube-client.ts';
import { asKubeError } from '../api/kube-error.ts';
import { kindOf } from '../workloads/kinds.ts';
import { type EventReason, type EventType, eventType } from './reasons.ts';

/** Text for an Event, which users read with `kubectl describe pod`. */
export interface PodNotice {
  readonly pod: {
    readonly uid: string;
    readonly namespace: string;
    readonly name: string;
    /** For an Event on another object instead, such as `Deployment` or `Secret`. */
    readonly kind?: string;
    /** Needed only for a kind that is neither a workload nor in the core API. */
    readonly apiVersion?: string;
  };
  readonly reason: EventReason;
  /** Notices with the same pod, reason and topic share one Event, which counts them. */
  readonly topic: string;
  /** For what two controllers may both report: with the same pod and `sharedId`, they write one Event. */
  readonly sharedId?: string;
  /** Sanitised. */
  readonly message: string;
  /**
   * `urgent`: sent first, and the first one ignores all rate limits.
   * `patient`: delayed for a few seconds, because the problem may solve itself. A Normal notice
   * of the same pod cancels it, and so does a newer cause of the pod's failure.
   */
  readonly urgency: 'urgent' | 'usual' | 'patient';
}

export interface EventReporterDeps {
  readonly logger: Logger;
  /** Hands an Event to the controller's Event recorder. */
  readonly write: (notice: PodNotice) => void;
}

/** A notice that a new leader may write again. It then updates its predecessor's Event instead of adding a duplicate. */
export function leadersNotice(
  pod: PodNotice['pod'],
  reason: EventReason,
  topic: string,
  message: string,
): PodNotice {
  return { pod, reason, topic, sharedId: `${reason} ${topic}`, message, urgency: 'usual' };
}

export interface EventsApi {
  readonly client: KubeClient;
  /** The component that reports the Events, and its pod if known. */
  readonly source: { readonly component: string; readonly host: string | undefined };
}

export interface Occurrence {
  readonly notice: CompactNotice;
  /** Its first and last occurrence, in milliseconds since the Unix epoch. */
  firstAt: number;
  readonly at: number;
}

/** An Event that has been sent. */
export interface KnownEvent {
  readonly name: string;
  /** Milliseconds since the Unix epoch. */
  readonly firstAt: number;
  count: number;
  exists: boolean;
}

/** For messages about missing permissions. */
export const EVENTS_RBAC_RULE = '{apiGroups: [""], resources: [events], verbs: [create, patch]}';

const MAX_NAME_LENGTH = 253;

declare const isCompact: unique symbol;

/** Only `compacted` creates one. */
export type CompactNotice = PodNotice & { readonly type: EventType; readonly [isCompact]: true };

/** A notice to keep. Its topic and `sharedId` can quote a tenant and are only compared, so their hashes will do. */
export function compacted({ topic, sharedId, ...notice }: PodNotice): CompactNotice {
  const shared = sharedId !== undefined && {
    sharedId: hash('sha256', `${notice.pod.uid} ${sharedId}`),
  };
  const type = eventType(notice.reason);
  const hashed = { ...notice, type, topic: hash('sha256', topic, 'base64url'), ...shared };
  const message = shortenedWarning(hashed.message, MAX_MESSAGE_LENGTH);
  return bounded({ ...hashed, message }, MAX_MESSAGE_LENGTH) as CompactNotice;
}

/** Shortens a warning before the sentence that says whom to ask, so that this sentence and a final command stay whole. */
function shortenedWarning(text: string, longest: number): string {
  if (text.length <= longest) return text;
  const contacts = Object.values(SENTENCE_BY_CONTACT).filter((one) => one !== undefined);
  const at = Math.max(...contacts.map((contact) => text.lastIndexOf(` ${contact}`)));
  const end = at < 0 || text.length - at >= longest ? '' : text.slice(at);
  return shortened(text, longest - end.length) + end;
}

/**
 * Events have whole seconds and are listed by name, so the name orders those of one second: by the
 * millisecond, then by `serial`. Its random end keeps the Events of two controllers apart.
 * A shared Event cannot have a time in its name, and is the last of its second.
 */
export function newEvent(
  { notice, firstAt, at }: Occurrence,
  serial: number,
  random: number,
): KnownEvent {
  const { pod, sharedId } = notice;
  const suffix =
    sharedId === undefined
      ? hex(at, 11) + hex(serial, 6) + hex(random * 16 ** 3, 3)
      : `f${sharedId.slice(0, 19)}`;
  const head = pod.name.slice(0, MAX_NAME_LENGTH - suffix.length - 1).replace(/[-.]+$/, '');
  return { name: `${head}.${suffix}`, firstAt, count: 0, exists: false };
}

function hex(value: number, digits: number): string {
  return Math.floor(value).toString(16).padStart(digits, '0').slice(-digits);
}

/**
 * Creates or updates a `v1` Event (not events.k8s.io: docs/adr/0007).
 * @throws KubeError; the signal's reason
 */
export async function writeEvent(
  { client, source }: EventsApi,
  event: KnownEvent,
  { notice, at }: Occurrence,
  signal: AbortSignal,
): Promise<void> {
  const { namespace, name, uid, kind, apiVersion } = notice.pod;
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`;
  const change: Sent<KubeEvent> = {
    message: notice.message,
    count: event.count,
    lastTimestamp: formatTime(at),
  };
  const patch = async () => {
    const body = { contentType: 'application/merge-patch+json', value: change };
    const one = `${path}/${encodeURIComponent(event.name)}`;
    await client.json({ name: 'patch an Event', method: 'PATCH', path: one, body, signal });
  };
  try {
    if (event.exists) return await patch();
  } catch (error) {
    // Events expire after an hour by default, and are then created again.
    if (asKubeError(error).kind !== 'notFound') throw error;
  }
  const value: Sent<KubeEvent> = {
    metadata: { namespace, name: event.name },
    involvedObject: {
      apiVersion: apiVersion ?? ((kind && kindOf({ kind }).apiVersion) || 'v1'),
      kind: kind ?? 'Pod',
      namespace,
      name,
      // The controllers can't read a Secret's UID, and the Secret may not exist.
      ...(kind !== 'Secret' && { uid }),
    },
    type: notice.type,
    reason: notice.reason,
    source,
    reportingComponent: source.component,
    reportingInstance: source.host,
    firstTimestamp: formatTime(event.firstAt),
    ...change,
  };
  try {
    const body = { contentType: 'application/json', value };
    await client.json({ name: 'create an Event', method: 'POST', path, body, signal });
  } catch (error) {
    // Another controller created it, or an earlier attempt whose response was lost.
    if (asKubeError(error).kind !== 'conflict') throw error;
    await patch();
  }
  event.exists = true;
}
