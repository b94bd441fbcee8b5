import { readFileSync } from 'node:fs';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { named, objectsIn } from '../../../support/real/kube-objects.ts';

/** The original's deployments, adapted to current clusters. */
export type OldManifest = 'quick-start' | 'secured-external-ca';

/** The values that the original's setup script wrote into the manifests: see `readManifest`. */
export interface SetUp {
  readonly token: string;
  readonly roleId: string;
}

const GUIDE = new URL('../../../../docs/how-to/from-go-program.md', import.meta.url);
const BLOCK = /```yaml\n([^`]*kind: RoleBinding\n[^`]*)```/;
const MADE_BY_SETUP = '00000000-0000-0000-0000-000000000000';

/** A manifest's objects, with the names of our images, and the values of the setup script. */
export function readManifest(name: OldManifest, { token, roleId }: SetUp): KubeObject[] {
  const text = readFileSync(new URL(`manifests/${name}.yaml`, import.meta.url), 'utf8')
    .replaceAll('image: boostport/', 'image: ')
    .replaceAll(`token: ${MADE_BY_SETUP}`, `token: ${token}`)
    .replaceAll(`value: ${MADE_BY_SETUP}`, `value: ${roleId}`);
  return objectsIn(text);
}

/** The Deployment's pod template, and the variables of its first container to run, as from a kubelet. */
export function podOf(objects: readonly KubeObject[], deployment: string) {
  const { metadata, spec } = named(objects, 'Deployment', deployment);
  const [container] = spec.template.spec.initContainers ?? spec.template.spec.containers;
  const resolved = ({ fieldRef, secretKeyRef: secret }: KubeObject): string =>
    fieldRef?.fieldPath === 'metadata.namespace'
      ? metadata.namespace
      : named(objects, 'Secret', secret.name).stringData[secret.key];
  const environment: Record<string, string> = {};
  for (const { name, value, valueFrom } of container.env) {
    environment[name] = value ?? resolved(valueFrom);
  }
  return { namespace: metadata.namespace, template: spec.template, container, environment };
}

/** The objects that docs/how-to/from-go-program.md adds to the original's, for an installation in this namespace. */
export function rulesOfTheGuide(namespace: string): KubeObject[] {
  const block = BLOCK.exec(readFileSync(GUIDE, 'utf8'))?.[1];
  if (block === undefined) throw new Error('docs/how-to/from-go-program.md shows no rules');
  return objectsIn(block.replaceAll('namespace: default', `namespace: ${namespace}`));
}
