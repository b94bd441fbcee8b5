/** Decodes what a controller stores about a pod with `vault-on-change: rollout`. */
import { bounded } from '../base/bounded.ts';
import { count, elements, type Fields, fields, text, time } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { findByName } from '../kube/init-facts.ts';
import { ANNOTATION, hasEnded, type PodFacts, roleOf } from '../kube/pod-facts.ts';
import { type ParsedVersionReport, parseVersions } from '../wire/versions.ts';
import type { GrantedVersion } from './granted-paths.ts';
import { readVersionsAnnotation } from './versions-annotation.ts';

/** The workload or other object that controls a pod. A pod without a controller is its own owner. */
export interface Owner {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

/** Times are in milliseconds since the Unix epoch, unless noted otherwise. */
export interface RolloutPod {
  readonly uid: string;
  readonly name: string;
  readonly owner: Owner;
  /** The pod's Vault role, sanitised for the status page. */
  readonly role: string;
  /** The annotation `vault-versions`, which the pod inherited from its template. It shows which rollout created the pod. */
  readonly versionsAnnotation: string;
  readonly createdAt: number;
  readonly isTerminating: boolean;
  /** Undefined while the pod is ready. */
  readonly unreadySince: number | undefined;
  /** The pod is not ready, and one of its containers has failed repeatedly. */
  readonly isCrashing: boolean;
  /** When the init container exited successfully. Undefined until then. */
  readonly initFinishedAt: number | undefined;
  /** The secret versions that the init container listed in its termination message. */
  readonly versionReport: ParsedVersionReport | undefined;
  /** The versions in `versionReport` whose Vault paths the leading controller is allowed to poll for the pod's namespace. */
  readonly grantedVersions: readonly GrantedVersion[];
  /** When this controller first saw `versionReport`, in milliseconds on the monotonic clock. */
  readonly reportSeenAt: number;
}

/** A single restart is common while an app waits for a dependency, so it does not count as crashing. */
const CRASHING_AFTER_RESTARTS = 2;
/** The longest valid name of a workload. The API server accepts any text in ownerReferences, so we cut longer ones. */
const MAX_OWNER_NAME_LENGTH = 253;

/**
 * Decodes the fields that come from the pod itself. The RolloutController adds `grantedVersions` and `reportSeenAt`
 * when it stores the pod. Returns undefined if the pod does not ask for rollouts, or has ended.
 * @param json the `v1` Pod
 */
export function decodeRolloutPod(
  facts: PodFacts,
  json: Fields,
): Omit<RolloutPod, 'grantedVersions' | 'reportSeenAt'> | undefined {
  const metadata = fields(json['metadata']);
  if (!asksForRollouts(metadata) || hasEnded(facts)) return undefined;
  const createdAt = time(metadata['creationTimestamp']) ?? 0;

  const status = fields(json['status']);
  const conditions = elements(status['conditions']).map(fields);
  const ready = conditions.find(({ type }) => type === 'Ready') ?? {};
  const isReady = ready['status'] === 'True';
  const statuses = [status['initContainerStatuses'], status['containerStatuses']].flatMap(elements);

  const initSucceeded = facts.initState.kind === 'ended' && facts.initState.exitCode === 0;
  const stateJson = fields(findByName(facts.initContainer, statuses)?.['state']);
  const { message, finishedAt } = initSucceeded ? fields(stateJson['terminated']) : {};

  return {
    uid: facts.uid,
    name: facts.name,
    owner: bounded(ownerOf(facts, metadata), MAX_OWNER_NAME_LENGTH),
    role: sanitize(roleOf(facts) ?? ''),
    versionsAnnotation: readVersionsAnnotation(metadata),
    createdAt,
    isTerminating: facts.deleting,
    unreadySince: isReady ? undefined : (time(ready['lastTransitionTime']) ?? createdAt),
    isCrashing: !isReady && statuses.map(fields).some(isContainerCrashing),
    // `finishedAt` comes from the node's clock. If that clock is far behind, every new certificate would look due
    // for replacement, so the pod's creation time is the lower limit.
    initFinishedAt: initSucceeded ? Math.max(time(finishedAt) ?? 0, createdAt) : undefined,
    versionReport: parseVersions(text(message) ?? ''),
  };
}

/**
 * Whether the annotation `vault-on-change` is exactly `rollout`. The admission policy that restricts which workloads
 * the controllers may patch accepts no other spelling.
 * @param metadata the metadata of a pod or a pod template
 */
export function asksForRollouts(metadata: Fields): boolean {
  return fields(metadata['annotations'])[ANNOTATION.onChange] === 'rollout';
}

function isContainerCrashing({ ready, restartCount }: Fields): boolean {
  return ready !== true && (count(restartCount) ?? 0) >= CRASHING_AFTER_RESTARTS;
}

/**
 * A Deployment names its ReplicaSets NAME-HASH, and labels their pods with the hash. We derive the Deployment's name
 * from that, so the controllers need no permission to read ReplicaSets.
 */
export function ownerOf({ namespace, name: podName }: PodFacts, metadata: Fields): Owner {
  const references = elements(metadata['ownerReferences']).map(fields);
  const owner = references.find(({ controller }) => controller === true) ?? {};
  const [kind, name, apiVersion] = ['kind', 'name', 'apiVersion'].map((key) => text(owner[key]));
  if (kind === undefined || name === undefined) return { namespace, kind: 'Pod', name: podName };
  // Other API groups also have kinds named StatefulSet, which must not be mistaken for the built-in one.
  if (apiVersion !== 'apps/v1') return { namespace, kind: `${apiVersion} ${kind}`, name };
  const suffix = `-${text(fields(metadata['labels'])['pod-template-hash'])}`;
  return kind === 'ReplicaSet' && name.endsWith(suffix)
    ? { namespace, kind: 'Deployment', name: name.slice(0, -suffix.length) }
    : { namespace, kind, name };
}
