import type {
  ContainerStart,
  InitContainerState,
  RunningContainer,
} from '../../../src/shared/kube/init-facts.ts';
import type { PodFacts } from '../../../src/shared/kube/pod-facts.ts';
import { readDiagnosis } from '../../../src/shared/wire/diagnosis.ts';
import type { FailureReason } from '../../../src/shared/wire/termination.ts';

/**
 * The facts of a pod that wants a credential. Every method returns a new builder:
 * `aPod().named('web-1').inNamespace('a').asking('web')`. By default, its init container runs for the first
 * time.
 */
export class PodBuilder {
  readonly uid: string;
  readonly #pod: Description;

  constructor(pod: Description) {
    this.uid = uidOf(pod);
    this.#pod = pod;
  }

  named = (name: string) => this.#but({ name });
  inNamespace = (namespace: string) => this.#but({ namespace });
  asking = (approle: string | undefined) => this.#but({ approle });
  at = (...ips: string[]) => this.#but({ ips });
  /** The annotation that names the port, and the init container's containerPorts. */
  onPort = (initPort: string, ports = [Number(initPort)]) => this.#but({ initPort, ports });
  /** Its init container opens reverse connections. */
  connecting = (usesNamespaceRole = true) =>
    this.#but({ connectsToControllers: true, usesNamespaceRole });
  withVariables = () => this.#but({ variables: { node: 'node-1', origin: 'vault-env' } });
  onHostNetwork = () => this.#but({ hostNetwork: true });
  mirrored = () => this.#but({ mirror: true });
  deleting = () => this.#but({ deleting: true });
  inPhase = (phase: string) => this.#but({ phase });
  naming = (initContainer: string | undefined) => this.#but({ initContainer });
  /** The spec has no init container of the annotated name. */
  withoutContainer = () => this.#but({ container: 'absent' });
  /** The init container has not started yet, or is between two starts. */
  waiting = () => this.#but({ container: 'waiting' });
  /** The init container is running, but its status has no container ID yet. */
  runningWithoutId = () => this.#but({ container: 'running without id' });
  ended = (exitCode = 0) => this.#but({ container: 'ended', exitCode });

  /** The init container's last start failed with a termination message. */
  saying(reason: FailureReason, message: string, fields = {}): PodBuilder {
    const pod = this.#pod;
    const last = pod.container === 'ended' ? pod.starts : pod.starts - 1;
    return this.#but({
      failure: { containerId: containerId(pod, last), reason, ...readDiagnosis(message, fields) },
    });
  }

  /** The init container is running again, after its previous start ended with `exitCode`. */
  restarted = (exitCode = 1) =>
    this.#but({ container: 'running', exitCode, starts: this.#pod.starts + 1 });
  /** Running as a native sidecar that has or has not reported that it is started. */
  asSidecar = (sidecarStarted: boolean) =>
    this.#but({ container: 'running', sidecarStarted, isStartDoubtful: false });
  /** Like `asSidecar`, but the kubelet was restarted, and can be wrong. */
  afterKubeletRestart = (sidecarStarted: boolean) =>
    this.#but({ container: 'running', sidecarStarted, isStartDoubtful: true });
  /** Deleted and created again: the same name, another UID. */
  recreated = () =>
    this.#but({
      container: 'running',
      generation: this.#pod.generation + 1,
      starts: 1,
      deleting: false,
    });

  facts(): PodFacts {
    const { generation: _g, ports: _p, starts: _s, exitCode: _e, ...described } = this.#pod;
    const { sidecarStarted: _d, isStartDoubtful: _i, ...rest } = described;
    return { ...rest, uid: this.uid, initState: container(this.#pod) };
  }

  #but(change: Partial<Description>): PodBuilder {
    return new PodBuilder({ ...this.#pod, ...change });
  }
}

interface Description extends Omit<PodFacts, 'uid' | 'initState'> {
  readonly generation: number;
  readonly ports: readonly number[];
  /** Which start of the init container this is, from 1. */
  readonly starts: number;
  readonly container: 'absent' | 'waiting' | 'running' | 'running without id' | 'ended';
  readonly exitCode: number;
  readonly sidecarStarted: boolean;
  readonly isStartDoubtful: boolean;
}

export function aPod(): PodBuilder {
  return new PodBuilder({
    name: 'web-1',
    namespace: 'shop',
    generation: 0,
    serviceAccount: 'default',
    approle: 'web',
    initContainer: 'vault-init',
    initPort: undefined,
    phase: 'Pending',
    ips: ['10.0.0.1'],
    deleting: false,
    hostNetwork: false,
    mirror: false,
    ports: [],
    starts: 1,
    container: 'running',
    exitCode: 0,
    sidecarStarted: false,
    isStartDoubtful: false,
  });
}

/** Pods, each with its own name and address. */
export function manyPods(count: number, make: (index: number) => PodBuilder) {
  return Array.from({ length: count }, (_, index) =>
    make(index).at(`10.${1 + (index >> 16)}.${(index >> 8) & 255}.${index & 255}`),
  );
}

function container(pod: Description): InitContainerState {
  const declaredPorts = pod.ports;
  switch (pod.container) {
    case 'absent':
      return { kind: 'absent' };
    case 'waiting':
      return { kind: 'waiting', declaredPorts };
    case 'ended':
      return { kind: 'ended', start: start(pod), exitCode: pod.exitCode, declaredPorts };
    case 'running':
    case 'running without id':
      return running(pod);
  }
}

function running(pod: Description): RunningContainer {
  const hasId = pod.container === 'running';
  const { startedAt } = start(pod);
  return {
    kind: 'running',
    start: { ...start(pod), ...(hasId ? {} : { containerId: undefined }) },
    startedAt: Date.parse(startedAt),
    sidecarStarted: pod.sidecarStarted,
    isStartDoubtful: pod.isStartDoubtful,
    declaredPorts: pod.ports,
    previous:
      pod.starts === 1
        ? undefined
        : { containerId: containerId(pod, pod.starts - 1), exitCode: pod.exitCode },
  };
}

function start(pod: Description): ContainerStart {
  return {
    containerId: containerId(pod, pod.starts),
    restartCount: pod.starts - 1,
    startedAt: new Date(Date.UTC(2026, 0, 1, 0, pod.starts)).toISOString(),
  };
}

function containerId(pod: Description, start: number): string {
  return `containerd://${uidOf(pod)}/${start}`;
}

function uidOf({ namespace, name, generation }: Description): string {
  return `${namespace}/${name}#${generation}`;
}
