import { time } from '../base/json.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import type { ObjectMeta, Pod, PodStatus } from '../wire/kubernetes.ts';
import { unservedSecretPrefix } from '../wire/policy-protocol.ts';
import { allStatuses } from './containers.ts';
import { decodeInit, type InitFacts, isStartedSidecar, settingIn } from './init-facts.ts';
import { type VariablesOnNode, variablesOnNode } from './kubelet-versions.ts';
import { decodeOurContainer, type OurContainer } from './our-container.ts';
import { hasUnreadableVariables } from './sandbox.ts';
import { type UnservedRequest, unservedRequest } from './unserved-request.ts';

/** The fields of a pod that decide about its credential. */
export interface PodFacts extends InitFacts {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly serviceAccount: string;
  /** The annotation, cleaned but not validated, like the next two. A namespace role defaults to the namespace. */
  readonly approle: string | undefined;
  /** Instead of an AppRole: the role with which the pod logs in by itself. */
  readonly vaultRole?: string;
  readonly initPort: string | undefined;
  readonly phase: string;
  /** Only in the phase Failed: when its last container ended, in milliseconds since the Unix epoch. */
  readonly failedAt?: number;
  readonly ips: readonly string[];
  readonly deleting: boolean;
  readonly hostNetwork: boolean;
  /**
   * A mirror pod: the kubelet creates it from a static manifest. Anyone who controls the node can
   * create one in any namespace.
   */
  readonly mirror: boolean;
  readonly ourContainer?: OurContainer;
  /** The pod has a node, and variables from Vault. */
  readonly variables?: VariablesOnNode;
  /** Our container has written the variables, but the kubelet can't read them, so the app doesn't start. */
  readonly hasUnreadableVariables?: true;
  /** The pod asks for secrets, and has no container that would fetch them. */
  readonly unserved?: UnservedRequest;
  /** The pod has an error in its manifest, and a StatefulSet, which keeps such a pod even after the error is corrected. */
  readonly outlastsCorrection?: true;
  /** The controllers will not keep its token alive, so its secret_id needs no tag. `decodePodWithTokenClaim` sets it. */
  readonly skipsKeepAlive?: true;
  /** What the admission policy has noted, not sanitised, and when the pod was created (since the Unix epoch). */
  readonly warnings?: { readonly text: string; readonly createdAt: number };
}

/** The role that the pod asks for, of whichever login. Not validated. */
export function roleOf(pod: Partial<Pick<PodFacts, 'approle' | 'vaultRole'>>): string | undefined {
  return pod.approle ?? pod.vaultRole;
}

/** The field selector for the pods of which `hasEnded` is false. */
export const NOT_ENDED = 'status.phase!=Succeeded,status.phase!=Failed';

/** False for a pod that is terminating, or whose node does not answer: it may still use its token. */
export function hasEnded({ phase }: PodFacts): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}

/** Our init container has succeeded, or has started as a sidecar. */
export function isServed({ initState }: InitFacts): boolean {
  if (initState.kind === 'ended') return initState.exitCode === 0;
  return initState.kind === 'running' && isStartedSidecar(initState);
}

const MIRROR_ANNOTATION = 'kubernetes.io/config.mirror';

/** Returns undefined without a UID, name or namespace. */
export function decodePod(json: Pod): PodFacts | undefined {
  const { metadata = {}, spec = {}, status = {} } = json;
  const { uid, name, namespace, annotations = {} } = metadata;
  if (!uid || !name || !namespace) return undefined;
  const { assignedRole, ...init } = decodeInit(
    settingIn(annotations[ANNOTATION.initContainer]),
    spec,
    status,
  );
  const approle = settingIn(annotations[ANNOTATION.approle]);
  const vaultRole = approle === undefined ? settingIn(annotations[ANNOTATION.role]) : undefined;
  const isDefault = init.usesNamespaceRole && vaultRole === undefined;
  const unserved = init.initState.kind === 'absent' && unservedRequest(metadata, spec);
  const variables = init.initState.kind !== 'absent' && variablesOnNode(spec);
  const ourContainer = decodeOurContainer(json);
  const isUnreadable = variables && isServed(init) && hasUnreadableVariables(spec, status);
  return {
    uid,
    namespace,
    name,
    serviceAccount: spec.serviceAccountName || spec.serviceAccount || 'default',
    approle: approle ?? (isDefault ? (assignedRole ?? namespace) : undefined),
    ...(vaultRole !== undefined && { vaultRole }),
    initPort: settingIn(annotations[ANNOTATION.initPort]),
    phase: status.phase || 'Unknown',
    ...(status.phase === 'Failed' && { failedAt: endOf(metadata, status) }),
    ips: ips(status),
    deleting: Boolean(metadata.deletionTimestamp),
    hostNetwork: spec.hostNetwork === true,
    mirror: MIRROR_ANNOTATION in annotations,
    ...init,
    ...(ourContainer && { ourContainer }),
    ...(variables && { variables }),
    ...(isUnreadable && { hasUnreadableVariables: true }),
    ...(unserved && { unserved }),
    ...(outlastsCorrection(init, metadata) && { outlastsCorrection: true }),
    ...warningsOf(metadata, unserved ? unserved.reference?.secret : undefined),
  };
}

/** A pod can fail before any container has run, so its creation is the lower limit. */
function endOf({ creationTimestamp }: ObjectMeta, status: PodStatus): number {
  const ends = allStatuses(status).map(({ state }) => time(state?.terminated?.finishedAt) ?? 0);
  return ends.reduce((a, b) => Math.max(a, b), time(creationTimestamp) ?? 0);
}

function outlastsCorrection({ failure }: InitFacts, { ownerReferences }: ObjectMeta): boolean {
  if (failure?.reason !== 'bad-settings' || failure.cause === 'old-kubelet') return false;
  return ownerReferences?.find(({ controller }) => controller)?.kind === 'StatefulSet';
}

/** @param unservedSecret is reported with the missing init container, so the policy's line about it is left out */
function warningsOf(
  metadata: ObjectMeta,
  unservedSecret: string | undefined,
): Pick<PodFacts, 'warnings'> {
  const noted = settingIn(metadata.annotations?.[ANNOTATION.warnings])
    ?.split('\n')
    .filter((line) => !unservedSecret || !line.startsWith(unservedSecretPrefix(unservedSecret)))
    .join('\n');
  if (!noted) return {};
  return { warnings: { text: noted, createdAt: time(metadata.creationTimestamp) ?? 0 } };
}

function ips({ podIP, podIPs }: PodStatus): string[] {
  const all = [podIP, ...(podIPs ?? []).map(({ ip }) => ip)];
  return [...new Set(all.flatMap((ip) => ip || []))];
}

/**
 * What `followPods` reports about the pods in scope. Events about one pod are always in order.
 *
 * Between `sync-started` and `sync-finished`, every pod that exists and has not ended is reported
 * at least once. Pods that were not reported in between no longer exist. A new sync may start
 * before the last one has finished, and replaces it. Until a sync has finished, keep what you know.
 */
export type PodEvent =
  /** All pods are being listed: at the start, and when a watch could not be resumed. */
  | { readonly kind: 'sync-started' }
  /** The current state of a pod that was listed, added or changed. */
  | { readonly kind: 'pod'; readonly facts: PodFacts }
  /** A list has found a pod in the phase Failed. That may have happened long ago, so it is only to be shown, and no reason to act. */
  | { readonly kind: 'failed-earlier'; readonly facts: PodFacts }
  /** A pod was deleted. It may never have been reported before. */
  | { readonly kind: 'gone'; readonly uid: string }
  /** All pods in phase Pending, which may be waiting for a credential, have been reported. */
  | { readonly kind: 'pending-listed' }
  /** All pods have been reported. */
  | { readonly kind: 'sync-finished' };
