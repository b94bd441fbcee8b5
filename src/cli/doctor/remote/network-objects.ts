/** The controllers may not read NetworkPolicies, so the user's kubectl reads them for `doctor pod`. */
import { messageOf } from '../../../shared/base/errors.ts';
import { fieldsIn, listOf } from '../../../shared/base/json.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import type { ControllerFinder } from '../../common/controllers/finder.ts';
import type { DoctorCommand } from '../deps.ts';
import { MAX_LIST_BYTES, readList } from '../pod/network/cluster-objects.ts';

/**
 * Returns the input for `--network-policies`, or undefined if the policies can't be read.
 * @throws Error if the user's own input can't be used
 */
export async function networkObjects(
  { networkPolicies: file }: DoctorCommand,
  finder: ControllerFinder,
  note: (line: string) => void,
): Promise<string | undefined> {
  if (file !== undefined) {
    const items = await readList(file).catch((cause: unknown) => {
      throw new Error(`the input of --network-policies cannot be used: ${messageOf(cause)}`, {
        cause,
      });
    });
    return JSON.stringify({ items });
  }
  const list = async (resource: string) => {
    const json = await finder.kubectl('get', resource, '--all-namespaces', '--output=json');
    return listOf(fieldsIn(json), 'items').map(withoutAnnotations);
  };
  // Without namespaces and Services, the check is only less certain.
  const [policies, namespaces, services] = await Promise.all([
    list('networkpolicies.networking.k8s.io').catch(messageOf),
    list('namespaces').catch(() => []),
    list('services').catch(() => []),
  ]);
  const inputs = Array.isArray(policies)
    ? [
        [...policies, ...namespaces, ...services],
        [...policies, ...namespaces],
      ]
    : [];
  const fitting = inputs
    .map((items) => JSON.stringify({ items }))
    .find((json) => Buffer.byteLength(json) <= MAX_LIST_BYTES);
  if (fitting === undefined)
    note(
      `the NetworkPolicies are not checked: ${Array.isArray(policies) ? 'there are too many' : policies}`,
    );
  return fitting;
}

/** `kubectl apply` keeps a second copy of each object in an annotation. */
function withoutAnnotations({ metadata, ...rest }: KubeObject): KubeObject {
  return { ...rest, metadata: { ...metadata, annotations: {} } };
}
