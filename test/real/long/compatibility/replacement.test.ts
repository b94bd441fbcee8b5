import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { version } from '../../../../src/shared/base/version.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { blocksIn, sectionOf } from '../../../support/docs/markdown.ts';
import type { Pod } from '../../../support/installation/pod.ts';
import { kubectl } from '../../manifests/kubectl.ts';
import { startGoController } from './go-controller.ts';
import { goInit } from './go-init.ts';
import { oldInstallation } from './old-installation.ts';

const DEPLOYMENT = '/apis/apps/v1/namespaces/default/deployments/kubernetes-vault';
const PODS = '/api/v1/namespaces/default/pods';

/** The one that leads among the Deployment's controllers. */
interface Leader {
  readonly kind: 'original' | 'ours';
  mints(): number;
  stop(): Promise<unknown>;
}

// This hook comes first, because a leader cannot be stopped without its servers.
after(() => running?.stop());
const old = await oldInstallation('quick-start');
await old.addRulesOfTheGuide();
const admin = old.plane.laptop();
const leaders: Leader[] = [];
let running: Leader | undefined;
await follow();

/** Applies the current Deployment, in place of Kubernetes and the nodes. */
async function follow(): Promise<void> {
  const { metadata, spec } = await old.plane.request<KubeObject>('GET', DEPLOYMENT);
  const { replicas, template } = spec;
  if (replicas === 0) {
    await running?.stop();
    running = undefined;
    const pods = `${PODS}?labelSelector=run=kubernetes-vault`;
    await old.plane.request('DELETE', pods, { gracePeriodSeconds: 0 });
  } else if (running === undefined) {
    const pod = { ...template, metadata: { ...template.metadata, generateName: 'controller-' } };
    for (let count = 0; count < replicas; count++) await old.plane.request('POST', PODS, pod);
    running = await started(template.spec.containers[0].image);
    leaders.push(running);
  }
  const all = { replicas, updatedReplicas: replicas, readyReplicas: replicas };
  const status = { ...all, availableReplicas: replicas, observedGeneration: metadata.generation };
  await old.plane.request('PATCH', `${DEPLOYMENT}/status`, { status });
}

async function started(image: string): Promise<Leader> {
  if (image !== `kubernetes-vault:${version()}`) {
    const { minted, stop } = startGoController(old);
    return { kind: 'original', mints: () => minted.length, stop };
  }
  const program = await old.start();
  await old.isReady();
  const stop = () => {
    program.signal('SIGTERM');
    return program.ended;
  };
  return { kind: 'ours', mints: () => program.printed.split('"msg":"minted').length - 1, stop };
}

/** The commands in a section of the guide. */
function commandsOf(heading: string): string[] {
  const guide = readFileSync(
    new URL('../../../../docs/how-to/from-go-program.md', import.meta.url),
    'utf8',
  );
  const [block = ''] = blocksIn(sectionOf(guide, heading), 'sh');
  return block.trim().split('\n');
}

/** Runs them on the cluster. */
async function carryOut(
  commands: readonly string[],
  between: (command: string) => Promise<void>,
): Promise<void> {
  let followed = Promise.resolve();
  for (const command of commands) {
    const [program, ...words] = command.replace('YOURS', '0.6.0').split(' ');
    assert.equal(program, 'kubectl');
    await kubectl(words, admin);
    followed = followed.then(() => follow());
    followed.catch(() => undefined);
    await between(command);
  }
  await followed;
}

/** A waiting pod with each program's init container. */
function twoPods(): Promise<Pod[]> {
  return Promise.all([old.pod(), old.pod(goInit(old).image)]);
}

async function served(pods: readonly Pod[]): Promise<void> {
  assert.deepEqual(await Promise.all(pods.map((pod) => pod.ended())), [0, 0]);
}

for (const { heading, from, to, minted } of [
  { heading: '3. Replace the controllers', from: 'original', to: 'ours', minted: [2, 4] },
  { heading: 'Roll back', from: 'ours', to: 'original', minted: [2, 6, 4] },
] as const) {
  test(`with the commands under "${heading}", the two programs never deliver at the same time, and pods that start meanwhile are served once`, async () => {
    assert.equal(running?.kind, from);
    await served(await twoPods());
    const waiting: Pod[] = [];
    await carryOut(commandsOf(heading), async (command) => {
      if (!command.startsWith('kubectl wait ')) return;
      assert.equal(running?.kind, undefined);
      waiting.push(...(await twoPods()));
    });
    assert.equal(running?.kind, to);
    await served(waiting);
    await served(await twoPods());
    assert.deepEqual(
      leaders.map(({ mints }) => mints()),
      minted,
    );
  });
}
