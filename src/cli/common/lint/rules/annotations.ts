/** The rules for the names, places and values of annotations. */

import { isPresent, text } from '../../../../shared/base/json.ts';
import { nearestName } from '../../../../shared/base/nearest-name.ts';
import {
  ANNOTATION,
  ANNOTATION_PREFIX,
  AUTHORS_ANNOTATIONS,
  annotationsAskingFor,
} from '../../../../shared/wire/annotations.ts';
import type { StringMap } from '../../../../shared/wire/kubernetes.ts';
import type { Admission } from '../../admission/admit.ts';
import { originOf } from '../../manifests/origins.ts';
import { isMapping, type ManifestObject } from '../../manifests/shapes.ts';
import { APP_KINDS, isCustomResource, podPathOf } from '../../model/kinds.ts';
import { annotationsOf } from '../../model/workloads.ts';
import { type Place, placesIn } from '../../references/places.ts';
import { isRelease, VALUES_FIELDS } from '../../references/releases.ts';
import { type Finding, mistake, note, unchecked, warning } from '../finding.ts';
import { MAY_CHANGE } from '../unrendered/placeholders.ts';
import { isServed, type PlannedPod, untried, type WrittenPod, withOwnExample } from './rule.ts';

const REQUESTS = annotationsAskingFor('login', 'secrets', 'references');
const LOGINS = annotationsAskingFor('login');

export function notStrings({ pod }: WrittenPod): Finding[] {
  return Object.entries<unknown>(annotationsOf(pod)).flatMap(([key, value]) => {
    if (!key.startsWith(ANNOTATION_PREFIX) || !isPresent(value) || typeof value === 'string')
      return [];
    // Another tool may still turn a number or a boolean into a string.
    if (!(isMapping(value) || Array.isArray(value)))
      return warning('not-a-string', `${key} must be a string: put its value in quotes`);
    return notAString(key, value);
  });
}

export function notAString(key: string, collection: object): Finding {
  return mistake(
    'not-a-string',
    `${key} is a ${Array.isArray(collection) ? 'list' : 'map'}, but must be a string: write | after the colon, and below it lines such as NAME = ./db#password`,
  );
}

/** Finds the annotations that ask for something, wherever they are in the object. A selector asks for nothing. */
function requestsIn(
  object: unknown,
): ({ key: string } & Pick<Place, 'path' | 'steps' | 'value'>)[] {
  return placesIn(object, (_, step) => typeof step === 'string' && REQUESTS.includes(step))
    .map(({ path, steps, value }) => {
      const start = path.lastIndexOf(ANNOTATION_PREFIX);
      return {
        key: path.slice(start),
        path: path.slice(0, start).replace(/\.$/, ''),
        steps,
        value,
      };
    })
    .filter(({ path }) => !/^status\b|selector/i.test(path));
}

export function misplacedAnnotations(planned: PlannedPod): Finding[] {
  const { original, pod, warnings, locate } = planned;
  const podPath = podPathOf(original);
  // In a custom resource, they may belong to another of its pods.
  if (podPath === undefined) return [];
  const rightPath = [...podPath, 'metadata.annotations'].join('.');
  // A copy of the pod's own annotation is harmless, as from kustomize's commonAnnotations.
  const misplaced = requestsIn(original).filter(
    ({ key, path, value }) => path !== rightPath && value !== annotationsOf(pod)[key],
  );
  // The policy also knows the annotations that ask for nothing, but looks only at those of the workload itself.
  if (misplaced.length === 0)
    return warnings.misplacedAnnotations.map((one) => warning('misplaced-annotation', one));
  return misplaced.map(({ key, path, steps }) => {
    const mayBeMeant =
      (isServed(planned) && warnings.misplacedRequests.length === 0) ||
      key in annotationsOf(pod) ||
      (LOGINS.includes(key) && path.endsWith('labels'));
    return (mayBeMeant ? warning : mistake)(
      'misplaced-annotation',
      `${key} is misplaced, and has no effect ${path ? `in ${path}` : 'beside metadata'}: move it to the map ${rightPath}`,
      locate.field(steps),
    );
  });
}

/** For an object in which no pod was found. In a release's values, an annotation is where it belongs. */
export function annotationsWithoutPod(object: ManifestObject): Finding[] {
  const isApp = APP_KINDS.includes(text(object.kind) ?? '');
  if (!(isApp || isCustomResource(object))) return [];
  // kustomize's commonAnnotations end up on every object.
  const requests = requestsIn(object)
    .filter(({ path }) => isApp || path !== 'metadata.annotations')
    .filter((one) => !(isRelease(object) && mayReachPod(one)));
  return requests.map(({ key, path, steps }) =>
    warning(
      'not-checked',
      `${key} is ${path ? `in ${path}` : 'beside metadata'}, and not in the annotations of a pod with containers: move it there, or check the chart or kustomization that makes the pod`,
      originOf(object, steps),
    ),
  );
}

function mayReachPod({ path, steps }: Pick<Place, 'path' | 'steps'>): boolean {
  const isInValues = VALUES_FIELDS.some((field) => steps.includes(field));
  return isInValues && /(?<!\b(ingress|service|serviceAccount)\.)annotations$/i.test(path);
}

/** Helm silently ignores a value that the chart doesn't have. */
export function unusedValues(values: unknown, objects: readonly ManifestObject[]): Finding[] {
  const written = requestsIn(values);
  if (written.length === 0) return [];
  const rendered = requestsIn(objects);
  // A chart can pass the annotation on in a string of YAML, such as an Application's values.
  const texts = placesIn(objects, (one) => one.includes(ANNOTATION_PREFIX));
  // The chart may have evaluated a template, so only the text before it is compared.
  const isRendered = (key: string, value: string) => {
    const start = value.replace(/\{\{.*/s, '').trim();
    const isIn = (yaml: string) =>
      [key, ...start.split('\n')].every((part) => yaml.includes(part.trim()));
    return (
      rendered.some((one) => one.key === key && one.value.includes(start)) ||
      texts.some((one) => isIn(one.value))
    );
  };
  return written
    .filter(({ key, value }) => !isRendered(key, value))
    .map(({ key, path }) =>
      warning(
        'unused-value',
        `${key} ${path ? `in ${path}` : 'at the top level'} reaches no pod: check the value's key, and that the part of the chart that uses it is enabled`,
      ),
    );
}

/** A prefix that doesn't resemble ours, as in `example.com/vault-env`. */
const FOREIGN_KEY = /^(?!.*b[ost]{2,5}p).*\//i;
/** A name that resembles one of ours, unlike `app` or `owner`. */
const SIMILAR_KEY = /v[aul]+t|\/(env|secrets?|templates?|(app)?role)$/i;

export function unknownAnnotations(planned: PlannedPod): Finding[] {
  return typoFindings(planned.warnings, annotationsOf(planned.pod), isServed(planned));
}

export function typoFindings(
  { typos, unknownAnnotations, misspeltRequests }: Admission['warnings'],
  annotations: StringMap,
  hasRequest: boolean,
): Finding[] {
  return typos.map(({ key, nearest: hinted }, index) => {
    const remark = unknownAnnotations[index] ?? '';
    if (FOREIGN_KEY.test(key)) return note(remark);
    const name = hinted || nearestAnnotation(key);
    const nearest = name ? `${ANNOTATION_PREFIX}vault-${name}` : '';
    const message = nearest ? `${key} is unknown: the nearest name is ${nearest}` : remark;
    const isTypo = nearest !== '' && SIMILAR_KEY.test(key);
    const hasLines = /=[^=\n]*[/{]/.test(text(annotations[key]) ?? '');
    const losesRequest = isTypo && REQUESTS.includes(nearest) && !hasRequest;
    if (hasLines || losesRequest || misspeltRequests.includes(remark))
      return mistake('unknown-annotation', message);
    return isTypo ? warning('unknown-annotation', message) : note(message);
  });
}

/** The policy has only patterns for the usual misspellings, because CEL can't compute an edit distance. */
function nearestAnnotation(key: string): string | undefined {
  const withoutPrefix = (name: string): string => name.replace(/^(.*\/)?(vault-)?/, '');
  const names = AUTHORS_ANNOTATIONS.map(({ name }) => withoutPrefix(name));
  return nearestName(withoutPrefix(key), names);
}

export function unusablePorts({ pod }: PlannedPod): Finding[] {
  return unusablePort(String(annotationsOf(pod)[ANNOTATION.initPort] ?? ''));
}

/** The policy falls back to the default port, but the controllers refuse the pod. One that needs no push still works. */
export function unusablePort(value: string): Finding[] {
  const port = value.trim();
  const isUsable = /^\d+$/.test(port) && Number(port) >= 1_024 && Number(port) <= 65_535;
  if (isUsable || port === '' || MAY_CHANGE.test(port)) return [];
  return [warning('invalid-annotation', 'vault-init-port must be a port from 1024 to 65535')];
}

export function invalidAnnotations({ policy, warnings, folder }: PlannedPod): Finding[] {
  if (!policy.asksUs) return [];
  // The verdict on a virtual Secret explains what is wrong with a reference.
  return [...policy.problems, ...warnings.tooLittleMemory]
    .filter((one) => !policy.referenceProblems.includes(one))
    .map((one) => mistake('invalid-annotation', withOwnExample(one, folder)));
}

export function ignoredAnnotations({ warnings }: PlannedPod): Finding[] {
  if (warnings.unknownAnnotations.length > 0) return [];
  return warnings.ignoredRequest.map((one) => warning('ignored-annotation', one));
}

export function injectorAnnotations(planned: PlannedPod): Finding[] {
  const key = 'vault.hashicorp.com/agent-inject';
  // The check doesn't know whether the namespace has our label, but the Injector would ignore such a request too.
  if (planned.warnings.misplacesInjectorRequest) {
    const message = `the Vault Agent Injector's annotations have no effect outside the pod template: move them there`;
    return [mistake('misplaced-annotation', message)];
  }
  const value = text(annotationsOf(planned.pod)[key]) ?? '';
  if (!/^(1|t|true)$/i.test(value) || isServed(planned)) return [];
  const message =
    "the Vault Agent Injector's annotations were not checked: use kubernetes-vault inject --report";
  return [
    untried(planned, warning('injector-annotations', message, planned.locate.annotation(key))),
  ];
}

export function overriddenVariables({ warnings }: PlannedPod): Finding[] {
  return warnings.overriddenVariables.map((one) => mistake('shadowed-variable', one));
}

export function mountedTemplates({ warnings }: PlannedPod): Finding[] {
  return warnings.mountedTemplates.map((one) => mistake('mounted-template', one));
}

/** A remark is a warning if the app may not get a value. */
export function policyRemarks({ warnings }: PlannedPod): Finding[] {
  const { harmlessAnnotations, expiryWarnings, mountedTemplates } = warnings;
  const haveOwnRule = [...harmlessAnnotations, ...expiryWarnings, ...mountedTemplates];
  return warnings.remarks.flatMap((one) => {
    if (haveOwnRule.includes(one)) return [];
    if (warnings.shadowedVariables.includes(one)) return warning('shadowed-variable', one);
    return warnings.unreadableFiles.includes(one) ? warning('unreadable-file', one) : note(one);
  });
}

export function ownInitContainer({ pod }: PlannedPod): Finding[] {
  if (!(ANNOTATION.initContainer in annotationsOf(pod))) return [];
  return [unchecked("the settings of the pod's own init container were not checked")];
}

/** The sidecars that the admission policy has added are removed by now, so this sees only those that an author has declared. */
export function startupGracePeriod({ pod }: PlannedPod): Finding[] {
  return (pod.spec?.initContainers ?? []).flatMap(({ name, env, startupProbe }) => {
    const has = (variable: string) => env?.some((one) => one.name === variable);
    if (!(has('KEEP_RENEWING') && startupProbe)) return [];
    if (has('STARTUP_GRACE_PERIOD') && startupProbe.terminationGracePeriodSeconds) return [];
    return note(
      `after a restart, the sidecar ${name} revokes nothing until its startup probe has passed, even if the pod is deleted: give that probe terminationGracePeriodSeconds: 1, and set STARTUP_GRACE_PERIOD to 1s`,
    );
  });
}
