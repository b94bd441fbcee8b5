import type { PodName } from './status.ts';

export type Filter = (pod: PodName) => boolean;

/** A pod must match every word: a part of `NAMESPACE/NAME` or of the role, or a whole name as in `role:web`. */
export function parseFilter(text: string): Filter {
  const words = text.toLowerCase().match(/(?:\w+:\s*)?\S+/g) ?? [];
  const tests = words.map(testOf);
  return (pod) => tests.every((test) => test(pod));
}

function testOf(word: string): Filter {
  const [key, wanted] = word.split(/:\s*/);
  if (wanted && key === 'namespace') return (pod) => pod.namespace === wanted;
  if (wanted && key === 'role') return (pod) => pod.role.toLowerCase() === wanted;
  if (wanted && key === 'pod') return (pod) => pod.name === wanted;
  return ({ namespace, name, role }) => `${namespace}/${name} ${role}`.toLowerCase().includes(word);
}
