import { text } from '../../../shared/base/json.ts';
import type { StringMap } from '../../../shared/wire/kubernetes.ts';

/**
 * Takes back what the policy has added to the annotations of a service mesh (deploy/policies/pieces/mesh.yaml), and
 * keeps what the pod's author has written, before or since. Changes the annotations in place.
 * @param additions the lines of MESH_ADDITIONS: `KEY ITEMS`, or `KEY ITEMS VALUE` if the policy created the annotation
 */
export function restoreMeshAnnotations(annotations: StringMap, additions: readonly string[]): void {
  for (const [key = '', items = '', createdValue] of additions.map((line) => line.split(' '))) {
    const value = text(annotations[key]);
    if (value === undefined) continue;
    const kept = value.split(',').filter((one) => !items.split(',').includes(one.trim()));
    if (value === createdValue) Reflect.deleteProperty(annotations, key);
    else Reflect.set(annotations, key, kept.join(','));
  }
}
