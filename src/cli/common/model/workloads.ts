/** Finds the pods and pod templates in the objects of a manifest, or of a namespace. */

import { type Fields, fields, isObject, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { namedSecrets } from '../../../shared/kube/named-secrets.ts';
import { annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type {
  KubeObject,
  PodTemplate,
  StringMap,
  VolumeMount,
} from '../../../shared/wire/kubernetes.ts';
import { isMapping, type SetAside, setAsideOddParts } from '../manifests/shapes.ts';
import type { Step } from '../manifests/yaml/lines.ts';
import {
  BUILT_IN_KINDS,
  isCustomResource,
  listKind,
  podPathOf,
  revisionLabelsOf,
} from './kinds.ts';

/** A pod or a pod template. */
export interface Workload {
  /** The workload's name in messages, such as `Deployment shop/web`. */
  readonly title: string;
  /** The kind of the manifest's object, which differs from that of `object` for a custom resource. */
  readonly kind?: string | undefined;
  readonly namespace: string;
  /** The object that the admission policies evaluate. It contains `pod`, or is the pod itself. */
  readonly object: KubeObject;
  readonly pod: PodTemplate;
  /** Where the manifest's object has the pod. */
  readonly podPath: readonly Step[];
  /** The parts of an unexpected shape, which `pod` lacks until they are put back. */
  readonly setAside: SetAside;
}

/**
 * Sets the odd parts of each workload aside, which changes the object. Put them back before you print it.
 * @param defaultNamespace is called only if the object has a workload and names no namespace
 */
export function workloadsIn(object: KubeObject, defaultNamespace: () => string): Workload[] {
  const podPath = podPathOf(object);
  const builtIn = podPath?.reduce<Fields>((outer, key) => fields(outer[key]), fields(object));
  if (podPath && isMapping(builtIn?.['spec'])) {
    const { rest: pod, setAside } = setAsideOddParts('Pod', builtIn, podPath.join('.'));
    return [{ ...identify(object, defaultNamespace), object, pod, podPath, setAside }];
  }
  const templates = nestedMappings(object, '')
    .filter(({ value }) => isPodTemplate(value))
    .flatMap(({ path, steps, value }) => {
      const { rest: pod, setAside } = setAsideOddParts('Pod', value, path);
      if (concernsUs(pod)) return { path, steps, pod, setAside };
      setAside.putBack();
      return [];
    });
  const metadata = { name: nameOf(object), labels: revisionLabelsOf(object) };
  // The admission policies know only the built-in kinds, so each template is wrapped in a Deployment for them.
  return templates.map(({ path, steps, pod, setAside }) => ({
    ...identify(object, defaultNamespace, templates.length > 1 ? ` (${path})` : ''),
    object: { kind: 'Deployment', metadata, spec: { template: pod } },
    pod,
    podPath: steps,
    setAside,
  }));
}

function nameOf({ metadata }: KubeObject): string {
  return text(metadata?.name ?? metadata?.generateName) ?? '';
}

export function titleOf(object: KubeObject, defaultNamespace: string): string {
  return identify(object, () => defaultNamespace).title;
}

function identify(
  object: KubeObject,
  defaultNamespace: () => string,
  suffix = '',
): Pick<Workload, 'title' | 'kind' | 'namespace'> {
  const namespace = text(object.metadata?.namespace) ?? defaultNamespace();
  const title = sanitize(`${text(object.kind)} ${namespace}/${nameOf(object)}${suffix}`);
  return { title, kind: text(object.kind), namespace };
}

/** Also returns a message for each of these annotations that is outside a pod template, where it has no effect. */
export function findWorkloads(
  objects: readonly KubeObject[],
  defaultNamespace: () => string,
  requestAnnotations: readonly string[],
): { readonly workloads: readonly Workload[]; readonly misplaced: readonly string[] } {
  const workloads: Workload[] = [];
  const misplaced: string[] = [];
  for (const object of objects) {
    const found = workloadsIn(object, defaultNamespace);
    workloads.push(...found);
    // For a built-in kind, the admission policy reports such annotations.
    if (found[0]?.object === object) continue;
    // kustomize's commonAnnotations end up on every object, which is harmless. The exception is a custom resource without
    // a pod template, whose operator might pass them on to its pods.
    const mayPassOn = found.length === 0 && isCustomResource(object);
    for (const { path, value } of nestedMappings(object, '')) {
      const key = requestAnnotations.find((one) => one in value);
      const isHarmless = path === 'metadata.annotations' && !mayPassOn;
      if (key === undefined || isHarmless || isPodTemplate(value)) continue;
      misplaced.push(
        `${identify(object, defaultNamespace).title}: ${key} is in ${sanitize(path)}, which is not part of a pod template with containers`,
      );
    }
  }
  return { workloads, misplaced };
}

interface NestedMapping {
  /** The path within the object, such as `spec.tasks[0].template`. */
  readonly path: string;
  readonly steps: readonly Step[];
  readonly value: Fields;
}

/** Lists all mappings nested in a value. It does not look inside pod templates or the object's status. */
function nestedMappings(
  outer: unknown,
  path: string,
  steps: readonly Step[] = [],
): NestedMapping[] {
  const inner: { path: string; step: Step; value: unknown }[] = Array.isArray(outer)
    ? outer.map((value, index) => ({ path: `${path}[${index}]`, step: index, value }))
    : Object.entries(fields(outer)).map(([key, value]) => ({
        path: path === '' ? key : `${path}.${key}`,
        step: key,
        value,
      }));
  return inner
    .filter((child) => child.path !== 'status')
    .flatMap(({ path: innerPath, step, value }) => {
      if (typeof value !== 'object') return [];
      const innerSteps = [...steps, step];
      return [
        ...(isObject(value) ? [{ path: innerPath, steps: innerSteps, value }] : []),
        ...(isPodTemplate(value) ? [] : nestedMappings(value, innerPath, innerSteps)),
      ];
    });
}

function isPodTemplate(value: unknown): boolean {
  return Array.isArray(fields(fields(value)['spec'])['containers']);
}

/**
 * Whether the template has any of our annotations or the injector's, or names a virtual Secret. This keeps
 * things that only look like a pod template, such as a policy engine's pattern, away from our admission policies.
 */
function concernsUs(pod: PodTemplate): boolean {
  const keys = Object.keys(annotationsOf(pod));
  return (
    keys.some((key) => /^(pod\.boostport|vault\.hashicorp)\.com\//.test(key)) ||
    namesSecretFromVault(pod)
  );
}

export function namesSecretFromVault(pod: PodTemplate): boolean {
  return namedSecrets(pod.spec).some((name) => text(name)?.startsWith(FROM_VAULT_PREFIX));
}

export function annotationsOf(pod: PodTemplate): StringMap {
  return pod.metadata?.annotations ?? {};
}

/** The API server fills in a missing name from the deprecated field. */
export function serviceAccountOf({ spec }: PodTemplate): string {
  return text(spec?.serviceAccountName) || text(spec?.serviceAccount) || 'default';
}

/** Such a pod doesn't get the role of its namespace, group or service account. */
export function namesRole(pod: PodTemplate): boolean {
  return annotationsAskingFor('login').some((key) => key in annotationsOf(pod));
}

/**
 * Lists each app of a namespace once: for example a Deployment, but not its ReplicaSets and pods. A custom resource is
 * represented by the objects that it owns.
 * @throws KubeError
 */
export async function listApps(client: KubeClient, namespace: string): Promise<KubeObject[]> {
  const lists = await Promise.all(BUILT_IN_KINDS.map((kind) => listKind(client, kind, namespace)));
  return lists.flat().filter(isTopLevel).map(withoutInjectorChanges);
}

function isTopLevel({ metadata }: KubeObject): boolean {
  return (metadata?.ownerReferences ?? []).every((owner) => podPathOf(owner) === undefined);
}

/**
 * Removes the status annotation, the volumes and the mounts that the Vault Agent Injector has added to a running pod.
 */
function withoutInjectorChanges(object: KubeObject): KubeObject {
  const status = 'vault.hashicorp.com/agent-inject-status';
  if (!(status in annotationsOf(object))) return object;
  // The injector never mounts with a subPath, so such a mount comes from the app's own manifest.
  const isFromManifest = ({ name, subPath }: VolumeMount) =>
    subPath !== undefined || !/^vault-secrets(-custom-\d+)?$/.test(name);
  const withoutAdded = (key: string, value: unknown) => {
    const isList = (key === 'volumes' || key === 'volumeMounts') && Array.isArray(value);
    if (isList) return value.filter(isFromManifest);
    return key === status ? undefined : value;
  };
  return JSON.parse(JSON.stringify(object, withoutAdded));
}
