/**
 * A Helm that is killed leaves its revision pending, and every later upgrade fails. Helm's own way out is a rollback,
 * which changes what runs. Like Flux, this file only records that the revision has failed.
 */
import { gunzipSync, gzipSync } from 'node:zlib';
import { fields, fieldsIn } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { KubeSecret } from '../../shared/wire/kubernetes.ts';
import { ignoreUnreadable } from '../common/configure/installation.ts';

/** Its value is the revision that a run has started. Helm copies the label to later revisions, where it no longer fits. */
export const REVISION_LABEL = 'kubernetes-vault-apply';

export interface PendingRevision {
  readonly namespace: string;
  readonly release: string;
  readonly number: number;
}

/**
 * Call this only while no other run can be alive. Returns false if the revision is another program's, whose Helm may
 * still be running, or if Helm doesn't store it in a Secret.
 */
export async function unlockOwnRevision(
  client: KubeClient,
  { namespace, release, number }: PendingRevision,
): Promise<boolean> {
  const path = `/api/v1/namespaces/${namespace}/secrets/sh.helm.release.v1.${release}.v${number}`;
  const secret = await client
    .json<KubeSecret>({ name: "get Helm's record of the release", path })
    .catch(ignoreUnreadable);
  const { labels = {}, resourceVersion } = secret?.metadata ?? {};
  if (labels[REVISION_LABEL] !== String(number)) return false;
  if (!labels['status']?.startsWith('pending')) return true;

  // Helm encodes the compressed JSON in base64, and the Secret encodes that again.
  const compressed = Buffer.from(atob(secret?.data?.['release'] ?? ''), 'base64');
  const record = fieldsIn(gunzipSync(compressed).toString());
  const info = { ...fields(record['info']), status: 'failed', description: 'Interrupted' };
  const value = {
    metadata: { resourceVersion, labels: { status: 'failed' } },
    data: { release: btoa(gzipSync(JSON.stringify({ ...record, info })).toString('base64')) },
  };
  const body = { contentType: 'application/merge-patch+json', value };
  await client.json({ name: 'unlock the Helm release', method: 'PATCH', path, body });
  return true;
}
