/** Which ResourceQuotas would refuse a pod, as in `pkg/quota/v1/evaluator/core/pods.go` of Kubernetes. */

import type { PodSpec, PodStatus, ResourceQuota } from '../wire/kubernetes.ts';
import { quantity } from './quantity.ts';

/** Most pods have none of these fields. */
export interface QuotaUse {
  /** Besides those of every pod, such as `requests.nvidia.com/gpu`. */
  readonly resources?: readonly string[];
  readonly priorityClass?: string;
  readonly hasDeadline?: true;
  readonly isBestEffort?: true;
  /** The replacement needs more CPU and memory than the pod frees. */
  readonly grows?: boolean;
}

/** A quota for CPU or memory refuses a pod that doesn't specify them. */
const OF_EVERY_POD = /^((count\/)?pods|((requests|limits)\.)?(cpu|memory))$/;
const CPU_OR_MEMORY = /^((requests|limits)\.)?(cpu|memory)$/;

/** Unlike its template, a pod also shows what a LimitRange or a webhook adds. */
export function decodeQuotaUse(spec: PodSpec, status: PodStatus): QuotaUse {
  const { initContainers, containers, overhead, priorityClassName } = spec;
  const namesIn = (prefix: string, amounts: object | undefined) =>
    Object.entries(amounts ?? {}).flatMap(([name, amount]) =>
      String(amount) === '0' ? [] : `${prefix}.${name}`,
    );
  const names = [spec, ...(initContainers ?? []), ...(containers ?? [])]
    .flatMap(({ resources }) => [
      ...namesIn('requests', resources?.requests),
      ...namesIn('limits', resources?.limits),
    ])
    .concat(namesIn('requests', overhead))
    .filter((name) => !OF_EVERY_POD.test(name));
  return {
    ...(names.length > 0 && { resources: [...new Set(names)] }),
    ...(priorityClassName && { priorityClass: priorityClassName }),
    ...(spec.activeDeadlineSeconds !== undefined && { hasDeadline: true }),
    ...(status.qosClass === 'BestEffort' && { isBestEffort: true }),
  };
}

/** A quota that is only full has room again once the pod is gone, unless the replacement is larger. */
export function refusesReplacement(quota: ResourceQuota, use: QuotaUse): boolean {
  const { hard = {}, used = {} } = quota.status ?? {};
  const isUsed = (name: string) =>
    OF_EVERY_POD.test(name) ||
    use.resources?.some((one) => [name, `requests.${name}`].includes(one));
  const lacksRoom = (name: string) => {
    const free = quantity(String(hard[name])) - quantity(String(used[name] ?? 0));
    return use.grows && CPU_OR_MEMORY.test(name) ? free <= 0 : free < 0;
  };
  return covers(quota, use) && Object.keys(hard).filter(isUsed).some(lacksRoom);
}

function covers({ spec }: ResourceQuota, use: QuotaUse): boolean {
  const { priorityClass = '', hasDeadline = false, isBestEffort = false } = use;
  const scopes: Readonly<Record<string, boolean>> = {
    Terminating: hasDeadline,
    NotTerminating: !hasDeadline,
    BestEffort: isBestEffort,
    NotBestEffort: !isBestEffort,
    PriorityClass: priorityClass !== '',
  };
  // In doubt, any other scope covers the pod.
  const isInScope = (name: string) => scopes[name] ?? true;
  const isSelected = (spec?.scopeSelector?.matchExpressions ?? []).every(
    ({ scopeName, operator, values }) => {
      const isMatch = values?.length ? values.includes(priorityClass) : isInScope(scopeName);
      return operator === 'In' || operator === 'Exists' ? isMatch : !isMatch;
    },
  );
  return isSelected && (spec?.scopes ?? []).every(isInScope);
}
