/** What a rule is given, and the parts of it that several rules read. */

import type { PlannedFile } from '../../../../pod/secrets/plan/planned-file.ts';
import { fields, text } from '../../../../shared/base/json.ts';
import type { Group } from '../../../../shared/wire/access.ts';
import {
  ANNOTATION,
  ANNOTATION_PREFIX,
  AUTHORS_ANNOTATIONS,
} from '../../../../shared/wire/annotations.ts';
import type { ConfigMap } from '../../../../shared/wire/kubernetes.ts';
import { EXAMPLE_FOLDER } from '../../../../shared/wire/namespace-folder.ts';
import { LIST_KEY } from '../../../../writer/list.ts';
import type { Admission } from '../../admission/admit.ts';
import type { Origin } from '../../manifests/origins.ts';
import type { ManifestObject } from '../../manifests/shapes.ts';
import type { PodModel } from '../../model/pod-model.ts';
import type { Scope } from '../../model/scope.ts';
import { hasAssumedNamespace, namespaceAssumption, type Target } from '../../model/target.ts';
import { annotationsOf, type Workload } from '../../model/workloads.ts';
import type { PlannedEntry } from '../../model/writer-entries.ts';
import { type Finding, unchecked } from '../finding.ts';
import { ANNOTATIONS_WITH_LINES, type Locator } from '../locator.ts';
import type { OwnFolder } from '../own-folder.ts';

export interface LocatedPod extends Workload, PodModel {
  /** The object that has the pod, as it is in the input. */
  readonly original: ManifestObject;
  readonly locate: Locator;
}

export interface WrittenPod extends LocatedPod, OwnFolder {
  readonly scope: Scope;
  readonly target: Target;
  /** The group whose role and folder the pod gets. */
  readonly group: Group | undefined;
}

export interface Plan {
  readonly files: readonly PlannedFile[];
  /** Set only for a writer of real Secrets. */
  readonly entries?: readonly PlannedEntry[] | undefined;
  /** What the init container would refuse. */
  readonly mistakes: readonly Finding[];
}

export interface PlannedPod extends WrittenPod, Admission, Plan {}

export type Rule = (pod: PlannedPod) => readonly Finding[];

export interface Excerpt {
  /** Such as `the annotation vault-env line 2`. */
  readonly where: string;
  readonly content: string;
  /** Parses the file again, so call it only for a finding. */
  readonly origin: () => Origin | undefined;
}

/** Without the comments. The lines are numbered as in the init container's messages. */
export function linesOf({ pod, locate }: LocatedPod): Excerpt[] {
  return ANNOTATIONS_WITH_LINES.flatMap((key) =>
    (text(annotationsOf(pod)[key]) ?? '')
      .trimStart()
      .split('\n')
      .map((line, index) => ({
        where: `the annotation ${key.slice(ANNOTATION_PREFIX.length)} line ${index + 1}`,
        content: line.trim(),
        origin: () => locate.annotation(key, index + 1),
      }))
      .filter(({ content }) => content !== '' && !content.startsWith('#')),
  );
}

/** The annotations that have a single value, such as vault-refresh. */
export function settingsOf({ pod, locate }: LocatedPod): Excerpt[] {
  return AUTHORS_ANNOTATIONS.flatMap(({ name }) => {
    const key = ANNOTATION_PREFIX + name;
    const content = text(annotationsOf(pod)[key])?.trim();
    return content && !ANNOTATIONS_WITH_LINES.includes(key)
      ? { where: `the annotation ${name}`, content, origin: () => locate.annotation(key) }
      : [];
  });
}

/** The ConfigMap that vault-templates names, if the input has it. */
export function configMapOf({ pod, configMaps }: LocatedPod): ConfigMap | undefined {
  const name = text(annotationsOf(pod)[ANNOTATION.templates])?.trim();
  return name ? configMaps.get(name) : undefined;
}

export function templatesOf(pod: LocatedPod): Excerpt[] {
  const { metadata, data } = configMapOf(pod) ?? {};
  return Object.entries(fields(data))
    .filter(([key]) => key !== LIST_KEY)
    .map(([key, value]) => ({
      where: `${key} in the ConfigMap ${metadata?.name}`,
      content: text(value) ?? '',
      origin: () => pod.locate.template(key),
    }));
}

/** The sources of a writer's entries. */
export function sourcesOf({ entries = [], locate }: LocatedPod & Pick<Plan, 'entries'>): Excerpt[] {
  return entries.flatMap(({ id, sources }) =>
    (sources instanceof Error ? [] : sources).map(({ key = 'from', text: content, file }) => ({
      where: `${key} in the entry ${id}`,
      content,
      origin: () => locate.output(file.path),
    })),
  );
}

/** Puts the namespace's own folder into a message's example. */
export function withOwnExample(message: string, folder: string): string {
  return message.replace(EXAMPLE_FOLDER, () => `${folder}/`);
}

/** Whether the object was read from a cluster, as by `kubectl get`. */
export function isFromCluster({ metadata }: ManifestObject): boolean {
  return Boolean(metadata?.uid && metadata.resourceVersion);
}

/** A warning of what wasn't checked before a deployment. For a deployed workload, the cluster has already tried that. */
export function untried({ original }: WrittenPod, finding: Finding): Finding {
  return isFromCluster(original)
    ? { ...unchecked(finding.message), origin: finding.origin }
    : finding;
}

/** Whether the pod has an init container, from the policy or of its own. */
export function isServed({ policy, pod }: PlannedPod): boolean {
  return policy.asksUs || ANNOTATION.initContainer in annotationsOf(pod);
}

/** For a pod with a virtual Secret, the verdict on that Secret already covers the namespace and the network. */
export function asksOnlyByAnnotation({ policy, inputs }: PlannedPod): boolean {
  return policy.asksUs && !inputs.environment['SECRET_REFERENCES'];
}

/** For a message that may be wrong in another namespace. A grant for the wrong one would open a team's secret to another team. */
export function inNamespaceOf({ original, target }: WrittenPod, message: string): string {
  return hasAssumedNamespace(original, target)
    ? `${namespaceAssumption(target)}. Otherwise, ${message}`
    : message;
}
