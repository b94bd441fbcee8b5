import assert from 'node:assert/strict';
import type { Replacement } from '../../src/controller/freshness/problems.ts';
import { listWriters } from '../../src/controller/freshness/writers/deployments.ts';
import { decodeClusterWriter } from '../../src/controller/pods/cluster-writer.ts';
import { decodeWatchedPod } from '../../src/controller/pods/watched-pod.ts';
import { every } from '../../src/shared/base/clock.ts';
import type { KubeClient } from '../../src/shared/kube/api/kube-client.ts';
import type { PodNotice } from '../../src/shared/kube/events/events-api.ts';
import { eventType } from '../../src/shared/kube/events/reasons.ts';
import { podScope } from '../../src/shared/kube/follow-pods.ts';
import { parseExpiry } from '../../src/shared/wire/expiry.ts';
import type { ProblemReason } from '../../src/shared/wire/problems/reported-by-pods.ts';
import { inMemoryKube } from './kube/in-memory-kube.ts';
import type { PodJson } from './kube/pod-json.ts';
import { aPod, PodBuilder } from './kube/pods.ts';
import { aLeader, newMetrics, settingsWith } from './leader.ts';
import { recordedLog } from './telemetry/recorded-log.ts';
import { microtasksDone, virtualClock } from './virtual-clock.ts';

const ANYONE = {
  authorization: undefined,
  allowLoopback: false,
  namespaceRoles: {
    mount: 'pods',
    namespaces: [{ source: '*', matches: /./ }],
    ownNamespace: 'home',
    reversePort: 28_200,
  },
};

export const ipOf = (number: number) => `10.1.${number >> 8}.${number & 255}`;

/** The running pod `web-NUMBER`, at `ipOf(number)`. */
export function aSidecarPod(number: number, namespace = 'shop'): PodBuilder {
  const pod = aPod({ name: `web-${number}`, namespace })
    .annotated('web')
    .withIp(ipOf(number));
  return pod.nativeSidecar().withInitRunning().sidecarStarted().running();
}

export function sidecarPods(count: number): PodBuilder[] {
  return Array.from({ length: count }, (_, number) => aSidecarPod(number));
}

/** A sidecar's answer to `GET /expiry`. */
export function saying(reason: ProblemReason, ...names: string[]): string {
  return JSON.stringify({ problems: [{ reason, names, time: 8e12 }] });
}

/** A standby on virtual time, with sidecars in memory. */
export class FreshnessRig {
  readonly clock = virtualClock(0, microtasksDone);
  readonly log = recordedLog(this.clock);
  /** Holds only the writers' Deployments. The pods come from `lists` and `sees`. */
  readonly kube = inMemoryKube(this.clock);
  /** Answers whether a writer may patch a Secret. */
  reviewer: Pick<KubeClient, 'json'> = this.kube.client;
  scope = podScope({ kind: 'matching', regex: /./ });
  /** Where the cluster's writer is installed. */
  writersNamespace: string | undefined;
  readonly notices: PodNotice[] = [];
  /** The addresses that were asked, in order. */
  readonly questions: string[] = [];
  /** What rollouts have been told, as `NAMESPACE/ACCOUNT SECRETS`. */
  readonly reports: string[] = [];
  /** What the sidecar at an address answers. Undefined: nothing, until the deadline. */
  answer: (ip: string) => string | undefined = () => '{}';
  /** What the turn of its workload says about each pod with rollouts. */
  replacement: Replacement | undefined;
  /** Where a new leader starts its round, from 0 to 1. */
  random = 0;
  canUseVault = true;
  readonly #metrics = newMetrics();
  #onWarning = (_uid: string) => {};
  readonly #controller = aLeader({
    metrics: this.#metrics,
    clock: this.clock,
    logger: this.log.logger,
    random: () => this.random,
    canUseVault: () => this.canUseVault,
    kube: { json: (request) => this.reviewer.json(request), stream: () => assert.fail() },
    scope: { includes: (namespace) => this.scope.includes(namespace) },
    write: (notice) => void this.notices.push(notice),
    ask: ({ ip }) => {
      this.questions.push(ip);
      const body = this.answer(ip);
      const at = this.clock.wallClock();
      return new Promise((resolve) => {
        if (body !== undefined) resolve({ ...parseExpiry(body), at });
        else this.clock.callAt(this.clock.now() + 5_000, () => resolve(undefined));
      });
    },
    followWarnings: (onWarning) => {
      this.#onWarning = onWarning;
      return new Promise(() => {});
    },
    listWriters: (signal) =>
      listWriters(this.kube.client, this.scope, signal, this.writersNamespace),
  });
  readonly pods = this.#controller.pods;
  readonly leader = this.#controller.leader;

  constructor(pods: readonly (PodBuilder | PodJson)[]) {
    this.leader.memory.realSecrets.take = async ({ namespace, serviceAccount }, secrets) =>
      void this.reports.push(`${namespace}/${serviceAccount} ${[...secrets.keys()].join()}`);
    this.lists(pods);
  }

  findings = () => this.leader.work?.checker.findings();

  foundWriters = () => this.leader.work?.checker.writers();

  oldestCheck = () => this.leader.oldestChecks().sidecars;

  lists(pods: readonly (PodBuilder | PodJson)[]): void {
    this.pods.take({ kind: 'sync-started' });
    for (const pod of pods) this.sees(pod);
    this.pods.take({ kind: 'sync-finished' });
  }

  sees(pod: PodBuilder | PodJson): void {
    const facts = decodeWatchedPod(
      pod instanceof PodBuilder ? pod.build() : pod,
      ANYONE,
      settingsWith({ rollouts: true }),
    );
    this.pods.take({ kind: 'pod', facts: facts ?? assert.fail() });
  }

  listsClusterWriters(...pods: readonly PodJson[]): void {
    this.pods.takeClusterWriter({ kind: 'sync-started' });
    for (const pod of pods) {
      const facts = decodeClusterWriter(pod, ANYONE) ?? assert.fail();
      this.pods.takeClusterWriter({ kind: 'pod', facts });
    }
    this.pods.takeClusterWriter({ kind: 'sync-finished' });
  }

  /** The kubelet records the sidecar's warning. */
  warns(pod: Pick<PodBuilder, 'build'>): void {
    this.#onWarning(pod.build().metadata.uid);
  }

  leads(): AbortController {
    const term = new AbortController();
    this.leader.lead({ signal: term.signal, isValid: () => !term.signal.aborted });
    if (this.replacement) {
      const takeTurns = () => {
        for (const { uid } of this.pods.all())
          this.leader.work?.problems.setReplacement(uid, this.replacement);
      };
      takeTurns();
      const turns = every(this.clock, 15_000, takeTurns);
      term.signal.addEventListener('abort', () => turns[Symbol.dispose]());
    }
    return term;
  }

  advanceSeconds = (seconds: number) => this.clock.advanceAsync(seconds * 1_000);

  /** The Events since the last call, as `POD TYPE REASON MESSAGE`. */
  events(): string[] {
    const all = this.notices.splice(0);
    return all.map(
      ({ pod, reason, message }) => `${pod.name} ${eventType(reason)} ${reason} ${message}`,
    );
  }

  /** The labels of the alerts that go to the apps' teams, as `NAMESPACE REASON`. */
  async appAlerts(): Promise<string[]> {
    const samples = (await this.#metrics.expose()).matchAll(
      /app_stale_secrets\{reason="(.*)",app_namespace="(.*)"/g,
    );
    return Array.from(samples, ([, reason, namespace]) => `${namespace} ${reason}`).sort();
  }

  /** The samples of the metrics, without the prefix of their names. */
  async samples(): Promise<string[]> {
    const lines = (await this.#metrics.expose()).split('\n');
    return lines.flatMap(
      (line) => /^kubernetesvault_(?:pods_)?((?:with_|not_|unch|writers_).*)/.exec(line)?.[1] ?? [],
    );
  }
}
