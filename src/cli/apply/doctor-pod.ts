/**
 * Runs the doctor in a pod that has the controllers' image, identity, configuration and network. `helm test` does the
 * same, but prints only text, and can't try a configuration that isn't installed yet.
 */
import { randomUUID } from 'node:crypto';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import { fieldsIn } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { findByName } from '../../shared/kube/init-facts.ts';
import type { KubeObject, Pod, PodSpec } from '../../shared/wire/kubernetes.ts';
import { linesOf } from '../common/configure/change.ts';
import { ignoreUnreadable } from '../common/configure/installation.ts';
import type { Finding } from '../common/findings/report.ts';
import { logOf, reportWhileWaiting, whyWaiting } from './pods.ts';
import type { Controllers } from './rendering.ts';

export interface DoctorDeps {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly progress: (line: string) => void;
  readonly namespace: string;
  readonly timeoutMs: number;
}

/** For `planned`, the doctor gets copies of the configuration and the NetworkPolicy that Helm would install. */
type Subject = 'installed' | 'planned';

/** Without findings, `problem` has the lines that say why the doctor did not run. */
export type DoctorResult = { readonly findings: Finding[] } | { readonly problem: string[] };

const CONTAINER = 'doctor';
/** Marks the objects that exist only while a run needs them. */
const LABEL = 'kubernetes-vault-apply';
const COLLECTIONS = {
  Pod: ['api/v1', 'pods'],
  ConfigMap: ['api/v1', 'configmaps'],
  ServiceAccount: ['api/v1', 'serviceaccounts'],
  NetworkPolicy: ['apis/networking.k8s.io/v1', 'networkpolicies'],
} as const;

type Kind = keyof typeof COLLECTIONS;

const LOOK_EVERY_MS = 250;
/** The kubelet would try these again for good. */
const HOPELESS: readonly unknown[] = ['ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName'];

export class DoctorPod implements AsyncDisposable {
  readonly #deps: DoctorDeps;
  readonly #controllers: Controllers;
  #hasObjects = false;

  constructor(controllers: Controllers, deps: DoctorDeps) {
    this.#controllers = controllers;
    this.#deps = deps;
  }

  async run(subject: Subject, controllers = this.#controllers): Promise<DoctorResult> {
    const name = `${this.#controllers.doctor.metadata?.name}-${randomUUID().slice(0, 5)}`;
    this.#hasObjects = true;
    try {
      const hasAccount = subject === 'installed' || (await this.hasAccount());
      for (const [kind, object] of objectsFor(controllers, { subject, name, hasAccount }))
        await this.#create(kind, object);
      return await this.#resultOf(name);
    } catch (error) {
      return { problem: [asKubeError(error).message] };
    } finally {
      await this[Symbol.asyncDispose]();
    }
  }

  /** Whether the controllers' service account exists, without which the doctor can't log in. */
  async hasAccount(): Promise<boolean> {
    const path = `${this.#pathOf('ServiceAccount')}/${this.#controllers.doctor.spec?.serviceAccountName}`;
    const request = { name: "get the controllers' service account", path };
    return (await this.#deps.client.json(request).catch(ignoreUnreadable)) !== undefined;
  }

  /** Also removes what a killed run has left. After a failure here, the next run does the same. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#hasObjects) return;
    const kinds = Object.keys(COLLECTIONS) as Kind[];
    await Promise.all(kinds.map((kind) => this.#removeAll(kind).catch(asKubeError)));
    this.#hasObjects = false;
  }

  #pathOf(kind: Kind): string {
    const [group, resource] = COLLECTIONS[kind];
    return `/${group}/namespaces/${this.#deps.namespace}/${resource}`;
  }

  async #create(kind: Kind, value: object): Promise<void> {
    const body = { contentType: 'application/json', value };
    const request = { name: `create the doctor's ${kind}`, path: this.#pathOf(kind), body };
    await this.#deps.client.json({ ...request, method: 'POST' }).catch((error: unknown) => {
      // The name is new, so only a repetition of this request can have taken it.
      if (asKubeError(error).kind !== 'conflict') throw error;
    });
  }

  async #removeAll(kind: Kind): Promise<void> {
    const { client } = this.#deps;
    const all = collectionAt<KubeObject>(client, this.#pathOf(kind));
    for (const { metadata } of await listAll(all, { labelSelector: `${LABEL}=doctor` })) {
      const path = `${all.path}/${metadata?.name}`;
      await client
        .json({ name: `delete the doctor's ${kind}`, method: 'DELETE', path })
        .catch(ignoreUnreadable);
    }
  }

  /** A mesh may add containers that never end, so this waits only for the doctor's own. */
  async #resultOf(name: string): Promise<DoctorResult> {
    const { client, clock, timeoutMs } = this.#deps;
    const read = () =>
      client.json<Pod>({ name: "get the doctor's pod", path: `${this.#pathOf('Pod')}/${name}` });
    const deadline = clock.now() + timeoutMs;
    let pod = await read();
    using _ = reportWhileWaiting(this.#deps, 'the doctor', async () =>
      pod.status?.phase === 'Running' ? [] : [whyWaiting(pod)],
    );
    for (; ; pod = await read()) {
      const { state } = findByName(CONTAINER, pod.status?.containerStatuses) ?? {};
      if (state?.terminated) break;
      if (pod.status?.phase === 'Failed' || HOPELESS.includes(state?.waiting?.reason))
        return { problem: [whyWaiting(pod)] };
      if (clock.now() >= deadline)
        return { problem: [`after ${formatDuration(timeoutMs)}: ${whyWaiting(pod)}`] };
      await pause(clock, LOOK_EVERY_MS);
    }
    const log = await logOf(client, pod, CONTAINER);
    // The log also has the doctor's lines of progress.
    const { findings } = fieldsIn(/^\{$.*^\}$/ms.exec(log)?.[0] ?? '');
    if (Array.isArray(findings)) return { findings };
    const { reason, message } =
      findByName(CONTAINER, pod.status?.containerStatuses)?.state?.terminated ?? {};
    return {
      problem: [`it has printed no report: ${message ?? reason}`, ...linesOf(log).slice(-5)],
    };
  }
}

interface PodOptions {
  readonly subject: Subject;
  /** The name of every object. */
  readonly name: string;
  /** Before the first installation, the pod gets a service account of its own, which Vault doesn't accept. */
  readonly hasAccount: boolean;
}

/** The pod comes last. */
function objectsFor(
  controllers: Controllers,
  { subject, name, hasAccount }: PodOptions,
): [Kind, object][] {
  const { deployment, doctor, config, networkPolicy } = controllers;
  const metadata = { name, labels: { [LABEL]: 'doctor' } };
  // The user's labels and annotations keep the controllers out of a mesh, or let them through a NetworkPolicy.
  const { labels, annotations } = deployment.spec?.template.metadata ?? {};
  const pod = (spec: PodSpec, ...flags: string[]) => ({
    ...doctor,
    metadata: {
      name,
      labels: { ...labels, ...doctor.metadata?.labels, ...metadata.labels },
      annotations: { ...annotations, 'kubectl.kubernetes.io/default-container': CONTAINER },
    },
    spec: {
      ...spec,
      terminationGracePeriodSeconds: 1,
      containers: spec.containers?.map((one) => ({
        ...one,
        args: [...(one.args ?? []), '--output=json', ...flags],
      })),
    },
  });
  const { spec = {} } = doctor;
  if (subject === 'installed') return [['Pod', pod(spec)]];

  const objects: [Kind, object][] = [['ConfigMap', { ...config, metadata }]];
  if (networkPolicy) {
    const podSelector = { matchLabels: metadata.labels };
    objects.push([
      'NetworkPolicy',
      { ...networkPolicy, metadata, spec: { ...networkPolicy.spec, podSelector } },
    ]);
  }
  if (!hasAccount)
    objects.push(['ServiceAccount', { apiVersion: 'v1', kind: 'ServiceAccount', metadata }]);
  const trial = {
    ...spec,
    ...(!hasAccount && { serviceAccountName: name }),
    volumes: (spec.volumes ?? []).map((one) =>
      one.name === 'config' ? { ...one, configMap: { name } } : one,
    ),
  };
  return [...objects, ['Pod', pod(trial, '--pre')]];
}
