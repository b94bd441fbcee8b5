/** The files that `convert` writes. Every namespace has files of its own, so that it can move alone. */
import { isDeepStrictEqual } from 'node:util';
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import { VAULT_SECRET } from '../../shared/wire/vault-secret.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { type Converted, freeName, specUnder, withoutEmpty } from './entry.ts';
import type { MissingAccess } from './grants.ts';
import type { InputObject } from './objects.ts';
import { yamlOf } from './yaml-text.ts';

export const GRANTS_FILE = '_grants.yaml';
/** Each of these folders has one file for each namespace, and kubectl takes either a file or the folder. */
export const FOLDERS = { vaultSecrets: 'vaultsecrets', secrets: '_secrets', objects: '_objects' };

/** What the output folder has for a namespace, as far as it must stay. */
export interface Earlier {
  /** The file of VaultSecrets, with a person's corrections and comments. */
  readonly text: string;
  readonly vaultSecrets: readonly ManifestObject[];
  /** The operator's objects that have been deleted since. Any other is listed again only if it still converts. */
  readonly objects: readonly object[];
}

interface Output {
  /** Each file's text by its path. */
  readonly files: Map<string, string>;
  /** The Secrets for which the folder keeps another VaultSecret than they would get now. */
  readonly withOtherSpec: Converted[];
}

export function filesOf(
  converted: readonly Converted[],
  access: MissingAccess,
  earlier: ReadonlyMap<string, Earlier>,
): Output {
  const files = new Map(converted.length > 0 ? [[GRANTS_FILE, grantsFile(access)]] : []);
  const withOtherSpec: Converted[] = [];
  const sorted = converted.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const byNamespace = Map.groupBy(sorted, ({ namespace }) => namespace);
  for (const namespace of new Set([...byNamespace.keys(), ...earlier.keys()])) {
    const own = byNamespace.get(namespace) ?? [];
    const before = earlier.get(namespace) ?? { text: '', vaultSecrets: [], objects: [] };
    const addList = (folder: string, heading: string, items: readonly object[]) =>
      files.set(
        `${folder}/${namespace}.yaml`,
        `# ${heading}\n${yamlOf({ apiVersion: 'v1', kind: 'List', items })}`,
      );

    const specs = new Map(before.vaultSecrets.map((one) => [secretOf(one), fields(one['spec'])]));
    const names = new Set(before.vaultSecrets.map(({ metadata }) => text(metadata?.name)));
    let added = '';
    for (const one of own.filter(({ inAccessFile }) => !inAccessFile)) {
      const kept = specs.get(one.secretName);
      if (kept !== undefined) {
        if (differs(kept, one.spec)) withOtherSpec.push(one);
        continue;
      }
      const name = freeName(one.name, names);
      names.add(name);
      specs.set(one.secretName, one.spec);
      added += `---\n${yamlOf(vaultSecretOf(name, one))}`;
    }
    if (added !== '')
      files.set(
        `${FOLDERS.vaultSecrets}/${namespace}.yaml`,
        before.text.replace(/(?<=[^\n])$/, '\n') + added,
      );

    const secrets = [...new Set([...specs.keys(), ...own.map(({ secretName }) => secretName)])];
    addList(
      FOLDERS.secrets,
      "The Secrets' names, for kubectl patch and kubectl wait.",
      secrets.sort().map((name) => ({
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name, namespace },
      })),
    );
    addList(FOLDERS.objects, "The operator's objects that were converted.", [
      ...before.objects,
      ...own.flatMap(({ object }) => (object && !hasOwner(object) ? asDeclared(object) : [])),
    ]);
  }
  return { files, withOtherSpec };
}

function secretOf({ metadata, spec }: ManifestObject): string {
  return text(fields(spec)['name']) ?? text(metadata?.name) ?? '';
}

/** A person may remove takeOver and valuesLike after the takeover. */
function differs(kept: Fields, made: Converted['spec']): boolean {
  const masked = { name: null, takeOver: null, valuesLike: null };
  return !isDeepStrictEqual({ ...kept, ...masked }, { ...made, ...masked });
}

function vaultSecretOf(name: string, one: Converted): object {
  const { apiVersion, kind } = VAULT_SECRET;
  // Flux would replace the text between the braces, which is part of the Secret today.
  const annotations = hasVariable(one.spec)
    ? { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' }
    : {};
  const metadata = withoutEmpty({ name, namespace: one.namespace, annotations });
  return { apiVersion, kind, metadata, spec: specUnder(name, one) };
}

export function hasVariable(spec: Converted['spec']): boolean {
  return JSON.stringify(spec).includes('${');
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

function grantsFile({ lacksWriter, engines, grants, groups, secrets }: MissingAccess): string {
  const part = (heading: string, key: string, content: object) =>
    Object.keys(content).length > 0 ? `# ${heading}\n${yamlOf({ [key]: content })}` : '';
  const parts = [
    lacksWriter ? "# This installs the cluster's writer.\nreal-secrets: true\n" : '',
    part('A grant opens its paths to every pod of its namespaces.', 'grants', grants),
    part('Add these paths to the groups that have these names.', 'groups', groups),
    part('The writer reads these Secrets with its own identity.', 'secrets', secrets),
    // The access file doesn't show whether Terraform is used.
    part('Add these only if you use Terraform.', 'engines', engines),
  ].join('');
  if (parts === '') return '# The access file needs no change.\n';
  return `# Merge this into the access file, and run ${APPLY_COMMAND}\n${parts}`;
}
