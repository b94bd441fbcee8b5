import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fewerIfBrief } from '../support/brief.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import type { Pod } from '../support/installation/pod.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { until } from '../support/until.ts';

/** Each controller that is killed gets this many new pods, because the one before it may have served all others. */
const BURST = 35;

const home = await sharedInstallation({
  roles: ['web', 'office'],
  podNamespaces: ['shop', 'garden'],
});

for (let seed = 1; seed <= fewerIfBrief(3); seed += 1) {
  test(`a controller is killed twice during a burst, and every pod gets its token (seed ${seed})`, async () => {
    const random = seededRandom(seed);
    const bursts: Promise<Pod[]>[] = [];
    let minted = 0;
    for (let kill = 0; kill < 2; kill++) {
      bursts.push(startBurst(random));
      const controller = await home.startController();
      const moment = 1 + Math.floor(random() * BURST);
      const mints = () => controller.said({ msg: /^minted/ }).length;
      await until(`it has minted ${moment} times`, () => mints() >= moment);
      await controller.kill();
      minted += mints();
    }
    const last = await home.controller();
    const pods = await Promise.all((await Promise.all(bursts)).flat().map((pod) => pod.served()));
    minted += last.said({ msg: /^minted/ }).length;
    await last.stop();
    await assertOwnTokens(pods);
    // The first burst meets three controllers, and the second one meets two.
    assert.ok(minted <= (3 + 2) * BURST, `${minted} mints`);
  });
}

/** Pods of both namespaces and roles, all at once. */
async function startBurst(random: () => number): Promise<Pod[]> {
  const wishes = Array.from({ length: BURST }, () => ({
    role: random() < 0.5 ? 'web' : 'office',
    namespace: random() < 0.5 ? 'shop' : 'garden',
  }));
  return await Promise.all(wishes.map((wish) => home.pod(wish)));
}

async function assertOwnTokens(pods: readonly Pod[]): Promise<void> {
  const tokens = pods.map((pod) => pod.token().clientToken);
  assert.equal(new Set(tokens).size, 2 * BURST);
  await Promise.all(tokens.map((token) => home.lookedUp(token)));
}
