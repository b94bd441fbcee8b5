/** Runs the controllers' sizes in docs/reference/sizing.md. `PODS=40000 LIMIT=640` tries another size, with the limit in MiB. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { MeasuredController } from '../../../../bench/mix/controller.ts';
import { restartAllPods } from '../../../../bench/mix/run.ts';
import { publishedSizes, type Size } from '../../../support/docs/sizes.ts';
import { MIB } from './container.ts';
import { LimitedController } from './limited-controller.ts';

/** The share of the limit that the controller, the doctor and Node's binary may take together. */
const MAX_SHARE = 0.8;
/** Serving all pods of the largest size would take half an hour. */
const SOME_PODS = 1_000;
const WITHIN_SECONDS = 600;
/** While Vault fails these requests, all pods keep waiting. */
const NEW_CREDENTIALS = /\/secret-id$/;

const { PODS, LIMIT } = process.env;
const sizes = PODS ? [{ pods: Number(PODS), limitMib: Number(LIMIT) }] : publishedSizes();

for (const size of sizes) {
  test(`${size.limitMib}Mi is enough for a new leader that finds ${size.pods} pods waiting`, async (context) => {
    await using limited = new LimitedController(size.limitMib);
    const stage = await limited.startServers(size.pods);
    await using pods = await restartAllPods(stage);
    // Without the Lease, it serves no pod before it knows them all.
    stage.proxy.unavailable = /coordination\.k8s\.io/;
    const controller = await limited.start(stage);
    await controller.listed(1);
    stage.proxy.unavailable = NEW_CREDENTIALS;
    await untilAllWait(limited, controller, size);
    await runDoctor(limited, size);
    stage.proxy.unavailable = undefined;
    await controller.wait(WITHIN_SECONDS, () => pods.served() >= SOME_PODS);
    await assertFits(limited, controller, size, context);
    assert.ok(pods.served() >= SOME_PODS);
  });
}

for (const size of sizes.slice(0, 1)) {
  test(`${size.limitMib}Mi is enough for a running leader that serves all ${size.pods} pods again`, async (context) => {
    await using limited = new LimitedController(size.limitMib);
    const stage = await limited.startServers(size.pods);
    const controller = await limited.start(stage);
    await controller.listed(1);
    stage.proxy.unavailable = NEW_CREDENTIALS;
    await using pods = await restartAllPods(stage);
    await untilAllWait(limited, controller, size);
    stage.proxy.unavailable = undefined;
    await runDoctor(limited, size);
    await controller.wait(WITHIN_SECONDS, () => pods.served() === size.pods);
    await assertFits(limited, controller, size, context);
    assert.equal(pods.served(), size.pods);
  });
}

/** A scrape counts all pods, so this asks far less often than `until` would. */
async function untilAllWait(
  limited: LimitedController,
  controller: MeasuredController,
  { pods }: Size,
): Promise<void> {
  for (let seconds = 0; seconds < WITHIN_SECONDS; seconds += 5) {
    if ((await limited.metric('pods_waiting')) === pods) return;
    await controller.wait(5);
  }
  assert.fail('the leader does not count all pods as waiting');
}

async function runDoctor(limited: LimitedController, { pods }: Size): Promise<void> {
  assert.match(await limited.doctor(), new RegExp(` ${pods} asking for credentials`));
}

async function assertFits(
  limited: LimitedController,
  controller: MeasuredController,
  { limitMib }: Size,
  context: TestContext,
): Promise<void> {
  const container = limited.container.figures();
  const alone = Math.round(controller.takePeakMib());
  const { probes } = limited;
  context.diagnostic(
    JSON.stringify({ container, alone, probes, lapsedTerms: controller.lapsedTerms().length }),
  );
  assert.equal(await limited.metric('memory_limit_bytes{kind="container"}'), limitMib * MIB);

  assert.ok(
    container.anonymous + container.mapped <= MAX_SHARE * limitMib,
    'the margin is too small',
  );
  assert.ok(!controller.hasWarnedOfMemory(), 'the controller warns at a recommended size');
  assert.equal(probes.failed, 0, 'health checks fail although there is enough memory');
}
