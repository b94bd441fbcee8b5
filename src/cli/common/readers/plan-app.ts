/**
 * Gives the pod's own planner what the init container would find. An app's team may not read the admission policy, so
 * this starts from what the team has written, which a pod and its template have in common.
 */

import { join } from 'node:path/posix';
import { agentRootOf } from '../../../pod/secrets/plan/agent-files.ts';
import type { SecretPlan } from '../../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import {
  isSecretName,
  parseReferences,
  type References,
} from '../../../pod/secrets/plan/references.ts';
import { inFolder, type SecretRequest } from '../../../pod/secrets/read/request.ts';
import { possibleRequests } from '../../../pod/secrets/template/named-fields.ts';
import { ExpansionLimit } from '../../../shared/base/expansion-limit.ts';
import { type Environment, parseBoolean } from '../../../shared/base/user-text.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import type { Group } from '../../../shared/wire/access.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { COPY_FOLDER } from '../../../shared/wire/copy-folder.ts';
import type { Container, Pod, VolumeMount } from '../../../shared/wire/kubernetes.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { groupRole, ownerOfRole } from '../../../shared/wire/role-name.ts';
import { ourContainer } from '../model/our-container.ts';
import { planPod } from '../model/pod-model.ts';
import { annotationsOf } from '../model/workloads.ts';
import type { App } from './cluster.ts';

/** Stands for a part of a path that only a running pod knows. */
export const UNKNOWN_VALUE = 'UNKNOWN-VALUE';
export const AGENT = 'vault.hashicorp.com/';
const ANNOTATIONS_PATH = '/uses/annotations';
const TEMPLATES_PATH = '/uses/templates';

/** Where an app has its folder: in the layout of all namespaces' folders, or with its group. */
export type Home =
  | { readonly layout: string; readonly group?: undefined }
  | { readonly layout?: undefined; readonly group: Pick<Group, 'name' | 'folder'> };

export function folderAt({ layout, group }: Home, namespace: string): string {
  return group ? group.folder : namespaceFolder(layout, namespace);
}

/** A place where a pod names a Secret, which may be real or from Vault. */
export interface NamedSecret {
  readonly secret: string;
  /** Empty if the pod takes all keys. */
  readonly keys: readonly string[];
  readonly as: 'variable' | 'file' | 'subPath' | 'pull-secret';
}

export function secretsNamedBy({ spec = {} }: Pod): NamedSecret[] {
  const named: NamedSecret[] = [];
  const add = (as: NamedSecret['as'], secret = '', items: readonly { key: string }[] = []) => {
    if (isSecretName(secret)) named.push({ as, secret, keys: items.map(({ key }) => key) });
  };
  const volumes = new Map(spec.volumes?.map((volume) => [volume.name, volume]));
  for (const { name } of spec.imagePullSecrets ?? []) add('pull-secret', name);
  for (const { env, envFrom, volumeMounts } of allContainers(spec)) {
    const keyRefs = (env ?? []).flatMap(({ valueFrom }) => valueFrom?.secretKeyRef ?? []);
    for (const keyRef of keyRefs) add('variable', keyRef.name, [keyRef]);
    for (const { secretRef } of envFrom ?? []) add('variable', secretRef?.name);
    for (const mount of volumeMounts ?? []) {
      const volume = volumes.get(mount.name);
      const as = hasSubPath(mount) ? 'subPath' : 'file';
      add(as, volume?.secret?.secretName, volume?.secret?.items);
      for (const { secret } of volume?.projected?.sources ?? [])
        add(as, secret?.name, secret?.items);
    }
  }
  return named;
}

/** Our own copy of a folder doesn't count, because its files are updated. */
export function hasSubPath({ subPath, subPathExpr }: VolumeMount): boolean {
  return Boolean(subPath || subPathExpr) && subPath !== COPY_FOLDER;
}

export function settingOf(container: Container | undefined, variable: string): string | undefined {
  return container?.env?.findLast(({ name }) => name === variable)?.value;
}

export function referencesOf(pod: Pod): References | undefined {
  const json = settingOf(ourContainer(pod), 'SECRET_REFERENCES');
  return json ? parseReferences(json) : undefined;
}

export function asksAgent(pod: Pod): boolean {
  return parseBoolean(annotationsOf(pod)[`${AGENT}agent-inject`] ?? '') === true;
}

/** The plan has a volume for each of `named`, with its index as the name. The volume of a real Secret is empty. */
export function planApp(app: App, named: readonly NamedSecret[], home: Home): SecretPlan {
  const folder = folderAt(home, app.owner.namespace);
  const written = environmentOf(app);
  const role = home.group ? groupRole(home.group.name) : written['VAULT_APPROLE'];
  const own: Environment = {
    ...written,
    VAULT_APPROLE: role,
    VAULT_KV_FOLDER: ownerOfRole(role ?? '').kind === 'group' ? folder : home.layout,
  };
  const mounts = mountsOf(app.pod);
  const isDeclared = !own['ANNOTATIONS_PATH'] && (own['VAULT_SECRETS'] || own['TEMPLATES_PATH']);
  if (isDeclared) return planPod(app, { environment: own, mounts });

  const references = {
    folder,
    volumes: named.map(({ secret, keys }, index) => ({
      name: String(index),
      defaultMode: 0o444,
      sources: [{ secret, optional: true, items: keys.map((key) => ({ key, path: key })) }],
    })),
    readers: named.map((_, index) => ({ mounts: [[String(index), '/']] })),
  };
  const templates = annotationsOf(app.pod)[ANNOTATION.templates];
  const environment = {
    ...own,
    ANNOTATIONS_PATH,
    SECRET_REFERENCES: JSON.stringify(references),
    ...(templates !== undefined && { TEMPLATES_PATH }),
  };
  const annotations = Object.keys(annotationsOf(app.pod)).filter(
    (key) => !key.startsWith(AGENT) || asksAgent(app.pod),
  );
  return planPod(app, { environment, annotations, templates, mounts });
}

/** Has undefined for a path that a template computes. */
export function requestsIn({ source }: PlannedFile): (SecretRequest | undefined)[] {
  if (source.kind === 'volume') return source.files.flatMap(requestsIn);
  if (source.kind === 'variables') return source.variables.flatMap(requestsIn);
  if (source.kind === 'secret') return [source.request];
  const { nodes, folder } = source.template;
  return possibleRequests(nodes).map((one) => one && inFolder(one, folder));
}

/** The variables of our container, expanded as by the kubelet. */
function environmentOf({ pod, owner, isTemplate }: App): Environment {
  const podFields = [
    ['POD_NAME', 'metadata.name', isTemplate ? undefined : pod.metadata?.name],
    ['POD_NAMESPACE', 'metadata.namespace', owner.namespace],
    ['POD_SERVICE_ACCOUNT', 'spec.serviceAccountName', pod.spec?.serviceAccountName || 'default'],
    ['POD_IP', 'status.podIP', pod.status?.podIP],
    ['HOST_IP', 'status.hostIP', pod.status?.hostIP],
  ] as const;
  const variables = new Map<string, string>(
    podFields.map(([name, , value]) => [name, value ?? UNKNOWN_VALUE]),
  );
  const limit = new ExpansionLimit();
  const expand = (_: string, name?: string) => {
    const value = name === undefined ? '$' : variables.get(name);
    // One team's pod must not end the search in all other namespaces.
    return value !== undefined && limit.allows(value.length) ? value : UNKNOWN_VALUE;
  };
  for (const { name, value = '', valueFrom } of ourContainer(pod)?.env ?? []) {
    const [, , field = UNKNOWN_VALUE] =
      podFields.find(([, path]) => path === valueFrom?.fieldRef?.fieldPath) ?? [];
    variables.set(name, valueFrom ? field : value.replace(/\$\$|\$\(([\w.-]+)\)/g, expand));
  }
  return Object.fromEntries(variables);
}

/** The mounts that may hold templates. With the injector's annotations, our container borrows those of the app. */
function mountsOf(pod: Pod): VolumeMount[] {
  const borrowed = (asksAgent(pod) ? allContainers(pod.spec) : [])
    .flatMap(({ volumeMounts }) => volumeMounts ?? [])
    .map((one) => ({ ...one, mountPath: join(agentRootOf(ANNOTATIONS_PATH), one.mountPath) }));
  return [...(ourContainer(pod)?.volumeMounts ?? []), ...borrowed];
}

export function templateConfigMapsOf(pod: Pod): string[] {
  const configMaps = new Map(pod.spec?.volumes?.map((one) => [one.name, one.configMap?.name]));
  const mounted = mountsOf(pod).map(({ name }) => configMaps.get(name));
  return [annotationsOf(pod)[ANNOTATION.templates], ...mounted].flatMap((name) => name ?? []);
}
