/** What must hold when an app's database users end, and no timely rollout replaces them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { readSamples } from '../../../test/support/telemetry/read-metrics.ts';
import { scrapeControllers } from '../controllers.ts';
import { eventsIn } from '../events.ts';
import { eventually } from '../eventually.ts';
import { kubectl } from '../kubectl.ts';
import { isReady, type PodSeen, podsOf } from '../pods.ts';
import { SHOP } from '../shop.ts';
import type { Load } from './load.ts';
import { type App, appWithLease, type RotationRig, replicasOf, workloadOf } from './rig.ts';
import { REPLICAS } from './settings.ts';
import { generationOf } from './under-load.ts';

export const CRASHING = appWithLease('crashing');
export const REVOKED = appWithLease('revoked');

const WITHIN_MS = 180_000;
const PAUSE_MS = 1_000;

export function outlivesCrashingRelease(
  t: TestContext,
  rig: RotationRig,
  lifetimes: number,
): Promise<void> {
  return outlivesUsers(t, rig, CRASHING, lifetimes, async () => {
    await kubectl('set', 'env', SHOP, `deployment/${CRASHING.name}`, 'API_KEY=typo');
    await untilPods(CRASHING, 'the release crashes', (pods) => pods.some(hasCrashed));
  });
}

/** No request fails although rollouts are blocked, and the Deployment stays as its owner left it. */
export async function outlivesUsers(
  t: TestContext,
  rig: RotationRig,
  app: App,
  lifetimes: number,
  blockRollouts?: () => Promise<unknown>,
): Promise<void> {
  await using load = await rig.serve(app);
  await blockRollouts?.();
  const generation = await generationOf(app.name);
  await servesFor(t, load, lifetimes * rig.pace.leaseSeconds);
  await eventOf(app, /^VaultPodReplaced /);
  assert.equal(await generationOf(app.name), generation);
  // No pod is replaced before two thirds of its lease.
  assert.ok(
    load.users().length <= REPLICAS * (1 + Math.floor(lifetimes * 1.5)),
    load.users().join(),
  );
  await rig.remove(app);
}

/** Stops the load once all replicas have answered so long after the first users were created. No request may fail. */
export async function servesFor(t: TestContext, load: Load, seconds: number): Promise<void> {
  // Vault ends a user's name with the second of its creation.
  const created = load
    .users()
    .slice(0, REPLICAS)
    .map((user) => Number(user.split('-').at(-1)));
  const end = (Math.max(...created) + 1 + seconds) * 1_000;
  const latePods = () => new Set(load.answers.filter(({ at }) => at > end).map(({ pod }) => pod));
  await eventually(
    `all replicas answer after ${seconds} s`,
    async () => latePods().size >= REPLICAS || load.failures.length > 0,
    seconds * 1_000 + WITHIN_MS,
  );
  await load.stop();
  assert.deepEqual(load.failures, []);
  t.diagnostic(`${load.answers.length} requests, ${load.users().length} users`);
}

export function replacesRevokedLease(rig: RotationRig): Promise<void> {
  return recovers(rig, REVOKED, () => rig.revokeOneLease(REVOKED));
}

/** After the harm, a replacement starts within three minutes, and in the end each replica can log in. */
export async function recovers(
  rig: RotationRig,
  app: App,
  harm: () => Promise<unknown>,
): Promise<void> {
  // No rotation may come to the rescue.
  await rig.setLifetime(app, 86_400);
  await rig.deploy(app);
  const old = (await untilPods(app, 'all log in', allLogIn(app))).map(
    ({ metadata }) => metadata.uid,
  );
  await harm();
  await untilPods(app, 'there is a new pod', (pods) =>
    pods.some(({ metadata }) => !old.includes(metadata.uid)),
  );
  await untilPods(app, 'all log in again', allLogIn(app));
  await rig.remove(app);
}

/** A condition for `untilPods`: the app has all of its replicas, and each can log in. */
export function allLogIn(app: App) {
  return async (pods: readonly PodSeen[]): Promise<boolean> => {
    if (pods.length !== replicasOf(app) || !pods.every(isReady)) return false;
    const request = { method: 'HEAD', signal: AbortSignal.timeout(10_000) };
    const answers = pods.map(({ status }) => fetch(`http://${status.podIP}:8080`, request));
    return (await Promise.all(answers)).every(({ ok }) => ok);
  };
}

/** What the leader's gauge says about the app's pods that it keeps, as `SECRET REASON`, such as `revoked last-pod`. */
export async function whyKept(app: App): Promise<string[]> {
  return (await scrapeControllers())
    .flatMap(readSamples)
    .filter(({ name, value }) => name === 'kubernetesvault_pods_not_replaced' && value > 0)
    .filter(
      ({ labels }) => labels['app_namespace'] === 'shop' && labels['workload'] === workloadOf(app),
    )
    .map(({ labels }) => `${labels['secret']} ${labels['reason']}`);
}

export function hasCrashed({ status }: PodSeen): boolean {
  return Boolean(status.containerStatuses?.[0]?.restartCount);
}

export function untilPods(
  { name }: App,
  what: string,
  holds: (pods: readonly PodSeen[]) => boolean | Promise<boolean>,
): Promise<readonly PodSeen[]> {
  const probe = async () => {
    const pods = await podsOf('shop', `app=${name}`);
    return (await holds(pods)) && pods;
  };
  return eventually(`${name}: ${what}`, probe, WITHIN_MS, PAUSE_MS);
}

/** Waits for such an Event of the workload. */
export async function eventOf({ name }: App, text: RegExp): Promise<void> {
  const probe = async () =>
    (await eventsIn('shop', `involvedObject.name=${name}`)).some((event) => text.test(event));
  await eventually(`${name}: an Event says ${text.source}`, probe, WITHIN_MS, PAUSE_MS);
}
