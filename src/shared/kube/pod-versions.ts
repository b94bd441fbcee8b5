/** Reads the resource versions of pods. A list without a version is a consistent read, so it never shows a stale cache. */

import type { Pod } from '../wire/kubernetes.ts';
import { JSON_DEADLINE_MS } from './api/kube-client.ts';
import { createPodsApi, type PodScope } from './follow-pods.ts';
import { isNewerVersion } from './lease-api.ts';
import type { Collection } from './list-watch.ts';

export interface PodVersion {
  readonly uid: string;
  readonly resourceVersion: string;
}

const ONLY_METADATA =
  'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json';

export function podVersions(
  client: Collection<PodVersion>['client'],
  scope: PodScope,
  labelSelector: string | undefined,
): Collection<PodVersion, Pod> {
  const keep = ({ metadata: { uid = '', resourceVersion = '' } = {} }: Pod) => ({
    uid,
    resourceVersion,
  });
  const pods = createPodsApi(client, scope, labelSelector, keep);
  return { ...pods, name: 'pod versions', accept: ONLY_METADATA, listDeadlineMs: JSON_DEADLINE_MS };
}

/** Returns `0` if there are no pods, which every watch has reached. */
export function newestVersion(pods: readonly PodVersion[]): string {
  return pods.reduce(
    (newest, { resourceVersion }) =>
      isNewerVersion(resourceVersion, newest) ? resourceVersion : newest,
    '0',
  );
}
