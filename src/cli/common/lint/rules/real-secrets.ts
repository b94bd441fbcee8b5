/** The rules for a pod that writes or uses real Secrets. */

import { isSecretKey } from '../../../../pod/secrets/plan/references.ts';
import { elements, fields, isPresent, text } from '../../../../shared/base/json.ts';
import { nearestName } from '../../../../shared/base/nearest-name.ts';
import { originOf } from '../../manifests/origins.ts';
import { bySecret } from '../../model/vault-secrets.ts';
import { listedKeys } from '../../model/writer-entries.ts';
import { placesIn } from '../../references/places.ts';
import { type Finding, note, warning } from '../finding.ts';
import type { PlannedPod } from './rule.ts';

export const MOVE_SHARED_WRITER =
  "the chart vault-secrets no longer has a shared mode. An installed release keeps working, but before you upgrade it, move its Secrets to VaultSecrets or to the access file's secrets (docs/how-to/real-secrets.md#move-a-secret-between-writers)";

/** Only the path of its readiness probe shows that the chart had `shared: true`. */
export function sharedWriter({ pod }: PlannedPod): Finding[] {
  const isShared = elements(pod.spec?.containers).some(
    (one) => fields(fields(fields(one)['readinessProbe'])['httpGet'])['path'] === '/livez/shared',
  );
  return isShared ? [note(MOVE_SHARED_WRITER)] : [];
}

/** This is only a warning, because another tool may add keys to the Secret. */
export function missingKeys({ original, podPath, namespace, scope }: PlannedPod): Finding[] {
  return placesIn(original, (_, step) => step === 'key')
    .filter(({ steps }) => podPath.every((step, index) => step === steps[index]))
    .flatMap(({ path, steps, parents, value: key }) => {
      const depth = path.endsWith('.secretKeyRef.key') ? 1 : 2;
      if (depth === 2 && !path.endsWith('.secret.items[].key')) return [];
      const { name, secretName, optional } = fields(parents.at(-depth));
      // An invalid key has a placeholder, which another tool may fill in.
      if (optional === true || !isSecretKey(key)) return [];
      const secret = text(name ?? secretName);
      const specs = scope.all(bySecret, `${namespace}/${secret}`).map(({ spec }) => fields(spec));
      // Only Vault knows which keys `from` adds.
      if (specs.some(({ from }) => isPresent(from))) return [];
      const known = specs.flatMap(listedKeys);
      if (known.length === 0 || known.includes(key)) return [];
      const nearest = nearestName(key, known);
      return warning(
        'missing-key',
        `the pod needs the key ${key} of the Secret ${secret}, but its VaultSecret doesn't list that key: ${nearest ? `write ${nearest}, or ` : ''}add it to spec.keys`,
        originOf(original, steps),
      );
    });
}
