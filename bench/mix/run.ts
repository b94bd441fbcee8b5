/** One run of the usual mix: a term, a change of leader, a relist, and all pods waiting. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { inBackground } from '../../src/shared/base/background.ts';
import { pause, systemClock } from '../../src/shared/base/clock.ts';
import { serveHttp } from '../../test/embedded/http-server.ts';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import type { Values } from '../report/figure.ts';
import { createBackground } from '../rig/background.ts';
import type { Lab } from '../rig/lab.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { podAddress } from '../rig/pods.ts';
import type { Subject } from '../subjects/subject.ts';
import { MeasuredController } from './controller.ts';
import { podMaker, workloadsOf } from './objects.ts';
import { type Check, ObservingProxy } from './proxy.ts';
import { realServers } from './real-servers.ts';
import type { Servers } from './servers.ts';
import { HOME, likeSetup } from './settings.ts';
import { standIns } from './stand-ins.ts';

export interface MixSize {
  readonly pods: number;
  readonly servers: 'real' | 'stand-ins';
  /** The container's memory limit. It sets the size of the heap, and is not enforced. */
  readonly limitMib: number;
  /** How long the first leader is watched. */
  readonly seconds: number;
}

export const CHANGES_PER_SECOND = 5;
export const HIGH_CEILING = 1_000;
/** Long enough to include a scrape. */
export const SERVING_SECONDS = 30;
const ROUND_WITHIN_SECONDS = 100;
/** The leader sends 16 checks at once, so this brings it back to about the default ceiling. */
const CHECK_DELAY_MS = 250;
const RELIST_WITHIN_SECONDS = 600;
const REPORTS_AT_ONCE = 16;

export interface Stage {
  readonly size: MixSize;
  readonly lab: Lab;
  readonly servers: Servers;
  readonly proxy: ObservingProxy;
  /** How many paths the leader has to check. */
  readonly paths: Readonly<Record<Check, number>>;
  readonly controllers: readonly MeasuredController[];
  start(unusual?: {
    readonly ceiling?: number;
    readonly limitMib?: number;
  }): Promise<MeasuredController>;
}

/** If a controller runs out of heap, the figures from then on are missing. */
export async function runMix(size: MixSize, lab: Lab, subject: Subject): Promise<Values> {
  await using undo = new AsyncDisposableStack();
  const stage = await setStage(size, lab, subject, undo);
  const values: Record<string, number> = {};
  const exhausted = () => stage.controllers.filter((one) => one.hasRunOutOfHeap()).length;
  try {
    for await (const figures of steps(stage, subject)) Object.assign(values, figures);
  } catch (error) {
    if (exhausted() === 0) throw error;
  }
  const lapsed = stage.controllers.flatMap((one, at) =>
    one.lapsedTerms().map((line) => `controller-${at}: ${line}\n`),
  );
  process.stderr.write(lapsed.join(''));
  return { ...values, lapsed: lapsed.length, exhausted: exhausted() };
}

async function* steps(stage: Stage, subject: Subject): AsyncGenerator<Values> {
  using changes = keepChangingPods(stage);
  const first = await stage.start();
  yield { list: await first.listed(1) };
  const hasCeiling = subject.hasKey?.('maxChecksPerSecond');
  const second = await stage.start(hasCeiling ? { ceiling: HIGH_CEILING } : {});
  yield await watchTerm(stage, first);
  await second.listed(1);
  yield { leaderMemory: first.takePeakMib(), standbyMemory: second.takePeakMib() };

  await first[Symbol.asyncDispose]();
  yield { fastRound: await firstRound(stage, second), takeoverMemory: second.takePeakMib() };

  stage.proxy.checkDelayMs = CHECK_DELAY_MS;
  await stage.proxy.expireWatches();
  const relist = await second.listedWithin(2, RELIST_WITHIN_SECONDS);
  // The leader goes through the listed pods in its next ticks.
  await second.wait(3);
  yield { relist, relistMemory: second.takePeakMib() };

  changes[Symbol.dispose]();
  await second[Symbol.asyncDispose]();
  yield await serveAll(stage);
}

async function watchTerm(
  { proxy, paths, size }: Stage,
  leader: MeasuredController,
): Promise<Values> {
  const [since, cpuBefore] = [monotonicMs(), leader.cpuMs()];
  const reactions = {
    leases: proxy.changeAtNext('leases'),
    secrets: proxy.changeAtNext('secrets'),
  };
  await leader.wait(size.seconds);
  const seconds = (monotonicMs() - since) / 1_000;
  const longestWait = (check: Check) =>
    roundSeconds(proxy.checksSince(since, check), paths[check], seconds) + reactions[check]();
  return {
    cpu: (leader.cpuMs() - cpuBefore) / seconds,
    requests: proxy.requestsSince(since) / seconds,
    revocation: longestWait('leases'),
    change: longestWait('secrets'),
  };
}

/**
 * The time between two checks of a path: the longest gap that was seen, or the time that all paths take at the rate that
 * was seen, if that is longer.
 * @param checks the times of the checks of each path, within `seconds`
 */
function roundSeconds(checks: readonly number[][], paths: number, seconds: number): number {
  const gaps = checks.flatMap((times) => times.map((at, index) => at - (times[index - 1] ?? at)));
  const longestGap = gaps.reduce((a, b) => Math.max(a, b), 0) / 1_000;
  // Until each path has had a turn, a second check of another one is no progress.
  const turns = checks.length < paths ? checks.length : gaps.length;
  return Math.max(longestGap, (paths * seconds) / turns);
}

/** The seconds until a new leader has checked each path, or NaN if it takes too long. */
async function firstRound({ proxy, paths }: Stage, leader: MeasuredController): Promise<number> {
  const since = monotonicMs();
  const hasChecked = (check: Check) => proxy.checksSince(since, check).length === paths[check];
  const isDone = () =>
    proxy.requestsSince(since) >= paths.secrets && hasChecked('leases') && hasChecked('secrets');
  await leader.wait(ROUND_WITHIN_SECONDS, isDone);
  return isDone() ? (monotonicMs() - since) / 1_000 : Number.NaN;
}

/** Starts a controller while all pods wait for a push. */
async function serveAll(stage: Stage): Promise<Values> {
  const { size, start } = stage;
  await using pods = await restartAllPods(stage);
  // With a larger heap, the figure shows by how much the limit is exceeded.
  await using leader = await start({ limitMib: 2 * size.limitMib });
  await leader.listed(1);
  const [since, before] = [monotonicMs(), pods.served()];
  await leader.wait(SERVING_SECONDS, () => pods.served() === size.pods);
  const served = (pods.served() - before) / ((monotonicMs() - since) / 1_000);
  return { served, waitingMemory: leader.takePeakMib() };
}

/** Makes all pods wait, as after a power cut. Each one runs again once it has got a push. */
export async function restartAllPods({
  size,
  lab,
  servers,
}: Stage): Promise<AsyncDisposable & { served(): number }> {
  const pods = Array.from({ length: size.pods }, (_, pod) => pod);
  const waiting = new Map(pods.map((pod) => [podAddress(pod), pod]));
  const kubelet = createBackground(REPORTS_AT_ONCE, (pod: number) =>
    servers.report(pod, 'restarted'),
  );
  const receiver = await lab.receiver();
  receiver.listen(({ ip, fault }) => {
    const pod = waiting.get(ip);
    if (pod === undefined || fault !== undefined) return;
    waiting.delete(ip);
    kubelet.add(pod);
  });
  await forEachAtOnce(pods, REPORTS_AT_ONCE, async (pod) => {
    await servers.report(pod, 'waiting');
    // The stand-ins run in this process, and must keep answering.
    await setImmediate();
  });
  return {
    served: () => size.pods - waiting.size,
    async [Symbol.asyncDispose]() {
      receiver.listen(() => {});
      await kubelet.drained();
    },
  };
}

/** A large cluster is never quiet, and each change of a pod makes work for the leader. */
function keepChangingPods({ servers, size }: Stage): Disposable {
  return inBackground(async (signal) => {
    for (;;) {
      await pause(systemClock, 1_000 / CHANGES_PER_SECOND, signal);
      await servers.report(Math.floor(Math.random() * size.pods), 'running');
    }
  });
}

export async function setStage(
  size: MixSize,
  lab: Lab,
  subject: Pick<Subject, 'startController'>,
  undo: AsyncDisposableStack,
): Promise<Stage> {
  const makePod = await podMaker(lab.initPort);
  await lab.receiver();
  const servers = undo.use(
    size.servers === 'real'
      ? await realServers(size.pods, makePod, lab)
      : standIns(size.pods, makePod, systemClock),
  );
  const proxy = new ObservingProxy(servers);
  const host = '127.0.0.1';
  const ca = await createTestCa();
  const { certPem: cert, keyPem: key } = await ca.issue('kube-apiserver', [host]);
  const kube = undo.use(await serveHttp(proxy.kube, { tls: { cert, key } }));
  const vault = undo.use(await serveHttp(proxy.vault));

  const serviceAccountFolder = lab.folder();
  const files = { token: servers.tokens.kube, 'ca.crt': ca.caPem, namespace: HOME.namespace };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(serviceAccountFolder, name), text, { mode: 0o600 });

  const controllers: MeasuredController[] = [];
  const start: Stage['start'] = async ({ ceiling, limitMib = size.limitMib } = {}) => {
    const environment = {
      kube: { host, port: kube.port },
      serviceAccountFolder,
      vault: { addr: vault.url, token: servers.tokens.vault, skipTokenRoleNameValidation: true },
      home: HOME,
      ports: { metrics: await freePort(), health: await freePort(), peer: await freePort() },
      folder: lab.folder(),
      podName: `controller-${controllers.length}`,
      sections: { ...likeSetup(await freePort(), ceiling), status: { port: await freePort() } },
      limitMib,
    };
    const controller = new MeasuredController(
      await subject.startController(environment),
      environment,
    );
    controllers.push(controller);
    return undo.use(controller);
  };
  const workloads = workloadsOf(size.pods);
  const paths = {
    secrets: workloads.flatMap(({ secrets }) => secrets).length,
    leases: workloads.filter(({ leasePath }) => leasePath).length,
  };
  return { size, lab, servers, proxy, paths, controllers, start };
}
