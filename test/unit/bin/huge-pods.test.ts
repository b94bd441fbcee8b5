/** What a pod costs the controller, whatever is written in it. The pods pass through the controller's own watch. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { podReadiness, watchPods } from '../../../src/bin/controller/pod-watch.ts';
import { watchState } from '../../../src/bin/controller/watch-state.ts';
import type { decodeWatchedPod } from '../../../src/controller/pods/watched-pod.ts';
import { fields } from '../../../src/shared/base/json.ts';
import type { KubeRequest } from '../../../src/shared/kube/api/kube-client.ts';
import type { PodEvent } from '../../../src/shared/kube/pod-facts.ts';
import { createMetrics } from '../../../src/shared/telemetry/metrics/metrics.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { encodeFailure, encodeToken, InitError } from '../../../src/shared/wire/termination.ts';
import { AT_SCALE } from '../../support/brief.ts';
import { atTheEnd } from '../../support/config/config-text.ts';
import { settingsOf } from '../../support/config/load.ts';
import { hugePartsOf, longList } from '../../support/kube/huge-parts.ts';
import { inMemoryKube } from '../../support/kube/in-memory-kube.ts';
import type { PodJson } from '../../support/kube/pod-json.ts';
import { aPod } from '../../support/kube/pods.ts';
import { bytesHeldBy } from '../../support/live-bytes.ts';
import { recordedLog } from '../../support/telemetry/recorded-log.ts';

/** The figure in docs/explanation/security.md. */
const MAX_BYTES = 32 * 1_024;
const HUGE = 200_000;

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
const kube = inMemoryKube();
const log = recordedLog();
const context = {
  ...kube,
  kube: kube.client,
  settings: settingsOf(atTheEnd('rollouts:\n  enabled: true\nhealing:\n  enabled: true')),
  variables: {},
  logger: log.logger,
  metrics: createMetrics({ version: '1', runtime: 'v24' }, USAGE),
};

/** What the controller's parts get of these pods, which are in a list or in a watch. */
async function factsOf(pods: readonly string[], from: 'list' | 'watch' = 'list') {
  const all: ReturnType<typeof decodeWatchedPod>[] = [];
  const { promise: isOver, resolve } = Promise.withResolvers<void>();
  async function* stream({ query = {} }: KubeRequest) {
    const isWatch = query['watch'] !== undefined;
    const isFirstList = query['fieldSelector'] === 'status.phase=Pending';
    const items = from === 'list' && isFirstList ? pods.join() : '';
    if (!isWatch) yield Buffer.from(`{"metadata":{"resourceVersion":"1"},"items":[${items}]}`);
    if (!isWatch) return;
    for (const pod of from === 'watch' ? pods : []) {
      yield Buffer.from(`{"type":"ADDED","object":${pod}}\n`);
    }
    resolve();
    await new Promise(() => {});
  }
  const sink = (event: PodEvent) => void (event.kind === 'pod' && all.push(event.facts));
  using _watch = watchPods(
    { ...context, ...watchState(context), kube: { ...kube.client, stream } },
    podReadiness(),
    sink,
  );
  await isOver;
  return all.splice(0);
}

/** Adds the fields that the builder leaves out, and that a decoder reads. */
function complete(pod: PodJson, owner: object): PodJson {
  const { metadata, spec } = pod;
  const [init = {}, ...others] = [spec['initContainers']].flat().map(fields);
  const env = [{ name: 'KEEP_RENEWING', value: 'false' }, ...[init['env'] ?? []].flat()];
  const ours = { ...init, env, volumeMounts: [{ name: 'vault', mountPath: '/vault' }] };
  const valueFrom = { fileKeyRef: { volumeName: 'secrets', path: 'env', key: 'PASSWORD' } };
  const app = { name: 'app', env: [{ name: 'PASSWORD', valueFrom }] };
  const ownerReferences = [{ uid: 'owner', controller: true, ...owner }];
  const managedFields = [{ manager: 'kubectl', fieldsV1: { 'f:metadata': {} } }];
  return {
    ...pod,
    metadata: { ...metadata, ownerReferences, managedFields },
    spec: { ...spec, initContainers: [ours, ...others], containers: [app] },
  };
}

const REPLICA_SET = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'shop-frontend-web-5d4f' };
const OTHER_OWNER = { apiVersion: 'example.com/v1', kind: 'Thing', name: 'thing' };
const HELD = { mount: 'secret/', name: 'default/api', version: 1, createdAt: 1, isOptional: false };
const DELIVERED = encodeToken(
  {
    accessor: 'NHu8eQzFmVt3kXa7RbW2cLpD',
    ttlSeconds: 3_600,
    expiring: ['database-password.json'],
    problems: [{ reason: 'variable-empty', names: ['DATABASE_PASSWORD'], time: 1 }],
  },
  { vaultNamespace: 'team', replaceAfterSeconds: 1, unfollowed: [], versions: [HELD] },
);
const DENIED = encodeFailure(new InitError('secret-denied', 'Vault denies secret/default/api'));

const ASKING = aPod({ name: 'shop-frontend-web-5d4f-abcde' })
  .annotated('web')
  .withNamespaceRole('default.web')
  .withInitPort(8_443)
  .labelled({ 'pod-template-hash': '5d4f' })
  .withAnnotation(ANNOTATION.onChange, 'rollout')
  .withAnnotation(ANNOTATION.versions, 'secret/default/api version 1')
  .withAnnotation(ANNOTATION.warnings, 'an annotation has no effect')
  .withAnnotation(ANNOTATION.keepAlive, 'true');
const STARTED = ASKING.withIp('10.0.0.7').withInitRunning();
const SIDECAR = STARTED.withVaultRole('web').nativeSidecar().withInitRestarted().sidecarStarted();

const PODS = {
  'that never runs': complete(ASKING.build(), OTHER_OWNER),
  'whose init container has failed': complete(STARTED.withInitEnded(1, DENIED).build(), {}),
  'that has its token': complete(
    STARTED.withInitEnded(0, DELIVERED).running().build(),
    REPLICA_SET,
  ),
  'with a sidecar': complete(SIDECAR.running().build(), REPLICA_SET),
};

test('the pods of this file reach every part of the decoder', async () => {
  const facts = await factsOf(Object.values(PODS).map((pod) => JSON.stringify(pod)));
  assert.partialDeepStrictEqual(facts, [
    { warnings: {}, replica: { owner: { kind: 'example.com/v1 Thing' } } },
    { failure: { reason: 'secret-denied' } },
    {
      claim: { ttlMs: 3_600_000 },
      running: { kind: 'no-sidecar' },
      replica: { held: { report: { versions: [HELD] } } },
    },
    { running: { kind: 'sidecar', target: { port: 8_443 } } },
  ]);
});

test('a pod that breaks its type is named in the log, and the next one is served', async () => {
  const broken = { ...aPod({ name: 'odd' }).annotated('web').build(), spec: { initContainers: 7 } };
  const facts = await factsOf([broken, ASKING.build()].map((pod) => JSON.stringify(pod)));
  assert.deepEqual(
    facts.map((pod) => pod?.name),
    ['shop-frontend-web-5d4f-abcde'],
  );
  assert.match(log.written.join('\n'), /"level":"error".*"pod":"default\/odd"/);
});

/** What each of many copies costs. A single measurement is off by up to 200 kB, because V8 drops compiled code too. */
async function bytesPerPod(variants: readonly string[], from?: 'list' | 'watch'): Promise<number> {
  // Equal texts are kept only once, so each copy gets a letter of its own.
  const pods = Array.from('абвгдежзиклмнопрстуф').flatMap((letter) =>
    variants.map((pod) => pod.replaceAll('ж', letter)),
  );
  return (await bytesHeldBy(() => factsOf(pods, from))) / pods.length;
}

for (const [what, pod] of Object.entries(PODS)) {
  test(
    `of a pod ${what}, little stays in memory, whichever text, list or map is huge`,
    AT_SCALE,
    async () => {
      const parts = hugePartsOf(pod);
      const tooLarge = async (some: typeof parts): Promise<string[]> => {
        const pods = some.flatMap(({ variants }) => variants(HUGE));
        // One huge text among these shows, because the others take about 1 kB each.
        if ((await bytesHeldBy(() => factsOf(pods))) < 3 * MAX_BYTES) return [];
        if (some.length === 1) {
          return (await bytesPerPod(pods)) < MAX_BYTES ? [] : some.map(({ path }) => path);
        }
        const half = some.length >> 1;
        return [...(await tooLarge(some.slice(0, half))), ...(await tooLarge(some.slice(half)))];
      };
      const found: string[] = [];
      for (let at = 0; at < parts.length; at += 8)
        found.push(...(await tooLarge(parts.slice(at, at + 8))));
      assert.deepEqual(found, []);
    },
  );
}

/** The most that a tenant can make us keep: each text is as long as it can be, with two bytes for a character. */
function costliest(pod: PodJson): string {
  const text = (key: string, length = HUGE / 10) => key.padEnd(length, 'ж');
  const annotations = {
    ...Object.fromEntries(Object.values(ANNOTATION).map((key) => [key, text(key)])),
    [ANNOTATION.onChange]: 'rollout',
    [ANNOTATION.versions]: text('versions', 4_096),
  };
  const owner = { apiVersion: text('version'), kind: text('kind'), name: text('name') };
  const metadata = { ...pod.metadata, name: 'n'.repeat(253), annotations };
  return JSON.stringify(complete({ ...pod, metadata }, owner));
}

for (const from of ['list', 'watch'] as const) {
  test(
    `a pod in a ${from} costs little even if all of its texts are huge at once`,
    AT_SCALE,
    async () => {
      const ports = longList([{ containerPort: 1 }], HUGE / 2);
      const withPorts = ASKING.build();
      withPorts.spec['initContainers'] = [{ name: 'vault-init', ports }];
      for (const pod of [costliest(ASKING.build()), JSON.stringify(withPorts)]) {
        const each = await bytesPerPod([pod], from);
        assert.ok(each > 1_000 && each < MAX_BYTES, `${each} bytes`);
      }
    },
  );
}

test('a text that is cut does not become another valid value', async () => {
  const [role, port] = ['web', '8443'].map((valid) => `${valid}${' '.repeat(HUGE)}x`);
  const pod = ASKING.withAnnotation(ANNOTATION.approle, role).withAnnotation(
    ANNOTATION.initPort,
    port,
  );
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a'.repeat(254) };
  const [facts] = await factsOf([JSON.stringify(complete(pod.build(), owner))]);
  for (const cut of [facts?.approle, facts?.initPort, facts?.replica?.owner.name]) {
    assert.match(cut ?? '', /…$/);
  }
});

/** Some kernels count CPU time in ticks of this many microseconds. */
const TICK = 10_000;

/** The least CPU time of three runs, which other processes hardly change. */
async function cpuFor(pod: unknown): Promise<number> {
  const json = JSON.stringify(pod);
  let least = Infinity;
  for (let run = 0; run < 3; run += 1) {
    const before = process.threadCpuUsage();
    await factsOf([json]);
    const { user, system } = process.threadCpuUsage(before);
    least = Math.min(least, user + system);
  }
  return least + TICK;
}

function withLongLists(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (!Array.isArray(value)) {
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, withLongLists(one)]));
  }
  const more = longList(value, HUGE / 2).slice(value.length);
  return [...value.map(withLongLists), ...more];
}

function withLongTexts(pod: PodJson, fill: string): unknown {
  const long = (key: string, value: unknown) =>
    ['value', 'message', ANNOTATION.keepAlive].includes(key)
      ? `${String(value)}${fill.repeat(HUGE)}x`
      : value;
  return JSON.parse(JSON.stringify(pod), long);
}

test('decoding a huge pod takes about as long as parsing it', AT_SCALE, async () => {
  for (const [what, pod] of Object.entries(PODS)) {
    for (const huge of [withLongLists(pod), withLongTexts(pod, ' '), withLongTexts(pod, '\n')]) {
      const ratio = (await cpuFor(huge)) / (await cpuFor({ ...pod, unknownField: huge }));
      assert.ok(ratio < 5, `a pod ${what} took ${ratio} times as long`);
    }
  }
});
