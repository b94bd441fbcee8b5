/**
 * Gives a pod its references to Secrets back, after an earlier run of `inject` has pointed them at our volumes. The
 * mounts of those volumes stay read-only, which a Secret's mounts are in any case.
 */

import {
  ENV_VOLUME,
  type EnvReference,
  envFileKey,
  type References,
  type VolumeReference,
} from '../../../pod/secrets/plan/references.ts';
import type { Fields } from '../../../shared/base/json.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import { COPY_FOLDER } from '../../../shared/wire/copy-folder.ts';
import type { Container, PodTemplate } from '../../../shared/wire/kubernetes.ts';

const DEFAULT_MODE = 0o644;

/** Changes the pod's spec in place. What its author has removed or rewritten since that run stays as it is. */
export function restoreReferences(pod: PodTemplate, { env, volumes }: References): void {
  for (const container of allContainers(pod.spec)) {
    restoreVariables(container, env);
    for (const mount of container.volumeMounts ?? []) {
      // The volume's name is not compared, because the author may have renamed or replaced the volume.
      if (mount.subPath === COPY_FOLDER && mount.name !== 'kubernetes-vault') delete mount.subPath;
    }
  }
  for (const volume of pod.spec?.volumes ?? []) {
    const original = volumes.find(({ name }) => name === volume.name);
    if (original === undefined || !('emptyDir' in volume)) continue;
    delete volume.emptyDir;
    if (!('secret' in volume || 'projected' in volume))
      volume[original.kind] = volumeSource(original);
  }
}

function restoreVariables(container: Container, references: readonly EnvReference[]): void {
  const unmatched = references.filter((reference) => reference.container === container.name);
  const entries = container.env ?? [];
  const emptyDefaults = entries.flatMap((entry, index) => {
    const { volumeName, key } = entry.valueFrom?.fileKeyRef ?? {};
    if (volumeName !== ENV_VOLUME) return [];
    // One container can name a key twice, once as optional. A renamed container takes the reference of any other.
    const hasKey = (reference: EnvReference) => envFileKey(reference) === key;
    const position = unmatched.findIndex(hasKey);
    const original = position < 0 ? references.find(hasKey) : unmatched.splice(position, 1)[0];
    if (original === undefined) return [];
    const { secret: name, optional } = original;
    entry.valueFrom = { secretKeyRef: { name, key: original.key, ...(optional && { optional }) } };
    // In a copy of a running pod, the API server has put an empty default before each required variable.
    const previous = entries[index - 1];
    const isDefault = previous?.name === entry.name && Object.keys(previous ?? {}).length === 1;
    return isDefault && !optional ? [previous] : [];
  });
  if (emptyDefaults.length === 0) return;
  container.env = entries.filter((entry) => !emptyDefaults.includes(entry));
}

function volumeSource({ kind, defaultMode, owner, sources }: VolumeReference): Fields {
  const secrets = sources.map(({ secret, optional, items }) => ({
    [kind === 'secret' ? 'secretName' : 'name']: secret,
    ...(optional && { optional }),
    ...(items.length > 0 && {
      items: items.map(({ mode, owner: user, ...item }) => ({
        ...item,
        ...(mode !== undefined && { mode }),
        ...(user !== undefined && { user }),
      })),
    }),
  }));
  return {
    ...(kind === 'secret' ? secrets[0] : { sources: secrets.map((secret) => ({ secret })) }),
    ...(defaultMode !== DEFAULT_MODE && { defaultMode }),
    ...(owner !== undefined && { defaultUser: owner }),
  };
}
