/** What must hold when Vault has forgotten the leases of users that still work, and can't create new users. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { eventsIn } from '../events.ts';
import { eventually } from '../eventually.ts';
import { isReady, type PodSeen, podsOf } from '../pods.ts';
import { allLogIn, untilPods } from './ending-leases.ts';
import type { Load } from './load.ts';
import { type App, appWithLease, BRISK, type RotationRig, replicasOf } from './rig.ts';

export const PAIR: App = { ...appWithLease('pair'), minAvailable: 1 };
export const SINGLE: App = { ...appWithLease('single'), kind: 'StatefulSet', replicas: 1 };

/** No user ends by itself during a test. */
export const LASTING = { ...BRISK, leaseSeconds: 86_400 };

/** After a repair, the kubelet may wait five minutes before it starts a failed init container again. */
const WITHIN_MS = 600_000;
const PAUSE_MS = 2_000;

interface Served {
  readonly load: Load;
  readonly firstPods: readonly PodSeen[];
}

/** Apps under load, whose leases the test makes Vault lose. */
export class LostLeases implements AsyncDisposable {
  readonly #apps = new Map<App, Served>();

  static async serve(rig: RotationRig, apps: readonly App[]): Promise<LostLeases> {
    await using undo = new AsyncDisposableStack();
    const served = undo.use(new LostLeases());
    for (const app of apps) {
      served.#apps.set(app, { load: await rig.serve(app), firstPods: await podsNow(app) });
    }
    undo.move();
    return served;
  }

  /** Waits for the condition. Fails as soon as a request fails, or an app has lost the majority of its ready pods. */
  async serveUntil(what: string, holds: () => boolean | Promise<boolean>, withinMs = WITHIN_MS) {
    let harm: string[] = [];
    const isOver = async () => {
      harm = await this.#findHarm();
      return harm.length > 0 || (await holds());
    };
    await eventually(what, isOver, withinMs, PAUSE_MS);
    assert.deepEqual(harm, []);
  }

  /** Each pod that still serves has a warning, and none of its warnings says to delete it without a condition. */
  async assertNoAdviceToDelete(t: TestContext): Promise<void> {
    for (const app of this.#apps.keys()) {
      for (const pod of (await podsNow(app)).filter(isReady)) {
        const warnings = await eventually(`${pod.metadata.name} has a warning`, async () => {
          const found = await warningsOf(pod);
          return found.length > 0 && found;
        });
        for (const warning of warnings) {
          t.diagnostic(`${pod.metadata.name}: ${warning}`);
          if (/\b(delete|recreate|restart)\b/i.test(warning))
            assert.match(warning, /, and only then /);
        }
      }
    }
  }

  /** Waits until these apps have only new pods, and ends the load. Until then, all apps must keep serving. */
  async recoverUnaided(t: TestContext, apps: readonly App[]): Promise<void> {
    for (const app of apps) {
      await this.serveUntil(`${app.name} has only new users`, async () =>
        this.#areAllNew(app, await podsNow(app)),
      );
    }
    await this[Symbol.asyncDispose]();
    for (const [{ name }, { load }] of this.#apps) {
      assert.deepEqual(load.failures, []);
      t.diagnostic(`${name}: ${load.answers.length} requests, ${load.users().length} users`);
    }
  }

  /** The app still has its first pods, and has only new pods after `remedy`. */
  async recoverBy(app: App, remedy: () => Promise<unknown>): Promise<void> {
    assert.ok((await podsNow(app)).every((pod) => this.#isFirst(app, pod)));
    await remedy();
    await untilPods(app, 'has only new users', (pods) => this.#areAllNew(app, pods));
  }

  /** The command that deletes the app's only pod, from the end of its warning. */
  async commandInEvent(app: App): Promise<string> {
    const [pod = assert.fail()] = await podsNow(app);
    const find = async () =>
      /kubectl .* delete pod \S+$/m.exec((await warningsOf(pod)).join('\n'))?.[0];
    return await eventually('a warning has a command', find, WITHIN_MS, PAUSE_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#apps.values()].map(({ load }) => load.stop()));
  }

  async #findHarm(): Promise<string[]> {
    const harm: string[] = [];
    for (const [app, { load }] of this.#apps) {
      const ready = (await podsNow(app)).filter(isReady).length;
      if (ready <= replicasOf(app) / 2) harm.push(`${app.name} has ${ready} ready pods`);
      harm.push(...load.failures.map((failure) => `${app.name}: ${failure}`));
    }
    return harm;
  }

  async #areAllNew(app: App, pods: readonly PodSeen[]): Promise<boolean> {
    return !pods.some((pod) => this.#isFirst(app, pod)) && (await allLogIn(app)(pods));
  }

  #isFirst(app: App, { metadata }: PodSeen): boolean {
    return Boolean(this.#apps.get(app)?.firstPods.some((pod) => pod.metadata.uid === metadata.uid));
  }
}

function podsNow({ name }: App): Promise<readonly PodSeen[]> {
  return podsOf('shop', `app=${name}`);
}

async function warningsOf({ metadata }: PodSeen): Promise<string[]> {
  const events = await eventsIn('shop', `involvedObject.uid=${metadata.uid},type=Warning`);
  return [...new Set(events)].filter((event) => event.startsWith('Vault'));
}
