import { type KubeError, refusalError } from '../../../src/shared/kube/api/kube-error.ts';

/** What the client throws if the controllers may not list a resource. The user's name pushes the verb out of the error's detail. */
export function deniedList(resource: string): KubeError {
  const group = resource === 'poddisruptionbudgets' ? 'policy' : '';
  const user = `system:serviceaccount:${'n'.repeat(63)}:${'a'.repeat(100)}`;
  const message = `${resource} is forbidden: User "${user}" cannot list resource "${resource}" in API group "${group}" in the namespace "shop"`;
  return refusalError(`list ${resource}`, { code: 403, status: { message } });
}
