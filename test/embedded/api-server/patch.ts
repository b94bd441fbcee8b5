import { isObject } from '../../../src/shared/base/json.ts';

/** JSON merge patch (RFC 7396). */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const merged: Record<string, unknown> = isObject(target) ? { ...target } : {};
  for (const [field, value] of Object.entries(patch)) {
    if (value === null) delete merged[field];
    else merged[field] = mergePatch(merged[field], value);
  }
  return merged;
}

/** A strategic merge patch, as far as the tests' kubelet needs it: it replaces the status as a whole. */
export function strategicMergePatch(target: object, patch: unknown): unknown {
  if (!isObject(patch) || !isObject(patch['status'])) return mergePatch(target, patch);
  const { $patch: directive, ...status } = patch['status'];
  const kept = directive === 'replace' ? { ...target, status: {} } : target;
  return mergePatch(kept, { ...patch, status });
}
