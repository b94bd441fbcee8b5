import type { KubeObject } from '../chart/rendered-chart.ts';
import { ModelWorkload } from './model-workload.ts';

/**
 * An Argo Rollout with one step, at which it pauses until it is promoted. e2e/long/rollouts/argo-rollouts.test.ts has the real
 * controller.
 */
export class ModelRollout extends ModelWorkload {
  /** The pods of each revision during the pause. Blue-green has all replicas of both. */
  atPause = { canary: 1, stable: this.spec.replicas };
  /** More of the object's `status`. */
  status: object = {};
  #stable = this.template;
  #state: 'pausing' | 'promoted' | 'aborted' = 'promoted';
  #hasDefaults = false;

  promote(): void {
    this.#state = 'promoted';
  }

  abort(): void {
    this.#state = 'aborted';
  }

  retry(): void {
    this.#state = 'pausing';
  }

  /** The template comes from a ReplicaSet, so it has the API server's defaults. */
  override undo(command?: string): void {
    super.undo(command);
    this.#hasDefaults = true;
  }

  override setTemplate(template: ModelWorkload['template']): void {
    super.setTemplate(template);
    this.#state = this.hashOf(template) === this.hashOf(this.#stable) ? 'promoted' : 'pausing';
  }

  protected override replacePods(): void {
    const { replicas } = this.spec;
    const podsOf = (template: ModelWorkload['template']) =>
      this.pods.filter((pod) => this.hashOf(pod.template) === this.hashOf(template));
    const ready = podsOf(this.template).filter(({ state }) => state === 'ready').length;
    if (this.#state === 'promoted' && ready === replicas) this.#stable = this.template;
    const canary = { pausing: this.atPause.canary, promoted: replicas, aborted: 0 }[this.#state];
    const isAtPause = this.#state !== 'aborted' && ready >= this.atPause.canary;
    const stable = isAtPause ? this.atPause.stable : replicas;
    const isUpdating = this.hashOf(this.template) !== this.hashOf(this.#stable);
    const wanted = isUpdating
      ? ([
          [this.template, canary],
          [this.#stable, stable],
        ] as const)
      : ([[this.template, replicas]] as const);
    this.pods = wanted.flatMap(([template, count]) => podsOf(template).slice(0, count));
    for (const [template, count] of wanted)
      if (podsOf(template).length < count && !this.isOverQuota) this.addPod(template);
  }

  override json(): object {
    const json: KubeObject = super.json();
    if (this.#hasDefaults) json.spec.template.spec.dnsPolicy = 'ClusterFirst';
    const abort = this.#state === 'aborted';
    const status = {
      observedGeneration: String(this.resourceVersion),
      currentPodHash: this.hashOf(this.template),
      stableRS: this.hashOf(this.#stable),
      abort,
      phase: abort ? 'Degraded' : 'Paused',
    };
    return { ...json, status: { ...json.status, ...status, ...this.status } };
  }

  override podJson(pod: ModelWorkload['pods'][number]) {
    const json = super.podJson(pod);
    const hash = this.hashOf(pod.template);
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${this.spec.name}-${hash}` };
    json.metadata.labels = { 'rollouts-pod-template-hash': hash };
    json.metadata.ownerReferences = [{ ...owner, controller: true }];
    return json;
  }
}
