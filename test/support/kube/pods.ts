import { hash } from 'node:crypto';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { type PodDescription, type PodJson, podJson } from './pod-json.ts';

/**
 * A pod as in the API server. Every method returns a new builder: `aPod({ name: 'web-1' }).annotated('web',
 * 'init').pending().withIp('10.0.0.1').withInitRunning().build()`.
 */
export class PodBuilder {
  readonly #pod: PodDescription;

  constructor(pod: PodDescription) {
    this.#pod = pod;
  }

  /** Asks for an AppRole's credential for this init container, which is added to the spec. */
  annotated(role: string, initContainer = 'vault-init'): PodBuilder {
    return this.#but({ initContainer })
      .withAnnotation(ANNOTATION.approle, role)
      .withAnnotation(ANNOTATION.initContainer, initContainer);
  }

  /** Its init container reads the role_id with the service account. Without `role`, it is the namespace's own. */
  withNamespaceRole(role?: string): PodBuilder {
    const variables = { VAULT_ROLE_ID_LOGIN: 'role-id' };
    return this.#but({ variables }).withAnnotation(ANNOTATION.approle, role);
  }

  /** As the admission policy gives a pod the role of its group or service account. */
  withAssignedRole(role: string): PodBuilder {
    const variables = { VAULT_ROLE_ID_LOGIN: role, VAULT_APPROLE: role };
    return this.withNamespaceRole().#but({ variables });
  }

  /** Its init container opens reverse connections. */
  connectingTo(address: string): PodBuilder {
    return this.#but({ variables: { ...this.#pod.variables, CONTROLLERS_ADDRESS: address } });
  }

  /** Its init container keeps trying if a secret is missing. */
  waitingForSecrets(): PodBuilder {
    return this.#but({ variables: { ...this.#pod.variables, WAIT_FOR_SECRETS: 'true' } });
  }

  /** Its init container logs in by itself. */
  withVaultRole(role: string): PodBuilder {
    return this.#but({ variables: { VAULT_ROLE: role } })
      .withAnnotation(ANNOTATION.approle, undefined)
      .withAnnotation(ANNOTATION.role, role);
  }

  /** This pod, with the init container of `sidecar` after its own, as a Job has them. */
  followedBy(sidecar: PodBuilder): PodJson {
    const name = `${this.#pod.initContainer}-sidecar`;
    const pod = sidecar.#but({ initContainer: name, sidecar: true }).build();
    const { spec, status } = this.build();
    const both = (...lists: unknown[]) => lists.flat();
    const initContainers = both(spec['initContainers'], pod.spec['initContainers']);
    const statuses = both(status['initContainerStatuses'], pod.status['initContainerStatuses']);
    return {
      ...pod,
      spec: { ...pod.spec, initContainers, restartPolicy: 'Never' },
      status: { ...pod.status, initContainerStatuses: statuses },
    };
  }

  /** Sets an annotation, or removes it with undefined. */
  withAnnotation(key: string, value: string | undefined): PodBuilder {
    const { [key]: _old, ...others } = this.#pod.annotations;
    return this.#but({ annotations: value === undefined ? others : { ...others, [key]: value } });
  }

  /** Names the init container's port in the annotation, and declares it in the spec. */
  withInitPort(port: number): PodBuilder {
    return this.#but({ port }).withAnnotation(ANNOTATION.initPort, String(port));
  }

  labelled(labels: Readonly<Record<string, string>>): PodBuilder {
    return this.#but({ labels: { ...this.#pod.labels, ...labels } });
  }

  /** The spec has no init container at all, whatever the annotations say. */
  withoutInitContainer = () => this.#but({ initContainer: undefined });
  withServiceAccount = (serviceAccount: string) => this.#but({ serviceAccount });
  hostNetwork = () => this.#but({ hostNetwork: true });
  /** Created by a kubelet from a static manifest. */
  mirror = () => this.withAnnotation('kubernetes.io/config.mirror', `mirror-${this.#pod.name}`);
  /** Its init container has restartPolicy Always; `startupProbe` keeps `started` false until `sidecarStarted()`. */
  nativeSidecar = () => this.#but({ sidecar: true });
  pending = () => this.#but({ phase: 'Pending' });
  running = () => this.#but({ phase: 'Running' });
  succeeded = () => this.#but({ phase: 'Succeeded' });
  failed = () => this.#but({ phase: 'Failed' });
  withIp = (...ips: string[]) => this.#but({ ips });
  withoutIp = () => this.withIp();
  deleting = () => this.#but({ deleting: true });
  atVersion = (version: number) => this.#but({ resourceVersion: String(version) });

  /** Running for the first time, or again if it has ended before; at `startedAt`, RFC 3339. */
  withInitRunning(startedAt = secondsLater(this.#pod.starts)): PodBuilder {
    const starts = this.#pod.starts + 1;
    return this.#but({ container: { kind: 'running', startedAt, started: false }, starts });
  }

  withInitEnded(exitCode: number, message?: string): PodBuilder {
    return this.#but({ container: { kind: 'ended', exitCode, message }, lastExitCode: exitCode });
  }

  /** Ended with this code and running again: a new container, with the count raised by one. */
  withInitRestarted = (lastExitCode = 1) => this.#but({ lastExitCode }).withInitRunning();
  /** The node came back with a new sandbox: all containers are new, and the phase stays. */
  withNewSandbox = () => this.withInitRestarted(0);
  /** The running native sidecar's startup probe has succeeded. */
  sidecarStarted = () => this.#sidecar(true);
  /** Its kubelet was restarted, and has forgotten that the native sidecar has started (Kubernetes 1.34). */
  sidecarForgotten = () => this.#sidecar(false);

  build = (): PodJson => podJson(this.#pod);

  #sidecar(started: boolean): PodBuilder {
    const { container } = this.#pod;
    return this.#but(container.kind === 'running' ? { container: { ...container, started } } : {});
  }

  #but(change: Partial<PodDescription>): PodBuilder {
    return new PodBuilder({ ...this.#pod, ...change });
  }
}

type PodName = Partial<Pick<PodDescription, 'name' | 'namespace' | 'uid'>>;

/** A new pod: phase Pending, no IP, no annotation. */
export function aPod({ name = 'pod', namespace = 'default', uid }: PodName = {}): PodBuilder {
  return new PodBuilder({
    name,
    namespace,
    uid: uid ?? uidOf(namespace, name),
    resourceVersion: '1',
    labels: { app: name },
    annotations: {},
    serviceAccount: 'default',
    hostNetwork: false,
    sidecar: false,
    phase: 'Pending',
    ips: [],
    deleting: false,
    container: { kind: 'waiting' },
    starts: 0,
  });
}

/** The same pod always gets the same UID, so that two runs of a test print the same. */
function uidOf(namespace: string, name: string): string {
  const hex = hash('sha256', `${namespace}/${name}/0`);
  return hex.replace(/^(.{8})(.{4}).(.{3})(.{4})(.{12}).*/, '$1-$2-4$3-$4-$5');
}

function secondsLater(starts: number): string {
  return new Date(Date.parse('2026-01-01T00:00:02Z') + starts * 10_000)
    .toISOString()
    .replace('.000Z', 'Z');
}
