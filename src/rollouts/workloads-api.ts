import { bounded } from '../base/bounded.ts';
import { count, elements, type Fields, fields, text, time } from '../base/json.ts';
import { parseTenantJson } from '../kube/api/json-stream.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { asKubeError } from '../kube/api/kube-error.ts';
import { ANNOTATION } from '../kube/pod-facts.ts';
import { asksForRollouts, type Owner } from './rollout-pod.ts';
import { stampIn } from './versions-annotation.ts';

/** Why a new template would not replace the pods one by one, or may not be set. */
export type Obstacle = 'paused' | 'recreate' | 'on-delete' | 'partition' | 'not-asked';

export interface WorkloadFacts {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly stamp: string;
  /** When a controller set the stamp (ms since the Unix epoch). Undefined if somebody else did. */
  readonly stampedAt: number | undefined;
  readonly obstacle: Obstacle | undefined;
  /** A StatefulSet that replaces no pod while one is not ready, not even that one. */
  readonly isOrdered: boolean;
}

type Kube = Pick<KubeClient, 'json'>;

const ROLLED_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet'];
const FIELD_MANAGER = 'kubernetes-vault';
/** All messages of the guard begin like this. */
const GUARD_SAYS = 'the controllers of kubernetes-vault may change only';
const DRY_RUN = { dryRun: 'All' };
const DEADLINE_MS = 10_000;

export const WORKLOADS_RBAC_RULE =
  '{apiGroups: [apps], resources: [deployments, statefulsets, daemonsets], verbs: [get, patch]}';

export function isSupportedKind({ kind }: Owner): boolean {
  return ROLLED_KINDS.includes(kind);
}

/** @throws KubeError; the signal's reason */
export async function getWorkload(
  kube: Kube,
  owner: Owner,
  signal: AbortSignal,
): Promise<WorkloadFacts> {
  const request = { name: `get a ${owner.kind}`, path: pathOf(owner), deadlineMs: DEADLINE_MS };
  return decodeWorkload(owner, await kube.json({ ...request, parse: parseTenantJson, signal }));
}

/**
 * Whether the API server refuses the controllers a second annotation in this workload, because of the guard. This is a dry
 * run, and changes nothing.
 * @throws KubeError if it is refused for another reason; the signal's reason
 */
export async function isGuarded(kube: Kube, owner: Owner, signal: AbortSignal): Promise<boolean> {
  const change = annotating({ 'pod.boostport.com/guard-check': 'dry run' });
  try {
    await patch(kube, owner, change, DRY_RUN, signal);
    return false;
  } catch (error) {
    if (asKubeError(error).detail.includes(GUARD_SAYS)) return true;
    throw error;
  }
}

/**
 * A dry run of `patchVersionsAnnotation`.
 * @throws KubeError if it would be refused; the signal's reason
 */
export async function dryRunVersionsPatch(
  kube: Kube,
  owner: Owner,
  signal: AbortSignal,
): Promise<void> {
  await patch(kube, owner, annotating({ [ANNOTATION.versions]: 'dry run' }), DRY_RUN, signal);
}

/**
 * Sets the stamp, unless the workload has changed since it was read.
 * @throws KubeError, `conflict` in that case; the signal's reason
 */
export async function patchVersionsAnnotation(
  kube: Kube,
  owner: Owner,
  { resourceVersion, stamp }: Pick<WorkloadFacts, 'resourceVersion' | 'stamp'>,
  signal: AbortSignal,
): Promise<WorkloadFacts> {
  const change = { metadata: { resourceVersion }, ...annotating({ [ANNOTATION.versions]: stamp }) };
  return decodeWorkload(owner, await patch(kube, owner, change, {}, signal));
}

function annotating(annotations: Readonly<Record<string, string>>): Fields {
  return { spec: { template: { metadata: { annotations } } } };
}

function patch(
  kube: Kube,
  owner: Owner,
  value: Fields,
  query: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<unknown> {
  return kube.json({
    name: `patch a ${owner.kind}`,
    method: 'PATCH',
    path: pathOf(owner),
    query: { fieldManager: FIELD_MANAGER, ...query },
    body: { contentType: 'application/merge-patch+json', value },
    parse: parseTenantJson,
    deadlineMs: DEADLINE_MS,
    signal,
  });
}

/** The name is from a pod's ownerReferences, where it can be any text. A URL would resolve `.` and `..`. */
function pathOf({ namespace, kind, name }: Owner): string {
  const segment = encodeURIComponent(name.toWellFormed().replace(/^\.+$/, '-'));
  return `/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${segment}`;
}

function decodeWorkload({ kind }: Owner, json: unknown): WorkloadFacts {
  const [metadata, spec] = [fields(fields(json)['metadata']), fields(fields(json)['spec'])];
  const template = fields(fields(spec['template'])['metadata']);
  const managers = elements(metadata['managedFields']).map(fields);
  return bounded({
    uid: text(metadata['uid']) ?? '',
    resourceVersion: text(metadata['resourceVersion']) ?? '',
    stamp: stampIn(template),
    stampedAt: time(managers.find(({ manager }) => manager === FIELD_MANAGER)?.['time']),
    obstacle: obstacleIn(spec, template),
    isOrdered: kind === 'StatefulSet' && spec['podManagementPolicy'] !== 'Parallel',
  });
}

function obstacleIn(spec: Fields, template: Fields): Obstacle | undefined {
  const { type, rollingUpdate } = fields(spec['strategy'] ?? spec['updateStrategy']);
  if (!asksForRollouts(template)) return 'not-asked';
  if (type === 'Recreate') return 'recreate';
  if (type === 'OnDelete') return 'on-delete';
  if (count(fields(rollingUpdate)['partition'])) return 'partition';
  return spec['paused'] === true ? 'paused' : undefined;
}
