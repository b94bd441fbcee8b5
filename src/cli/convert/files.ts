/** The files that `convert` writes. Their names begin with an underscore unless they are values, because no namespace's does. */
import { createHash } from 'node:crypto';
import { elements, fields } from '../../shared/base/json.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import { FORMS } from '../common/access/options/names.ts';
import type { MissingAccess } from './grants.ts';
import type { InputObject } from './objects.ts';
import { type Earlier, RELEASE, type Release, withoutEmpty } from './release.ts';
import { yamlOf } from './yaml-text.ts';

export const GRANTS_FILE = '_grants.yaml';
const MAX_LABEL_LENGTH = 63;

/** Returns each file's text by its path. Every namespace has lists of its own, so that it can move alone. */
export function filesOf(
  releases: readonly Release[],
  access: MissingAccess,
  earlier: Earlier,
): Map<string, string> {
  const hasConverted = releases.some(({ converted }) => converted.length > 0);
  const files = new Map(hasConverted ? [[GRANTS_FILE, grantsFile(access)]] : []);
  const add = (name: string, heading: string, content: object) =>
    files.set(`${name}.yaml`, `# ${heading}\n${yamlOf(content)}`);
  for (const release of releases) {
    const { namespace: home, values, keys, converted, kept } = release;
    if (converted.length > kept.size)
      add(home, `The values of the chart vault-secrets in the namespace ${home}.`, values);
    add(`_flux/${home}`, `The writer in the namespace ${home}.`, helmRelease(release));
    const byNamespace = Map.groupBy(converted, ({ object }) => object.namespace);
    // An edited entry can have any text as a namespace, which must not become a file's path.
    for (const [namespace, names] of [...keys].filter(([one]) => FORMS.label.test(one))) {
      const secrets = [...names.keys()].map((name) => ({
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name, namespace },
      }));
      const own = byNamespace.get(namespace) ?? [];
      const objects = [
        ...earlier.objects(namespace),
        ...own.flatMap(({ object }) => (hasOwner(object) ? [] : asDeclared(object))),
      ];
      add(
        `_secrets/${namespace}`,
        "The Secrets' names, for kubectl patch and kubectl wait.",
        listOf(secrets),
      );
      add(`_objects/${namespace}`, 'The objects that were converted.', listOf(objects));
    }
  }
  return files;
}

/** It is in Flux's own namespace, so that a new cluster can be synced before the writer's namespace exists. */
function helmRelease({ namespace, name: releaseName, values, isShared }: Release): object {
  const retries = { strategy: { name: 'RetryOnFailure' } };
  return {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: {
      name: fittingLabel(`${RELEASE}-${namespace}`),
      namespace: 'flux-system',
      annotations: { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' },
    },
    spec: {
      interval: '5m',
      chartRef: { kind: 'OCIRepository', name: 'vault-secrets' },
      releaseName,
      targetNamespace: namespace,
      storageNamespace: namespace,
      install: { ...(isShared && { createNamespace: true }), ...retries },
      upgrade: retries,
      driftDetection: { mode: 'enabled' },
      values,
    },
  };
}

/** Flux puts a HelmRelease's name into a label. */
function fittingLabel(name: string): string {
  if (name.length <= MAX_LABEL_LENGTH) return name;
  const digest = createHash('sha256').update(name).digest('hex').slice(0, 8);
  return name.slice(0, MAX_LABEL_LENGTH - digest.length) + digest;
}

/** An owner, such as a ClusterExternalSecret, would only create a deleted object again. */
function hasOwner({ json }: InputObject): boolean {
  return elements(json.metadata?.ownerReferences).length > 0;
}

/** Without what the cluster has added, so that the object can be applied again. */
function asDeclared({ apiVersion, kind, name, namespace, json }: InputObject): object {
  const { 'kubectl.kubernetes.io/last-applied-configuration': _, ...annotations } = fields(
    json.metadata?.annotations,
  );
  const labels = fields(json.metadata?.labels);
  const metadata = withoutEmpty({ name, namespace, labels, annotations });
  return { apiVersion, kind, metadata, spec: json['spec'] };
}

function listOf(items: readonly object[]): object {
  return { apiVersion: 'v1', kind: 'List', items };
}

function grantsFile({ engines, grants, groups }: MissingAccess): string {
  if (grants.length + groups.length === 0) return '# The access file needs no further grant.\n';
  const part = (heading: string, key: string, content: object) =>
    Object.keys(content).length > 0 ? `# ${heading}\n${yamlOf({ [key]: content })}` : '';
  return [
    part(
      `Add these grants to those in the access file, and run ${APPLY_COMMAND}`,
      'grants',
      grants,
    ),
    part(
      `Add these paths to the groups in the access file, and run ${APPLY_COMMAND}`,
      'groups',
      groups,
    ),
    // The access file doesn't show whether Terraform is used, and a later run with --add reads the engines from here.
    part('Add these only if you use Terraform.', 'engines', engines),
  ].join('');
}
