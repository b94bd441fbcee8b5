/** A Deployment, a StatefulSet of one and a CronJob in one namespace, while the platform team's upgrade goes wrong. */

import assert from 'node:assert/strict';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor } from '../../test/support/inject/pods.ts';
import { messageFor } from '../../test/support/messages.ts';
import { eventsIn } from './events.ts';
import { eventually } from './eventually.ts';
import { applyObjects, kubectl } from './kubectl.ts';
import { app } from './missed-pods.ts';
import { isReady, type PodSeen, podsOf } from './pods.ts';
import type { Reader } from './reader.ts';
import { environmentOf, guide, IDLE_APP, UPGRADE } from './shop.ts';

export const MISSING_IMAGE = '--set initImage.tag=9.9.9';
export const WITHOUT_CHECK = '--set upgradeCheck.enabled=false';
const RECOVERY_MS = 180_000;

export class ThreeApps {
  readonly namespace: string;
  readonly #admin: Reader;
  readonly #secret: string;

  constructor(admin: Reader, namespace: string) {
    [this.#admin, this.namespace] = [admin, namespace];
    this.#secret = `secret/apps/${namespace}/api`;
  }

  /** @param schedule that of the CronJob. With `Forbid`, one stuck Job would block all later ones. */
  async deploy(schedule: string): Promise<void> {
    const { namespace } = this;
    const env = `KEY = ${this.#secret}#key`;
    const rolling = podAskingFor({ env, 'on-change': 'rollout' }, { containers: [IDLE_APP] });
    const command = ['/usr/bin/node', '--eval', 'process.exit(process.env.KEY ? 0 : 1)'];
    const brief = podAskingFor({ env }, { containers: [{ ...IDLE_APP, command }] });
    const objects: KubeObject[] = [
      app('front', 'Deployment', rolling),
      app('db', 'StatefulSet', rolling),
      app('report', 'CronJob', brief, { schedule, concurrencyPolicy: 'Forbid' }),
    ];
    await this.put('first');
    await applyObjects(
      ...objects.map((one) => ({ ...one, metadata: { ...one.metadata, namespace } })),
    );
    await this.allServe('first');
  }

  /** Returns the new version. */
  async put(value: string): Promise<number> {
    return Number(
      await this.#admin.typed(`vault kv put -field=version ${this.#secret} key=${value}`),
    );
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl(`--namespace=${this.namespace}`, ...args);
  }

  /** The upgrade as the guide has it, which must fail in its check. */
  async failsToUpgrade(flags = ''): Promise<void> {
    const printed = await this.#admin.typed(`! ${UPGRADE} ${MISSING_IMAGE} ${flags} 2>&1`);
    assert.match(printed, /-pull-init-image-9-9-9/);
  }

  async upgrade(flags: string): Promise<void> {
    await this.#admin.typed(`${UPGRADE} ${flags}`);
    await this.untilNewPodsGet(/9\.9\.9/);
  }

  /** Types the guide's command and nothing else. Returns the seconds until every pod is ready with this value, or has completed. */
  async recoversAfterRollback(value: string): Promise<number> {
    const start = performance.now();
    await this.#admin.types(guide('how-to/upgrading', 'Roll back'));
    await this.allServe(value);
    assert.ok(performance.now() - start < RECOVERY_MS);
    return Math.round((performance.now() - start) / 1_000);
  }

  async allServe(value: string): Promise<void> {
    const serves = async (pod: PodSeen) =>
      isReady(pod) && (await environmentOf(pod).catch(() => undefined))?.KEY === value;
    const isDone = async () => {
      const pods = (await podsOf(this.namespace, '')).filter(
        ({ status }) => status.phase !== 'Succeeded',
      );
      return (
        pods.length === 2 &&
        pods.every(isReady) &&
        (await Promise.all(pods.map(serves))).every(Boolean)
      );
    };
    await eventually(`every pod serves "${value}"`, isDone, RECOVERY_MS, 1_000);
  }

  /** The CronJob's pod has shown the problem, so a new value replaces no running pod. */
  async keepServingWith(value: string, cause = 'init-image-unavailable'): Promise<void> {
    const running = async () =>
      (await podsOf(this.namespace, 'app in (front, db)'))
        .filter(isReady)
        .map(({ metadata }) => metadata.uid);
    const before = await running();
    await this.event(messageFor('VaultSecretFailed', cause, '9.9.9'));
    const latest = `has version ${await this.put(value)},`;
    await this.event(messageFor('VaultRolloutBlocked', 'no-init-image', latest));
    await eventually(
      "the Deployment's new pod is stuck",
      async () => (await podsOf(this.namespace, 'app=front')).length === 2,
      RECOVERY_MS,
    );
    assert.deepEqual([before.length, await running()], [2, before]);
  }

  async event(text: RegExp): Promise<void> {
    const isThere = async () => (await eventsIn(this.namespace)).some((one) => text.test(one));
    await eventually(`an Event says ${text.source}`, isThere, RECOVERY_MS, 1_000);
  }

  async untilNewPodsGet(text: RegExp): Promise<void> {
    const pod = ['probe', '--image=probe', '--annotations=pod.boostport.com/vault-env=A = a#a'];
    await eventually('the API server has loaded the policy', async () =>
      text.test(await this.kubectl('run', ...pod, '--dry-run=server', '--output=json')),
    );
  }
}
