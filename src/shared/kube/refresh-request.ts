import { hash } from 'node:crypto';
import { text } from '../base/json.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import type { ObjectMeta } from '../wire/kubernetes.ts';

/** Returns a digest of a pod's annotation `vault-refresh-at`, whose value can have any length. */
export function refreshRequestOf({ annotations }: ObjectMeta = {}): string | undefined {
  const value = text(annotations?.[ANNOTATION.refreshAt]);
  return value && hash('sha256', value, 'base64');
}
