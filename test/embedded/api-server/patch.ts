import { isRecord } from '../json.ts';

/** JSON merge patch (RFC 7396). */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isRecord(patch)) return patch;
  const merged: Record<string, unknown> = isRecord(target) ? { ...target } : {};
  for (const [field, value] of Object.entries(patch)) {
    if (value === null) delete merged[field];
    else merged[field] = mergePatch(merged[field], value);
  }
  return merged;
}

/** A strategic merge patch, as far as the tests' kubelet needs it: it replaces the status as a whole. */
export function strategicMergePatch(target: object, patch: unknown): unknown {
  if (!isRecord(patch) || !isRecord(patch['status'])) return mergePatch(target, patch);
  const { $patch: directive, ...status } = patch['status'];
  const kept = directive === 'replace' ? { ...target, status: {} } : target;
  return mergePatch(kept, { ...patch, status });
}
