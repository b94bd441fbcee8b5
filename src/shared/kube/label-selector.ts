import { text } from '../base/json.ts';
import type { LabelSelector, StringMap } from '../wire/kubernetes.ts';

/** Whether the labels meet each requirement of a selector. An empty selector has none, and so selects everything. */
export function checkRequirements(
  selector: LabelSelector | undefined,
  labels: StringMap,
): { readonly key: string; readonly isMet: boolean }[] {
  const requirements = [
    ...Object.entries(selector?.matchLabels ?? {}).map(([key, value]) => ({
      key,
      operator: 'In',
      values: [value],
    })),
    ...(selector?.matchExpressions ?? []),
  ];
  return requirements.map(({ key: given, operator, values }) => {
    const key = text(given) ?? '';
    const exists = Object.hasOwn(labels, key);
    const isIn = exists && (values ?? []).some((value) => value === labels[key]);
    const isAboutValue = operator === 'In' || operator === 'NotIn';
    const isMet = isAboutValue ? isIn === (operator === 'In') : exists === (operator === 'Exists');
    return { key, isMet };
  });
}
