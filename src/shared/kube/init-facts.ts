/** What a pod's spec and status say about our init container. */

import { shortened } from '../base/bounded.ts';
import { time } from '../base/json.ts';
import { cleanText, parseBoolean } from '../base/user-text.ts';
import type { Container, ContainerStatus, PodSpec, PodStatus } from '../wire/kubernetes.ts';
import { isAssignedRole } from '../wire/role-name.ts';
import { type Failure, parseFailure } from '../wire/termination.ts';

export interface InitFacts {
  /**
   * The name in the pod's annotation. If a sidecar takes over from that container, it is the sidecar's name as soon
   * as the first container has succeeded.
   */
  readonly initContainer: string | undefined;
  readonly initState: InitContainerState;
  /** The last failure of the init container, if its status says why. */
  readonly failure?: InitFailure;
  /** The init container sets KEEP_RENEWING without `restartPolicy: Always`, so the app would never start. */
  readonly sidecarNotNative?: boolean;
  /** The init container sets VAULT_ROLE_ID_LOGIN, so its AppRole is one of the namespace's own. */
  readonly usesNamespaceRole?: boolean;
  /** The role of a group or a service account, which the admission policy has written into VAULT_APPROLE. */
  readonly assignedRole?: string;
  /** The init container sets CONTROLLERS_ADDRESS, so it opens reverse connections. */
  readonly connectsToControllers?: boolean;
  /** The init container sets WAIT_FOR_SECRETS, so it may run for long without a word in the pod's status. */
  readonly waitsForSecrets?: boolean;
}

/** Why a start of the init container has failed, usually in its own words, sanitised. */
export interface InitFailure extends Failure {
  readonly containerId: string | undefined;
}

/** The state of the init container that the pod's annotation names. */
export type InitContainerState =
  /** The annotation is missing, or the pod has no init container of that name. */
  { readonly kind: 'absent' } | WaitingContainer | RunningContainer | EndedContainer;

/** Not started yet, or, with `hasRun`, between two restarts. */
interface WaitingContainer {
  readonly kind: 'waiting';
  readonly hasRun?: true;
  /** The last exit code, if the kubelet delays the restart (CrashLoopBackOff). */
  readonly backsOffAfter?: number;
  readonly declaredPorts: readonly number[];
}

interface EndedContainer {
  readonly kind: 'ended';
  readonly start: ContainerStart;
  readonly exitCode: number;
  readonly declaredPorts: readonly number[];
}

export interface RunningContainer {
  readonly kind: 'running';
  readonly start: ContainerStart;
  /** Milliseconds since the Unix epoch, by the node's clock. Undefined if unknown. */
  readonly startedAt: number | undefined;
  /** It has restartPolicy Always, as each sidecar that the admission policy or `inject` adds. */
  readonly isNativeSidecar?: true;
  /** A native sidecar that has started, and so has its credential. */
  readonly sidecarStarted: boolean;
  /**
   * `sidecarStarted` may be wrong, because the kubelet was restarted. Up to Kubernetes 1.34, it then forgets that
   * a sidecar has started. Since 1.35, it can take a sidecar for started that still waits.
   */
  readonly isStartDoubtful: boolean;
  readonly declaredPorts: readonly number[];
  /** The previous start, if the status still has it. */
  readonly previous: { readonly containerId: string; readonly exitCode: number } | undefined;
  /** The first start of a Job's sidecar, which needs a push only if the token that was left for it is no good. */
  readonly inheritsToken?: boolean;
}

export function hasSucceeded(state: InitContainerState): state is EndedContainer & { exitCode: 0 } {
  return state.kind === 'ended' && state.exitCode === 0;
}

/** A native sidecar that has its credential already, as far as the status shows. */
export function isStartedSidecar({ sidecarStarted, isStartDoubtful }: RunningContainer): boolean {
  return sidecarStarted && !isStartDoubtful;
}

/**
 * Identifies one start of a container: by container ID, or by restart count and time if there is no
 * ID yet.
 */
export interface ContainerStart {
  readonly containerId: string | undefined;
  readonly restartCount: number;
  readonly startedAt: string;
}

export function sameStart(a: ContainerStart, b: ContainerStart): boolean {
  if (a.containerId !== undefined && b.containerId !== undefined) {
    return a.containerId === b.containerId;
  }
  return a.restartCount === b.restartCount && a.startedAt === b.startedAt;
}

/**
 * The exit code of that start of the init container; undefined while it runs, or if it is unknown.
 * A native sidecar that has certainly started counts as 0.
 */
export function exitCodeOf(start: ContainerStart, { initState }: InitFacts): number | undefined {
  if (initState.kind === 'ended') {
    return sameStart(initState.start, start) ? initState.exitCode : undefined;
  }
  if (initState.kind !== 'running') return undefined;
  if (sameStart(initState.start, start)) return isStartedSidecar(initState) ? 0 : undefined;
  const { previous } = initState;
  return previous?.containerId === start.containerId ? previous?.exitCode : undefined;
}

export function ranOutOfMemory({ containerId }: ContainerStart, { failure }: InitFacts): boolean {
  return failure?.reason === 'out-of-memory' && failure.containerId === containerId;
}

/** The latest start of the init container that is known to have succeeded. */
export function successfulStart({ initState }: InitFacts): ContainerStart | undefined {
  if (hasSucceeded(initState)) return initState.start;
  if (initState.kind !== 'running') return undefined;
  if (isStartedSidecar(initState)) return initState.start;
  const { previous, start } = initState;
  if (previous?.exitCode !== 0) return undefined;
  const { containerId } = previous;
  return { containerId, restartCount: start.restartCount - 1, startedAt: '' };
}

/** @param named the container that the pod's annotation names */
export function decodeInit(named: string | undefined, spec: PodSpec, status: PodStatus): InitFacts {
  const find = (name: string | undefined) => {
    const found = findByName(name, spec.initContainers);
    return found && factsOf(found, findByName(name, status.initContainerStatuses) ?? {}, status);
  };
  const first = find(named) ?? { initContainer: named, initState: { kind: 'absent' } };
  const { initState } = first;
  if (!hasSucceeded(initState)) return first;
  const name = `${named}-sidecar`;
  const isNative = findByName(name, spec.initContainers)?.restartPolicy === 'Always';
  const sidecar = isNative ? find(name) : undefined;
  return sidecar === undefined ? first : asRestartOf(initState, sidecar);
}

/**
 * A native sidecar never fails its pod. So a Job logs in with an ordinary init container, and a sidecar goes on with
 * that token, as it does after a restart. Here the sidecar's starts count as restarts of the first container.
 */
function asRestartOf(first: EndedContainer, sidecar: InitFacts): InitFacts {
  const { initState } = sidecar;
  if (!('start' in initState)) {
    const isFailing = sidecar.failure !== undefined || 'backsOffAfter' in initState;
    return isFailing ? sidecar : { ...sidecar, initState: first };
  }
  const restartCount = first.start.restartCount + 1 + initState.start.restartCount;
  const start = { ...initState.start, restartCount };
  if (initState.kind === 'ended' || initState.start.restartCount > 0) {
    return { ...sidecar, initState: { ...initState, start } };
  }
  const previous = { containerId: first.start.containerId ?? '', exitCode: 0 };
  return { ...sidecar, initState: { ...initState, start, previous, inheritsToken: true } };
}

/** A container has no status until the kubelet has seen its pod. */
type Status = Partial<ContainerStatus>;

function factsOf(spec: Container, status: Status, podStatus: PodStatus): InitFacts {
  const keepsRenewing = parseBoolean(variable(spec, 'KEEP_RENEWING')) === true;
  const role = variable(spec, 'VAULT_APPROLE');
  return {
    initContainer: spec.name,
    initState: containerFacts(spec, status, podStatus),
    ...failureOf(status),
    ...(keepsRenewing && spec.restartPolicy !== 'Always' && { sidecarNotNative: true }),
    ...(variable(spec, 'VAULT_ROLE_ID_LOGIN') !== '' && { usesNamespaceRole: true }),
    ...(isAssignedRole(role) && { assignedRole: role }),
    ...(variable(spec, 'CONTROLLERS_ADDRESS') !== '' && { connectsToControllers: true }),
    ...(parseBoolean(variable(spec, 'WAIT_FOR_SECRETS')) && { waitsForSecrets: true }),
  };
}

/** Sees only a value in the spec itself, not one from a ConfigMap. The last entry of a name counts. */
export function variable(container: Container, name: string): string {
  return settingIn(findByName(name, container.env?.toReversed())?.value) ?? '';
}

/** Longer than any valid value. */
const MAX_SETTING_LENGTH = 1_024;

/** The value of an annotation or a variable, cleaned. An empty one is a mistake to report, so it is not undefined. */
export function settingIn(value: string | undefined): string | undefined {
  return value && cleanText(shortened(value, MAX_SETTING_LENGTH));
}

const OUT_OF_MEMORY: Failure = {
  reason: 'out-of-memory',
  text: 'the container was killed because it ran out of memory (OOMKilled)',
};

/** The kubelet copies the container's termination message into its status. A container that was killed has left none. */
function failureOf({ state, lastState }: Status): Pick<InitFacts, 'failure'> {
  for (const terminated of [state?.terminated, lastState?.terminated]) {
    const end =
      terminated?.reason === 'OOMKilled' ? OUT_OF_MEMORY : parseFailure(terminated?.message ?? '');
    if (end !== undefined && terminated?.exitCode !== 0) {
      return { failure: { containerId: terminated?.containerID || undefined, ...end } };
    }
  }
  return {};
}

function containerFacts(
  container: Container,
  status: Status,
  podStatus: PodStatus,
): InitContainerState {
  const declaredPorts = tcpPorts(container);
  const { running, terminated } = status.state ?? {};
  const containerId = status.containerID || undefined;
  const restartCount = status.restartCount ?? 0;
  const startedAt = (running ?? terminated)?.startedAt ?? '';
  if (running) {
    const isSidecar = container.restartPolicy === 'Always';
    return {
      kind: 'running',
      start: { containerId, restartCount, startedAt },
      startedAt: time(startedAt),
      previous: previous(status),
      declaredPorts,
      ...(isSidecar && { isNativeSidecar: true }),
      sidecarStarted: isSidecar && status.started === true,
      isStartDoubtful: isSidecar && isStartDoubtful(status, podStatus),
    };
  }
  if (!terminated) {
    const last = status.lastState?.terminated;
    const backsOff = last && status.state?.waiting?.reason === 'CrashLoopBackOff';
    return {
      kind: 'waiting',
      declaredPorts,
      ...(last && { hasRun: true }),
      ...(backsOff && { backsOffAfter: last.exitCode }),
    };
  }
  const start = { containerId: terminated.containerID || containerId, restartCount, startedAt };
  return { kind: 'ended', start, exitCode: terminated.exitCode, declaredPorts };
}

export function findByName<T extends { readonly name: string }>(
  name: string | undefined,
  list: readonly T[] | undefined,
): T | undefined {
  return name ? list?.find((entry) => entry.name === name) : undefined;
}

/** The init container's VAULT_ADDR, if the pod's spec shows its value. */
export function fixedVaultUrl(
  initContainer: string | undefined,
  spec: PodSpec | undefined,
): URL | undefined {
  const env = findByName(initContainer, spec?.initContainers)?.env;
  // The kubelet takes the last of several entries.
  return URL.parse(env?.findLast(({ name }) => name === 'VAULT_ADDR')?.value ?? '') ?? undefined;
}

function tcpPorts({ ports }: Container): number[] {
  return (ports ?? [])
    .filter(({ protocol }) => (protocol || 'TCP') === 'TCP')
    .map(({ containerPort }) => containerPort);
}

/** The app's containers start after the sidecar, so one that has started contradicts a sidecar that has not. */
function isStartDoubtful({ started, ready }: Status, { containerStatuses }: PodStatus): boolean {
  if (started) return !ready;
  return (containerStatuses ?? []).some(({ state }) => state?.running || state?.terminated);
}

function previous({ lastState }: Status): RunningContainer['previous'] {
  const end = lastState?.terminated;
  return end?.containerID ? { containerId: end.containerID, exitCode: end.exitCode } : undefined;
}
