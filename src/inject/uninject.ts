/**
 * Takes out of a pod what an earlier `inject` has added, so that the policy sees the pod as its author wrote it.
 * That may have been another release, so additions are known by their connection to our container, not from a list.
 */
import { elements, type Fields, fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Vocabulary } from './policy.ts';
import { annotationsOf } from './workloads.ts';

const OURS = 'kubernetes-vault';
const FOLDER = '/var/run/secrets/boostport.com';
const PREFIX = 'pod.boostport.com/vault-';
const AGENT_PREFIX = 'vault.hashicorp.com/';
const OTHER_FOLDER = /^kubernetes-vault-folder-\d+$/;
const ROLE_VARIABLES = ['VAULT_APPROLE', 'VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN'];

export interface Uninjected {
  /** Whether the pod was served in the place of the Vault Agent Injector. */
  readonly wasAgent: boolean;
  readonly mistakes: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Changes the pod in place. Call `dropEmptyProbes` after the policy has run.
 * @returns undefined if the pod has no init container of ours, or one that its author has declared
 */
export function uninject(pod: Fields, known: Vocabulary): Uninjected | undefined {
  const spec = fields(pod['spec']);
  const main = injectedContainer(pod);
  if (main === undefined) return undefined;
  const containers = remove(spec, 'initContainers', (one) => {
    return hasOurName(one) && one['image'] === main['image'];
  });
  const mounted = containers
    .flatMap((one) => listOf(one, 'volumeMounts'))
    .filter((mount) => !isBorrowed(mount))
    .map(nameOf);
  const volumes = listOf(spec, 'volumes').filter(
    (one) => hasOurName(one) && mounted.includes(nameOf(one)),
  );
  const wasAgent = volumes
    .flatMap((volume) => listOf(fields(volume['downwardAPI']), 'items'))
    .some(({ path }) => String(path).startsWith(AGENT_PREFIX));
  removeAnnotations(annotationsOf(pod), known.annotations, wasAgent);

  const notes = { mistakes: [], warnings: lostVariables(main, known) };
  // The injector's annotations choose the folder, too, and may name another one by now.
  const folder = wasAgent ? undefined : (linesOf([main], 'APP_FOLDER')[0] ?? FOLDER);
  const unserved = wasAgent ? neverServed(pod) : [];
  for (const app of containersOf(pod)) {
    if (!unserved.includes(app)) removeVariablesAndMount(app, volumes.map(nameOf), folder);
    if (wasAgent) restoreAgentMounts(app, !hasMoved(annotationsOf(pod)));
    restoreProbe(app, containers, notes);
  }
  // An author who mounts single files from our volume has declared it, perhaps with a sizeLimit.
  const isDeclared = containersOf(pod).some((app) =>
    listOf(app, 'volumeMounts').some((mount) => nameOf(mount) === OURS),
  );
  remove(spec, 'volumes', (one) => volumes.includes(one) && !(isDeclared && nameOf(one) === OURS));
  return { wasAgent, ...notes };
}

/** The policy's container has our name and pins its role. With any other name, a container is the author's own. */
function injectedContainer(pod: Fields): Fields | undefined {
  const name = annotationsOf(pod)[`${PREFIX}init-container`];
  const container = listOf(fields(pod['spec']), 'initContainers').find(
    (one) => nameOf(one) === name,
  );
  if (container === undefined || !hasOurName(container)) return undefined;
  const hasVolume = listOf(container, 'volumeMounts').some((mount) => {
    return hasOurName(mount) && mount['mountPath'] === FOLDER;
  });
  const pinsRole = listOf(container, 'env').some((one) => ROLE_VARIABLES.includes(nameOf(one)));
  return hasVolume && pinsRole ? container : undefined;
}

/** They have left the settings, or someone has added them by hand. */
function lostVariables(container: Fields, { words }: Vocabulary): string[] {
  const lost = listOf(container, 'env')
    .map(nameOf)
    .filter((name) => !words.has(name));
  if (lost.length === 0) return [];
  const advice = "to keep a variable, add it to the chart's injection.env";
  return [`our init container is replaced, and loses ${sanitize(lost.join(', '))}: ${advice}`];
}

function removeAnnotations(
  annotations: Fields,
  written: readonly string[],
  wasAgent: boolean,
): void {
  // An author who has moved on needs the role that was added.
  const added = [
    ...written,
    ...(wasAgent ? [`${AGENT_PREFIX}agent-inject-status`] : []),
    ...(wasAgent && !hasMoved(annotations) ? [`${PREFIX}approle`, `${PREFIX}role`] : []),
  ];
  for (const key of added) Reflect.deleteProperty(annotations, key);
}

/** Whether the author has replaced the injector's annotations with ours. */
function hasMoved(annotations: Fields): boolean {
  return (
    !(`${AGENT_PREFIX}agent-inject` in annotations) ||
    ['env', 'secrets', 'templates'].some((key) => PREFIX + key in annotations)
  );
}

/** Our container can mount a volume of the app for its templates, and that volume can have any name. */
function isBorrowed(mount: Fields): boolean {
  const isOurs = /^kubernetes-vault-(tls-secret|agent-extra-secret|folder-\d+)$/.test(
    nameOf(mount),
  );
  return !isOurs && String(mount['mountPath']).startsWith('/var/run/kubernetes-vault/agent/');
}

/**
 * The containers that `agent-inject-containers` leaves out, whose mounts are all the author's. One that has only just
 * left that list still has the policy's mount, which spells out `readOnly: false`.
 */
function neverServed(pod: Fields): Fields[] {
  const chosen = text(annotationsOf(pod)[`${AGENT_PREFIX}agent-inject-containers`])?.match(
    /[^,\s]+/g,
  );
  if (!chosen) return [];
  const isAdded = (mount: Fields) => nameOf(mount) === OURS && mount['readOnly'] === false;
  return listOf(fields(pod['spec']), 'containers').filter(
    (app) => !chosen.includes(nameOf(app)) && !listOf(app, 'volumeMounts').some(isAdded),
  );
}

/** Removes the folders of single secrets. The mounts that an app has of our volume were those of the injector's. */
function restoreAgentMounts(app: Fields, asksAgent: boolean): void {
  remove(app, 'volumeMounts', (mount) => OTHER_FOLDER.test(nameOf(mount)));
  for (const mount of asksAgent ? listOf(app, 'volumeMounts') : []) {
    if (nameOf(mount) === OURS) Reflect.set(mount, 'name', 'vault-secrets');
  }
}

/** An author can use our volume too, for a variable of another name or at another path. Those uses stay. */
function removeVariablesAndMount(
  app: Fields,
  volumes: readonly string[],
  folder: string | undefined,
): void {
  const names = remove(app, 'env', ({ name, valueFrom }) => {
    const { volumeName, key, path } = fields(fields(valueFrom)['fileKeyRef']);
    return volumes.includes(String(volumeName)) && key === name && path === '.vault-env';
  }).map(nameOf);
  // The policy adds no variable that the app has itself, so an empty one of the same name is its fallback.
  remove(app, 'env', (one) => names.includes(nameOf(one)) && !(one['value'] || one['valueFrom']));
  const added = listOf(app, 'volumeMounts').findLast((mount) => {
    const isAtFolder = folder === undefined ? !mount['subPath'] : mount['mountPath'] === folder;
    return volumes.includes(nameOf(mount)) && !OTHER_FOLDER.test(nameOf(mount)) && isAtFolder;
  });
  remove(app, 'volumeMounts', (mount) => mount === added);
}

const ACTIONS = ['httpGet', 'tcpSocket', 'exec', 'grpc'];

/**
 * With vault-on-change, the app's liveness probe asks the sidecar, and RESTART_CONTAINERS has what it asked before.
 * Its period and threshold stay as they are, since the author may have changed them.
 */
function restoreProbe(
  app: Fields,
  ours: readonly Fields[],
  notes: { mistakes: string[]; warnings: string[] },
): void {
  const probe = fields(app['livenessProbe']);
  const { path, port, httpHeaders } = fields(probe['httpGet']);
  const lines = linesOf(ours, 'RESTART_CONTAINERS');
  const line = lines.find((one) => path === `/livez/${one.split(' ')[0]}`);
  const asksSidecar = lines.length > 0 && ours.some((one) => portsOf(one).includes(port));
  if (line === undefined && !asksSidecar) return;

  const subject = `the liveness probe of the container ${sanitize(nameOf(app))}`;
  Reflect.deleteProperty(probe, 'httpGet');
  if (ACTIONS.some((action) => probe[action])) return;
  if (line === undefined || !asksSidecar) {
    const advice = "replace its whole httpGet with the app's own path, port and scheme";
    notes.mistakes.push(
      `${subject} was led through the sidecar, and then partly changed: ${advice}`,
    );
    return;
  }
  const [, scheme, digits, ownPath] = /^\S+ .*?\b(HTTPS?|TCP) (\d+)(?: (.*))?$/.exec(line) ?? [];
  if (scheme === undefined) return;
  const ownPort = Number(digits);
  const httpGet = {
    path: ownPath,
    port: ownPort,
    ...(scheme !== 'HTTP' && { scheme }),
    ...(elements(httpHeaders).length > 0 && { httpHeaders }),
  };
  Object.assign(probe, scheme === 'TCP' ? { tcpSocket: { port: ownPort } } : { httpGet });
  restoreTimeout(probe, linesOf(ours, 'RESTART_PROBES'), line.split(' ')[0]);
  // A port's name was replaced with its number, so the probe does not follow when the number changes.
  if (listOf(app, 'ports').some(nameOf) && !portsOf(app).includes(ownPort)) {
    const advice = "if the app's port has changed, write its own probe again";
    notes.warnings.push(`${subject} goes to port ${ownPort}, which it does not list: ${advice}`);
  }
}

/** The policy adds a second for the sidecar. Any other timeout is the author's, or that of a release which added none. */
function restoreTimeout(
  probe: Fields,
  lines: readonly string[],
  container: string | undefined,
): void {
  const own = Number(
    lines.map((line) => line.split(' ')).find(([name]) => name === container)?.[2],
  );
  if (probe['timeoutSeconds'] !== own + 1) return;
  if (own === 1) Reflect.deleteProperty(probe, 'timeoutSeconds');
  else Reflect.set(probe, 'timeoutSeconds', own);
}

/** The lines of a variable, as the container sees them. */
function linesOf(containers: readonly Fields[], name: string): string[] {
  const variable = containers
    .flatMap((one) => listOf(one, 'env'))
    .find((one) => nameOf(one) === name);
  return text(variable?.['value'])?.split('$$').join('$').split('\n') ?? [];
}

/** A probe that the policy had added has only its times left. It goes, unless the policy has filled it again. */
export function dropEmptyProbes(pod: Fields): void {
  for (const container of containersOf(pod)) {
    const probe = fields(container['livenessProbe']);
    if (!ACTIONS.some((action) => probe[action]))
      Reflect.deleteProperty(container, 'livenessProbe');
  }
}

/** Returns what it has removed from the list. A list that this leaves empty goes too. */
function remove(owner: Fields, key: string, isOurs: (item: Fields) => boolean): Fields[] {
  const removed = listOf(owner, key).filter(isOurs);
  const kept = elements(owner[key]).filter((item) => !removed.includes(fields(item)));
  if (removed.length > 0 && kept.length === 0) Reflect.deleteProperty(owner, key);
  else if (removed.length > 0) Reflect.set(owner, key, kept);
  return removed;
}

function containersOf(pod: Fields): Fields[] {
  return ['initContainers', 'containers'].flatMap((key) => listOf(fields(pod['spec']), key));
}

function portsOf(container: Fields): unknown[] {
  return listOf(container, 'ports').map(({ containerPort }) => containerPort);
}

function listOf(owner: Fields, key: string): Fields[] {
  return elements(owner[key]).map(fields);
}

function nameOf({ name }: Fields): string {
  return text(name) ?? '';
}

function hasOurName(item: Fields): boolean {
  return `${nameOf(item)}-`.startsWith(`${OURS}-`);
}
