/** This version's admission policies. The build parses them, so that `check` and `run` start sooner. */
import { readFileSync } from 'node:fs';
import { parseManifest } from '../manifests/manifests.ts';
import type { ManifestObject } from '../manifests/shapes.ts';

/** tools/build.ts defines it in the bundle. */
declare const OWN_POLICIES: string | undefined;

export function ownPolicies(): readonly ManifestObject[] {
  if (typeof OWN_POLICIES === 'string') return JSON.parse(OWN_POLICIES);
  const folder = new URL(
    '../../../../deploy/helm/kubernetes-vault/files/injection/',
    import.meta.url,
  );
  return ['policy.yaml', 'warnings.yaml'].flatMap(
    (name) => parseManifest(readFileSync(new URL(name, folder), 'utf8'), name).objects,
  );
}
