/**
 * Removes what an earlier run of the `inject` command has added to a pod by applying our admission policy, so that the
 * policy can be applied again to the pod as its author wrote it. That run may have used another release, so the
 * additions are recognized by their connection to our init container instead of by a fixed list.
 */

import { parseReferences } from '../../../pod/secrets/plan/references.ts';
import { fields, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import { ANNOTATION, annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import { DEFAULT_CREDENTIALS_PATH } from '../../../shared/wire/credentials-path.ts';
import type {
  Container,
  EnvVar,
  PodTemplate,
  Probe,
  StringMap,
  VolumeMount,
} from '../../../shared/wire/kubernetes.ts';
import { annotationsOf } from '../model/workloads.ts';
import type { PossibleAdditions } from './policy.ts';
import { restoreMeshAnnotations } from './restore-mesh-annotations.ts';
import { restoreReferences } from './restore-references.ts';

const OUR_NAME = 'kubernetes-vault';
/** The mount with which the sidecar blocks an app's start (deploy/policies/pieces/app-gate.yaml). */
const GATE_PATH = '/.kubernetes-vault';
const AGENT_PREFIX = 'vault.hashicorp.com/';
const BACKUP_EXCLUDES = 'backup.velero.io/backup-volumes-excludes';
const EXTRA_FOLDER_VOLUME = /^kubernetes-vault-folder-\d+$/;
const ROLE_VARIABLES = ['VAULT_APPROLE', 'VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN'];

export interface UninjectResult {
  /** Whether the earlier run acted on the annotations of the Vault Agent Injector, instead of on ours. */
  readonly usedAgentAnnotations: boolean;
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Changes the pod in place. Call `dropEmptyProbes` after the policy has run again.
 * @returns undefined if the pod has no init container of ours, or if its author has declared that container
 */
export function uninject(
  pod: PodTemplate,
  additions: PossibleAdditions,
): UninjectResult | undefined {
  const { spec } = pod;
  const injected = injectedContainer(pod);
  if (spec === undefined || injected === undefined) return undefined;
  const isOurs = (container: Container) =>
    hasOurName(container) && container.image === injected.image;
  const ourContainers = remove(spec, 'initContainers', isOurs);
  const mountedNames = ourContainers
    .flatMap((container) => container.volumeMounts ?? [])
    .filter((mount) => !mountsAppVolume(mount))
    .map(nameOf);
  const volumes = (spec.volumes ?? []).filter(
    (volume) => hasOurName(volume) && mountedNames.includes(nameOf(volume)),
  );
  const usedAgentAnnotations = volumes
    .flatMap((volume) => volume.downwardAPI?.items ?? [])
    .some(({ path }) => text(path)?.startsWith(AGENT_PREFIX));
  removeAnnotations(annotationsOf(pod), additions.annotations, usedAgentAnnotations);
  restoreMeshAnnotations(annotationsOf(pod), variableLines([injected], 'MESH_ADDITIONS'));
  restoreBackupExcludes(annotationsOf(pod), mountedNames);
  const pullSecrets = variableLines([injected], 'ADDED_PULL_SECRETS');
  remove(spec, 'imagePullSecrets', (secret) => pullSecrets.includes(nameOf(secret)));
  removePodLimits(fields(spec)['resources'], variableLines([injected], 'ADDED_POD_LIMITS'));

  const references = parseReferences(variableLines([injected], 'SECRET_REFERENCES').join('\n'));
  if (references !== undefined) restoreReferences(pod, references);

  const diagnostics = { errors: [], warnings: lostVariableWarnings(injected, additions) };
  // With the injector's annotations, the folder is configurable and may have changed since, so a mount at any path
  // matches.
  const folder = usedAgentAnnotations
    ? undefined
    : (variableLines([injected], 'APP_FOLDER')[0] ?? DEFAULT_CREDENTIALS_PATH);
  const excluded = usedAgentAnnotations ? excludedContainers(pod) : [];
  for (const app of allContainers(pod.spec)) {
    remove(app, 'volumeMounts', (mount) => hasOurName(mount) && mount.mountPath === GATE_PATH);
    if (!excluded.includes(app)) removeVariablesAndMount(app, volumes.map(nameOf), folder);
    if (usedAgentAnnotations) restoreAgentMounts(app, !usesOurAnnotations(annotationsOf(pod)));
    restoreProbe(app, ourContainers, diagnostics);
  }
  // If an app still mounts our volume, for example for a single file, the manifest's author has declared that volume,
  // perhaps with a sizeLimit. It stays.
  const isVolumeDeclaredByAuthor = allContainers(pod.spec).some((app) =>
    app.volumeMounts?.some((mount) => mount.name === OUR_NAME),
  );
  const addedVolumes = volumes.filter(
    (volume) => !(isVolumeDeclaredByAuthor && volume.name === OUR_NAME),
  );
  remove(spec, 'volumes', (volume) => addedVolumes.includes(volume));
  return { usedAgentAnnotations, ...diagnostics };
}

/**
 * Finds the container that the policy added. It has our name, our volume, and a variable that names its role. Any other
 * container is the author's own.
 */
function injectedContainer(pod: PodTemplate): Container | undefined {
  const name = annotationsOf(pod)[ANNOTATION.initContainer];
  const container = pod.spec?.initContainers?.find((candidate) => nameOf(candidate) === name);
  if (container === undefined || !hasOurName(container)) return undefined;
  const hasVolume = container.volumeMounts?.some(
    (mount) => hasOurName(mount) && mount.mountPath === DEFAULT_CREDENTIALS_PATH,
  );
  const hasRoleVariable = container.env?.some(({ name }) => ROLE_VARIABLES.includes(name));
  return hasVolume && hasRoleVariable ? container : undefined;
}

/**
 * Warns about environment variables of our old container that the current policy does not set, which means that their
 * names are not among the `words` of its expressions. They were either removed from the settings or added by hand.
 */
function lostVariableWarnings(container: Container, { words }: PossibleAdditions): string[] {
  const lost = (container.env ?? []).map(nameOf).filter((name) => !words.has(name));
  if (lost.length === 0) return [];
  const advice = "to keep a variable, add it to the chart's injection.env";
  return [`our init container is replaced, and loses ${sanitize(lost.join(', '))}: ${advice}`];
}

function removeAnnotations(
  annotations: StringMap,
  policyAnnotations: readonly string[],
  usedAgentAnnotations: boolean,
): void {
  // An author who has switched to our annotations still needs the role annotation that was added, so it stays.
  const added = [
    ...policyAnnotations,
    ...(usedAgentAnnotations ? [`${AGENT_PREFIX}agent-inject-status`] : []),
    ...(usedAgentAnnotations && !usesOurAnnotations(annotations)
      ? annotationsAskingFor('login')
      : []),
  ];
  for (const key of added) Reflect.deleteProperty(annotations, key);
}

/** Takes out the added pod-level limits, such as `cpu=1`, unless the author has changed them since. */
function removePodLimits(resources: unknown, added: readonly string[]): void {
  if (added.length === 0) return;
  const limits = fields(fields(resources)['limits']);
  for (const [name, amount] of Object.entries(limits)) {
    if (added.includes(`${name}=${text(amount)}`)) Reflect.deleteProperty(limits, name);
  }
  if (Object.keys(limits).length === 0) Reflect.deleteProperty(fields(resources), 'limits');
}

/** Takes our volumes off the list of those that Velero skips (deploy/policies/pieces/backups.yaml). */
function restoreBackupExcludes(annotations: StringMap, ourVolumes: readonly string[]): void {
  const listed = text(annotations[BACKUP_EXCLUDES])?.split(',') ?? [];
  const kept = listed.filter((name) => !ourVolumes.includes(name));
  if (kept.length === 0) Reflect.deleteProperty(annotations, BACKUP_EXCLUDES);
  else Reflect.set(annotations, BACKUP_EXCLUDES, kept.join(','));
}

/** Whether the author has replaced the injector's annotations with ours. */
function usesOurAnnotations(annotations: StringMap): boolean {
  return (
    !(`${AGENT_PREFIX}agent-inject` in annotations) ||
    annotationsAskingFor('secrets').some((key) => key in annotations)
  );
}

/**
 * Whether our container's mount is of one of the app's volumes, which it mounts to read templates. Such a volume can
 * have any name, even one like ours.
 */
function mountsAppVolume(mount: VolumeMount): boolean {
  const isOurs = /^kubernetes-vault-(tls-secret|agent-extra-secret|folder-\d+)$/.test(
    nameOf(mount),
  );
  return !isOurs && (text(mount.mountPath) ?? '').startsWith('/var/run/kubernetes-vault/agent/');
}

/**
 * Returns the containers that `agent-inject-containers` excludes, whose mounts are all the author's. A container that
 * was taken off that list after the last run is not among them: it still has the policy's mount, which is recognized by
 * its explicit `readOnly: false`.
 */
function excludedContainers(pod: PodTemplate): Container[] {
  const chosen = text(annotationsOf(pod)[`${AGENT_PREFIX}agent-inject-containers`])?.match(
    /[^,\s]+/g,
  );
  if (!chosen) return [];
  const isAdded = (mount: VolumeMount) => mount.name === OUR_NAME && mount.readOnly === false;
  return (pod.spec?.containers ?? []).filter(
    (app) => !chosen.includes(nameOf(app)) && !app.volumeMounts?.some(isAdded),
  );
}

/**
 * Removes the mounts for secrets that have a folder of their own. The app's remaining mounts of our volume were
 * originally mounts of the Vault Agent Injector's volume, `vault-secrets`. They get that name back if the pod still has
 * the injector's annotations.
 */
function restoreAgentMounts(app: Container, hasAgentAnnotations: boolean): void {
  remove(app, 'volumeMounts', (mount) => EXTRA_FOLDER_VOLUME.test(nameOf(mount)));
  for (const mount of app.volumeMounts ?? []) {
    if (hasAgentAnnotations && mount.name === OUR_NAME) mount.name = 'vault-secrets';
  }
}

/**
 * Removes the variables and the mount that the policy added. An author can also use our volume, for a variable with
 * another name or for a mount at another path, and those uses stay.
 */
function removeVariablesAndMount(
  app: Container,
  volumes: readonly string[],
  folder: string | undefined,
): void {
  const names = remove(app, 'env', ({ name, valueFrom }) => {
    const { volumeName, key, path } = valueFrom?.fileKeyRef ?? {};
    return volumes.some((one) => one === volumeName) && key === name && path === '.vault-env';
  }).map(nameOf);
  // The policy never adds a variable that the app already has. So an empty variable of the same name is the fallback
  // that the policy added.
  const isEmpty = ({ value, valueFrom }: EnvVar) => !(value || valueFrom);
  remove(app, 'env', (variable) => names.includes(nameOf(variable)) && isEmpty(variable));
  const added = app.volumeMounts?.findLast((mount) => {
    const isAtFolder = folder === undefined ? !mount.subPath : mount.mountPath === folder;
    return (
      volumes.includes(nameOf(mount)) && !EXTRA_FOLDER_VOLUME.test(nameOf(mount)) && isAtFolder
    );
  });
  remove(app, 'volumeMounts', (mount) => mount === added);
}

const PROBE_ACTIONS = ['httpGet', 'tcpSocket', 'exec', 'grpc'] as const;
const MIN_TIMEOUT_SECONDS = 10;

/**
 * Restores the app's own liveness probe. With vault-on-change, the policy points that probe at the sidecar, and saves
 * its original target in RESTART_CONTAINERS. The period and the threshold stay as they are, since the author may have
 * changed them.
 */
function restoreProbe(
  app: Container,
  ourContainers: readonly Container[],
  diagnostics: { errors: string[]; warnings: string[] },
): void {
  const probe = app.livenessProbe ?? {};
  const { path, port, httpHeaders } = probe.httpGet ?? {};
  // A line has the container's name, its failure threshold and its original probe: `app 3 HTTP 8080 /healthz`.
  const lines = variableLines(ourContainers, 'RESTART_CONTAINERS');
  const line = lines.find((candidate) => path === `/livez/${candidate.split(' ')[0]}`);
  const targetsSidecar =
    lines.length > 0 && ourContainers.some((container) => listsPort(container, port));
  if (line === undefined && !targetsSidecar) return;

  const subject = `the liveness probe of the container ${sanitize(nameOf(app))}`;
  delete probe.httpGet;
  if (PROBE_ACTIONS.some((action) => probe[action])) return;
  if (line === undefined || !targetsSidecar) {
    const advice = "replace its whole httpGet with the app's own path, port and scheme";
    diagnostics.errors.push(
      `${subject} was led through the sidecar, and then partly changed: ${advice}`,
    );
    return;
  }
  restoreTimeout(probe, variableLines(ourContainers, 'RESTART_PROBES'), line.split(' ')[0]);
  const [, scheme, digits, appPath] = /^\S+ .*?\b(HTTPS?|TCP) (\d+)(?: (.*))?$/s.exec(line) ?? [];
  if (scheme === undefined) return;
  const appPort = Number(digits);
  const httpGet = {
    path: appPath,
    port: appPort,
    ...(scheme !== 'HTTP' && { scheme }),
    ...(httpHeaders?.length && { httpHeaders }),
  };
  Object.assign(probe, scheme === 'TCP' ? { tcpSocket: { port: appPort } } : { httpGet });
  // The policy replaced a named port with its number, so the probe does not follow if the app's port changes.
  if (app.ports?.some(nameOf) && !listsPort(app, appPort)) {
    const advice = "if the app's port has changed, write its own probe again";
    diagnostics.warnings.push(
      `${subject} goes to port ${appPort}, which it does not list: ${advice}`,
    );
  }
}

/**
 * The policy adds one second to the timeout, for the detour through the sidecar, or raises it to ten seconds. It saves the
 * original in RESTART_PROBES, whose lines read `CONTAINER PERIOD TIMEOUT GRACE`. Any other timeout is the author's, and stays.
 */
function restoreTimeout(
  probe: Probe,
  lines: readonly string[],
  container: string | undefined,
): void {
  const originalTimeout = Number(
    lines.map((line) => line.split(' ')).find(([name]) => name === container)?.[2],
  );
  const isFromPolicy =
    probe.timeoutSeconds === originalTimeout + 1 ||
    (probe.timeoutSeconds === MIN_TIMEOUT_SECONDS && originalTimeout < MIN_TIMEOUT_SECONDS);
  if (!isFromPolicy) return;
  // One second is the default in Kubernetes, so the field can be left out.
  if (originalTimeout === 1) delete probe.timeoutSeconds;
  else probe.timeoutSeconds = originalTimeout;
}

/** Returns the lines of an environment variable as the container sees them, with `$$` unescaped. */
function variableLines(containers: readonly Container[], name: string): string[] {
  const variable = containers
    .flatMap((container) => container.env ?? [])
    .find((candidate) => nameOf(candidate) === name);
  return text(variable?.value)?.split('$$').join('$').split('\n') ?? [];
}

/**
 * Removes the liveness probes that have no action. `uninject` leaves only the timings of a probe that the policy had
 * added, and the policy may not have filled it in again.
 */
export function dropEmptyProbes(pod: PodTemplate): void {
  for (const container of allContainers(pod.spec)) {
    // An action that has been set aside for its odd shape still has its key.
    const hasAction = Object.entries(container.livenessProbe ?? {}).some(
      ([key, value]) => value !== null && PROBE_ACTIONS.some((action) => action === key),
    );
    if (!hasAction) delete container.livenessProbe;
  }
}

type Named = { name?: string };

/**
 * Removes the matching items from the list `owner[key]`, and returns them. If the list becomes empty, it is removed
 * too.
 */
function remove<Key extends string, Owner extends Partial<Record<Key, Named[]>>>(
  owner: Owner,
  key: Key,
  matches: (item: NonNullable<Owner[Key]>[number]) => boolean,
): NonNullable<Owner[Key]>[number][] {
  const items = owner[key] ?? [];
  const [removed, kept] = [items.filter(matches), items.filter((item) => !matches(item))];
  if (removed.length > 0 && kept.length === 0) delete owner[key];
  else if (removed.length > 0) Reflect.set(owner, key, kept);
  return removed;
}

function listsPort({ ports }: Container, port: unknown): boolean {
  return (ports ?? []).some(({ containerPort }) => containerPort === port);
}

function nameOf({ name }: Named): string {
  return text(name) ?? '';
}

function hasOurName(item: Named): boolean {
  return `${nameOf(item)}-`.startsWith(`${OUR_NAME}-`);
}
