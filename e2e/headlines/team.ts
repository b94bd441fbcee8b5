import assert from 'node:assert/strict';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor } from '../../test/support/inject/pods.ts';
import { list } from '../cluster/api.ts';
import { admitDeveloper } from '../support/developer.ts';
import { eventsIn } from '../support/events.ts';
import { eventually } from '../support/eventually.ts';
import { applyObjects, kubectl } from '../support/kubectl.ts';
import { type PodSeen, readyPods } from '../support/pods.ts';
import { Reader } from '../support/reader.ts';
import { guide, IDLE_APP, readyPod } from '../support/shop.ts';
import type { Installation } from './installation.ts';

/** A scenario's namespace, and its folder in Vault. */
export class Team {
  readonly installation: Installation;
  readonly namespace: string;
  readonly folder: string;
  /** An administrator, who types this namespace wherever a page says `shop`. */
  readonly reader: Reader;
  /** Like `reader`, in a folder of their own, and in Kubernetes with only `edit` in this namespace. */
  readonly developer: Reader;

  constructor(installation: Installation, namespace: string) {
    this.installation = installation;
    this.namespace = namespace;
    this.folder = `secret/apps/${namespace}`;
    this.reader = new Reader(installation.admin);
    this.reader.substitutes(/^kubectl create namespace shop\n/gm, '');
    this.reader.substitutes(/\bshop\b/g, namespace);
    this.developer = new Reader(this.reader);
  }

  async create(): Promise<void> {
    await kubectl('create', 'namespace', this.namespace);
    await this.kubectl('wait', '--for=create', 'serviceaccount/default');
    await admitDeveloper(this.developer, this.namespace);
    await this.developer.types(guide('start/install', 'imagePullSecrets for apps'));
  }

  /** A writer's release also has objects outside its namespace. */
  async remove(): Promise<void> {
    await this.reader.typed(`helm uninstall secrets -n ${this.namespace} --ignore-not-found`);
    await kubectl('delete', 'namespace', this.namespace, '--ignore-not-found', '--wait=false');
    await eventually(
      `the pods of ${this.namespace} are gone`,
      async () => (await list(`/api/v1/namespaces/${this.namespace}/pods`)).length === 0,
      120_000,
    );
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl(`--namespace=${this.namespace}`, ...args);
  }

  async apply(...objects: readonly KubeObject[]): Promise<void> {
    const { namespace } = this;
    await applyObjects(
      ...objects.map((one) => ({ ...one, metadata: { ...one.metadata, namespace } })),
    );
  }

  /** Writes a secret into the folder. */
  async put(name: string, data: object): Promise<void> {
    await this.installation.vault.request('POST', `secret/data/apps/${this.namespace}/${name}`, {
      data,
    });
  }

  /** Creates a bare pod with these lines in `vault-env`. */
  async run(name: string, env: string): Promise<void> {
    const pod = podAskingFor({ env }, { containers: [IDLE_APP] });
    await this.apply({ ...pod, metadata: { ...pod.metadata, name, labels: { app: name } } });
  }

  /** Waits until a pod from `run` is ready. Our container must have waited without a restart. */
  async started(name: string): Promise<PodSeen> {
    const [pod = assert.fail()] = await readyPods(this.namespace, `app=${name}`, 1);
    assert.equal(pod.status.initContainerStatuses?.[0]?.restartCount, 0);
    return pod;
  }

  /** Waits for the only pod of the Deployment `web`, which must not have restarted. */
  readyPod(): Promise<PodSeen> {
    return readyPod('0 0', this.namespace);
  }

  /** The value of a real Secret's key. */
  async valueIn(name: string, key: string, namespace = this.namespace): Promise<string> {
    const [secret] = await list<KubeObject>(`/api/v1/namespaces/${namespace}/secrets`, {
      fieldSelector: `metadata.name=${name}`,
    });
    return atob(secret?.data[key]);
  }

  /** Whether the object with this name has such an Event. */
  async hasEvent(name: string, text: RegExp): Promise<boolean> {
    return (await eventsIn(this.namespace, `involvedObject.name=${name}`)).some((event) =>
      text.test(event),
    );
  }

  async event(name: string, text: RegExp): Promise<void> {
    await eventually(
      `${name} has an Event that says ${text.source}`,
      () => this.hasEvent(name, text),
      120_000,
    );
  }
}
