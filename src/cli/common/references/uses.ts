/**
 * Finds the virtual Secrets in manifests. Only a pod's variables and volumes are served. So a name in any other
 * place counts as a need for a real Secret, which covers every operator without knowing any.
 */

import { fields, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { namedSecrets } from '../../../shared/kube/named-secrets.ts';
import { sandboxProblem } from '../../../shared/kube/sandbox.ts';
import { FIRST_MINOR, isTooOldFor } from '../../../shared/kube/versions.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type { PodTemplate, Volume } from '../../../shared/wire/kubernetes.ts';
import { type Origin, originOf } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { type Index, Scope } from '../model/scope.ts';
import { isLeftAlone, type Target } from '../model/target.ts';
import { isVaultSecret } from '../model/vault-secrets.ts';
import { annotationsOf, workloadsIn } from '../model/workloads.ts';
import { exceededLimit } from './limits.ts';
import { isTestHook, mentionsAt } from './mentions.ts';
import { doubtsAboutOwner } from './owners.ts';
import { definedIn, namesIn, namesSecret, type Place, placesIn, vaultPlacesIn } from './places.ts';
import { isChartValue } from './releases.ts';

export interface Use {
  readonly secret: string;
  readonly namespace: string;
  /** Such as `Deployment web`. */
  readonly user: string;
  /** Such as `spec.tls[].secretName`. */
  readonly path: string;
  readonly origin: Origin;
  /** Why a virtual Secret doesn't work here, if it doesn't. */
  readonly obstacle: string | undefined;
  /** The limit that its pod exceeds, if any. */
  readonly excess?: string | undefined;
  /** Why a program may refuse the files that it gets here. */
  readonly doubts?: readonly string[];
  /** The pod that gets the Secret here, if any. */
  readonly pod?: PodTemplate;
  /** The app works the same whether or not the Secret is found here. */
  readonly isMention?: boolean;
  /** It is in the values of a chart that wasn't rendered, so nothing is known about the use. */
  readonly isChartValue?: boolean;
}

const VARIABLE = /\.env\[\]\.valueFrom\.secretKeyRef\.name$/;
const VOLUME = /\.volumes\[\]\.(secret\.secretName|projected\.sources\[\]\.secret\.name)$/;
const EXPLANATIONS = [
  [
    /\.envFrom\[\]/,
    'it is in envFrom, but environment variables from Vault must be listed individually',
  ],
  [/imagePullSecrets/, 'it is a pull secret, which the kubelet needs before any container runs'],
  [/\.volumes\[\]\.name$/, "a volume is named after it, and a volume's name cannot have a dot"],
] as const;

/** The keys are `/NAME` and `NAMESPACE/NAME` for each name that the object defines in vault-as-secret. */
const byDefinition: Index = (object, namespace) =>
  vaultPlacesIn(object)
    .flatMap(definedIn)
    .flatMap((name) => [`/${name}`, `${namespace}/${name}`]);

/** Whether vault-as-secret defines the name anywhere in this input, or in the same namespace in another one. */
export function isDefinedIn(scope: Scope, namespace: string, name: string): boolean {
  return (
    scope.own(byDefinition, `/${name}`).length > 0 ||
    scope.others(byDefinition, `${namespace}/${name}`).length > 0
  );
}

export function findUses(
  objects: readonly ManifestObject[],
  target: Target,
  scope: Scope = Scope.of(objects, target.namespace),
): Use[] {
  const secretsAt = (place: Place, namespace: string, fromVault: readonly string[]) => {
    const { path, value } = place;
    if (path.endsWith(ANNOTATION.asSecret) || path.includes('.volumeMounts[]')) return [];
    // A name such as `db` can also mean many other things.
    if (namesSecret(place) && isDefinedIn(scope, namespace, value)) return [value];
    // Charts also build names from a Secret's name, such as `secret-NAME-volume`.
    if (path.endsWith('.volumes[].name')) return fromVault.filter((name) => value.includes(name));
    return namesIn(value);
  };
  return objects.flatMap((object) => {
    // It reads no Secret, and has a finding of its own if it names a virtual one.
    if (isVaultSecret(object)) return [];
    const { kind, metadata } = object;
    const namespace = text(metadata?.namespace) ?? target.namespace;
    const user = sanitize(`${text(kind)} ${text(metadata?.name ?? metadata?.generateName)}`);
    // This comes first, so that a name is also found in a part that `workloadsIn` sets aside.
    const ownPlaces = vaultPlacesIn(decoded(object), (name) => isDefinedIn(scope, namespace, name));
    const fromVault = ownPlaces.flatMap(({ path, value }) =>
      VOLUME.test(path) ? namesIn(value) : [],
    );
    const pods = workloadsIn(object, () => namespace).map(({ pod }) => {
      const isFromVault = fromVaultIn(pod);
      const named = new Set(namedSecrets(pod.spec));
      return { pod, isFromVault, named, excess: exceededLimit(pod, isFromVault) };
    });
    const context = { ...target, namespace, watchers: kindsThatTarget(object, namespace, scope) };
    const uses = ownPlaces.flatMap((place) => {
      const isMention = mentionsAt(object, place);
      return secretsAt(place, namespace, fromVault).flatMap((secret): Use[] => {
        const { path, steps, parents } = place;
        const use = { secret, namespace, user, path, origin: originOf(object, steps) };
        const found = pods.find(({ pod }) => parents.includes(pod));
        if (found === undefined && isChartValue(object, steps, scope))
          return [{ ...use, obstacle: undefined, isChartValue: true }];
        if (found === undefined || !(VARIABLE.test(path) || VOLUME.test(path))) {
          return [isMention(secret) ? asMention(use) : { ...use, obstacle: explain(path) }];
        }
        const { pod, isFromVault, named, excess } = found;
        const reachesContainer = named.has(secret);
        if (!reachesContainer) return [];
        const obstacle = obstacleInPod(pod, isFromVault, place, context);
        const volume = volumeAt(pod, place);
        const doubts = volume ? doubtsAboutOwner(fields(pod.spec), fields(volume)) : [];
        return [{ ...use, pod, obstacle, excess, doubts }];
      });
    });
    return uses.map((use) => (use.obstacle && isTestHook(object) ? asMention(use) : use));
  });
}

function asMention({ secret, namespace, user, path, origin }: Omit<Use, 'obstacle'>): Use {
  return { secret, namespace, user, path, origin, obstacle: undefined, isMention: true };
}

function explain(path: string): string {
  const known = EXPLANATIONS.find(([pattern]) => pattern.test(path));
  return known?.[1] ?? `it is named in ${sanitize(path)}, so something may read it through the API`;
}

/** A chart can keep its app's configuration in a Secret of its own. */
function decoded(object: ManifestObject): ManifestObject {
  if (object.kind !== 'Secret') return object;
  const data = placesIn(object['data']).map(({ value }) => Buffer.from(value, 'base64').toString());
  return { ...object, data };
}

/** The keys are `KIND/NAME` and `NAMESPACE/KIND/NAME` of the workload that an object points to. */
const byTarget: Index = ({ spec }, namespace) => {
  const { targetRef, scaleTargetRef } = fields(spec);
  const { kind = 'Deployment', name } = fields(targetRef ?? scaleTargetRef);
  const key = `${text(kind)}/${text(name)}`;
  return name === undefined ? [] : [key, `${namespace}/${key}`];
};

/** The object's own kind, and those of the objects that point to it, as an autoscaler does. */
function kindsThatTarget(object: ManifestObject, namespace: string, scope: Scope): unknown[] {
  const key = `${text(object.kind)}/${text(object.metadata?.name)}`;
  const elsewhere = scope.others(byTarget, `${namespace}/${key}`).flatMap(({ found }) => found);
  return [object, ...scope.own(byTarget, key), ...elsewhere].map(({ kind }) => kind);
}

interface Context extends Target {
  readonly watchers: readonly unknown[];
}

/** Returns a test for the names that mean a virtual Secret in this pod. */
function fromVaultIn(pod: PodTemplate): (name?: string) => boolean {
  const defined = new Set(placesIn(annotationsOf(pod)).flatMap(definedIn));
  return (name = '') => text(name)?.startsWith(FROM_VAULT_PREFIX) || defined.has(name);
}

function volumeAt({ spec }: PodTemplate, { path, parents }: Place): Volume | undefined {
  return VOLUME.test(path) ? spec?.volumes?.find((one) => parents.includes(one)) : undefined;
}

function obstacleInPod(
  pod: PodTemplate,
  isFromVault: (name?: string) => boolean,
  place: Place,
  context: Context,
): string | undefined {
  const { path, value } = place;
  const { spec } = pod;
  if (!isFromVault(value)) return 'the pod has no line for it in vault-as-secret';
  if (isLeftAlone(context)) return `pods in ${sanitize(context.namespace)} are not served`;
  const systems = [spec?.os?.name, spec?.nodeSelector?.['kubernetes.io/os']];
  if (systems.includes('windows')) return 'Windows pods are not served';
  if (context.watchers.includes('Canary')) return "Flagger reads the pod's Secrets through the API";
  if (VARIABLE.test(path)) return obstacleToVariables(pod, context);
  const volume = volumeAt(pod, place);
  const isMixed = volume?.projected?.sources?.some(({ secret }) => !isFromVault(secret?.name));
  return isMixed ? 'a projected volume mixes it with other sources' : undefined;
}

function obstacleToVariables(
  { spec }: PodTemplate,
  { watchers, kubeVersion }: Context,
): string | undefined {
  if (watchers.includes('ScaledObject') || watchers.includes('ScaledJob')) {
    return "KEDA reads the Secrets of the pod's variables through the API";
  }
  return isTooOldFor('variables', kubeVersion)
    ? `variables from Vault need Kubernetes 1.${FIRST_MINOR.variables}`
    : spec && sandboxProblem(spec);
}
