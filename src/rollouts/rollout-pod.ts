/** What a controller keeps of a pod with `vault-on-change: rollout`. */
import { bounded } from '../base/bounded.ts';
import { count, elements, type Fields, fields, text, time } from '../base/json.ts';
import { findByName } from '../kube/init-facts.ts';
import { ANNOTATION, hasEnded, type PodFacts } from '../kube/pod-facts.ts';
import { parseVersions, type ReceivedReport } from '../wire/versions.ts';
import { stampIn } from './versions-annotation.ts';

/** A workload, another kind of owner, or a bare pod. */
export interface Owner {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

/** Times are in milliseconds since the Unix epoch. */
export interface RolledPod extends Pick<PodFacts, 'uid' | 'namespace' | 'name'> {
  readonly owner: Owner;
  /** That of the template from which the pod was made. */
  readonly stamp: string;
  readonly createdAt: number;
  readonly isLeaving: boolean;
  /** Undefined while the pod is ready. */
  readonly unreadySince: number | undefined;
  /** It is not ready, and one of its containers has failed repeatedly. */
  readonly isCrashing: boolean;
  /** When the init container ended. Undefined until it has written the secrets. */
  readonly servedAt: number | undefined;
  readonly report: ReceivedReport | undefined;
}

export interface PodInRollouts extends PodFacts {
  readonly rolled?: RolledPod;
}

/** One restart is common while an app waits for something that it needs. */
const RESTARTS_OF_A_CRASH = 2;
/** Of a workload. The API server accepts any text as an owner's kind and name. */
const LONGEST_NAME = 253;

/** Adds what rollouts need to the facts of a pod that asks for them. */
export function withRolledPod(facts: PodFacts, json: unknown): PodInRollouts {
  const [metadata, status] = [fields(fields(json)['metadata']), fields(fields(json)['status'])];
  if (!asksForRollouts(metadata) || hasEnded(facts)) return facts;
  const { uid, namespace, name, container, initContainer } = facts;
  const createdAt = time(metadata['creationTimestamp']) ?? 0;
  const conditions = elements(status['conditions']).map(fields);
  const ready = conditions.find(({ type }) => type === 'Ready') ?? {};
  const isReady = ready['status'] === 'True';
  const statuses = [status['initContainerStatuses'], status['containerStatuses']].flatMap(elements);
  const ours = findByName(initContainer, statuses);
  const isServed = container.kind === 'ended' && container.exitCode === 0;
  const { message, finishedAt } = isServed ? fields(fields(ours?.['state'])['terminated']) : {};
  const rolled = {
    uid,
    namespace,
    name,
    owner: bounded(ownerOf(facts, metadata), LONGEST_NAME),
    stamp: stampIn(metadata),
    createdAt,
    isLeaving: facts.deleting,
    unreadySince: isReady ? undefined : (time(ready['lastTransitionTime']) ?? createdAt),
    isCrashing: !isReady && statuses.map(fields).some(keepsFailing),
    // On a node whose clock is far behind, each new certificate would be due at once.
    servedAt: isServed ? Math.max(time(finishedAt) ?? 0, createdAt) : undefined,
    report: parseVersions(text(message) ?? ''),
  };
  return { ...facts, rolled };
}

/** Of a pod or a template. As strict as the guard. */
export function asksForRollouts(metadata: Fields): boolean {
  return fields(metadata['annotations'])[ANNOTATION.onChange] === 'rollout';
}

function keepsFailing({ ready, restartCount }: Fields): boolean {
  return ready !== true && (count(restartCount) ?? 0) >= RESTARTS_OF_A_CRASH;
}

/** A Deployment names its ReplicaSets NAME-HASH, and labels their pods with the hash. That saves the right to read them. */
export function ownerOf({ namespace, name: pod }: PodFacts, metadata: Fields): Owner {
  const references = elements(metadata['ownerReferences']).map(fields);
  const owner = references.find(({ controller }) => controller === true) ?? {};
  const [kind, name, apiVersion] = ['kind', 'name', 'apiVersion'].map((key) => text(owner[key]));
  if (kind === undefined || name === undefined) return { namespace, kind: 'Pod', name: pod };
  // Other projects have a StatefulSet of their own.
  if (apiVersion !== 'apps/v1') return { namespace, kind: `${apiVersion} ${kind}`, name };
  const suffix = `-${text(fields(metadata['labels'])['pod-template-hash'])}`;
  return kind === 'ReplicaSet' && name.endsWith(suffix)
    ? { namespace, kind: 'Deployment', name: name.slice(0, -suffix.length) }
    : { namespace, kind, name };
}
