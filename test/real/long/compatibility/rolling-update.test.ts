import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formerDist } from '../../../support/former/former-dist.ts';
import { createFleet, type Fleet, keyedRaft } from '../../../support/installation/fleet.ts';
import { type Image, initProcessOf, initWithin } from '../../../support/installation/image.ts';
import {
  type ProgramChoice,
  sharedInstallation,
} from '../../../support/installation/installation.ts';
import type { Pod } from '../../../support/installation/pod.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { until } from '../../../support/until.ts';

const FORMER: ProgramChoice = { dist: await formerDist() };
const THIS: ProgramChoice = {};
/** The programs of the init containers, which run side by side during a test. */
const IMAGES: readonly Image[] = [initWithin, initProcessOf(FORMER.dist)];

const home = await sharedInstallation({ plane: startControlPlane() });

/** The first controllers, and those that replace them, one after another. */
const UPDATES = [
  {
    engine: 'a Lease',
    election: { election: 'lease' },
    first: 2,
    next: [THIS, THIS, FORMER, FORMER],
  },
  { engine: 'Raft', election: await keyedRaft(home), first: 3, next: [THIS, THIS, THIS, FORMER] },
] as const;

for (const { engine, election, first, next } of UPDATES) {
  test(`S45 controllers that elect by ${engine} are updated one by one from the former version to this one and back, and no pod is lost`, async () => {
    await using fleet = createFleet(home);
    const pods = startPods();
    for (let count = 0; count < first; count++) await fleet.start({ election, ...FORMER });
    await pods.serve();
    const { uid } = await theLease();
    for (const version of next) {
      // Like a Deployment with maxSurge 1 and maxUnavailable 0.
      const oldest = fleet.members.at(-first);
      await (await fleet.start({ election, ...version })).ready();
      assert.equal(await oldest?.controller.stop(), 0);
      await pods.serve();
      const lease = await theLease();
      assert.equal(lease.uid, uid);
      const names = fleet.members.slice(-first).map(({ name }) => name);
      assert.ok(
        names.some((name) => lease.holder.startsWith(name)),
        lease.holder,
      );
    }
    await assertServedOnce(await pods.end(), fleet);
  });
}

interface Pods {
  /** Waits until some more pods have been served with each program. */
  serve(): Promise<void>;
  /** Waits for the started pods, and returns all pods. */
  end(): Promise<readonly Pod[]>;
}

/** Creates pods with each program side by side, each as soon as the one before is served. */
function startPods(): Pods {
  const served = IMAGES.map((): Pod[] => []);
  let isOver = false;
  const lane = async (image: Image, index: number) => {
    while (!isOver) served[index]?.push(await home.servedPod({ image }));
  };
  const lanes = Promise.all(IMAGES.map(lane));
  lanes.catch(() => undefined);
  const fewest = () => Math.min(...served.map((pods) => pods.length));
  return {
    async serve() {
      const wanted = fewest() + 1;
      const more = until('pods are served', () => fewest() >= wanted, 40_000);
      await Promise.race([more, lanes]);
    },
    async end() {
      isOver = true;
      await lanes;
      return served.flat();
    },
  };
}

/**
 * Every pod has its own valid token. A second mint is allowed only for pods that were being served during a
 * hand-over, or with a reported failure.
 */
async function assertServedOnce(pods: readonly Pod[], { members }: Fleet): Promise<void> {
  const tokens = new Set(pods.map((pod) => pod.token().clientToken));
  assert.equal(tokens.size, pods.length);
  await Promise.all([...tokens].map((token) => home.lookedUp(token)));
  const said = (msg: RegExp) => members.flatMap(({ controller }) => controller.said({ msg }));
  const terms = said(
    quoting('src/controller/election/lease/reporter.ts', /^/, 'this controller became the leader'),
  ).length;
  assert.ok(terms > 2, `${terms} terms`);
  const minted = said(/^minted/).length;
  const inVain = members.reduce((sum, { controller }) => sum + controller.toldInVain(), 0);
  const most = pods.length + (terms - 1) * IMAGES.length + inVain;
  assert.ok(minted >= pods.length && minted <= most, `${minted} of ${pods.length} to ${most}`);
}

async function theLease(): Promise<{ readonly uid: string; readonly holder: string }> {
  const { namespace, service } = home.servers.home;
  type Lease = { metadata: { uid: string }; spec: { holderIdentity: string } };
  const path = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${service}`;
  const { metadata, spec } = await home.servers.plane.request<Lease>('GET', path);
  return { uid: metadata.uid, holder: spec.holderIdentity };
}
