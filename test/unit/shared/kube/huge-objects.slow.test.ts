/** What the controller keeps of a tenant's Events, workloads and sidecars. Pods are in test/unit/bin/huge-pods.test.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followProbeWarnings } from '../../../../src/controller/freshness/probe-warnings.ts';
import {
  dryRunVersionsPatch,
  getWorkload,
} from '../../../../src/controller/workloads/observe/workloads-api.ts';
import { inBackground } from '../../../../src/shared/base/background.ts';
import type { KubeRequest } from '../../../../src/shared/kube/api/kube-client.ts';
import { EventRecorder } from '../../../../src/shared/kube/events/recorder.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { parseExpiry } from '../../../../src/shared/wire/expiry.ts';
import { MAX_ANSWER_BYTES } from '../../../../src/shared/wire/push-answer.ts';
import { PROBE_WARNING_PREFIX } from '../../../../src/shared/wire/secret-problem.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { hugePartsOf } from '../../../support/kube/huge-parts.ts';
import { inMemoryKube } from '../../../support/kube/in-memory-kube.ts';
import { bytesHeldBy } from '../../../support/live-bytes.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';

const HUGE = 200_000;
const OWNER = { namespace: 'default', kind: 'Deployment', name: 'web' };
const { logger } = recordedLog();

const hugeVariantsOf = (object: unknown) =>
  hugePartsOf(object).flatMap(({ variants }) => variants(HUGE));

test('little stays in memory of a workload, whichever text, list or map is huge', async () => {
  const annotations = { [ANNOTATION.onChange]: 'rollout', [ANNOTATION.versions]: 'a version' };
  const managedFields = [{ manager: 'kubernetes-vault', time: '2026-01-01T00:00:00Z' }];
  const variants = hugeVariantsOf({
    metadata: { uid: 'uid', resourceVersion: '1', managedFields },
    spec: { strategy: { type: 'RollingUpdate' }, template: { metadata: { annotations } } },
  });
  const read = (json: string) =>
    getWorkload({ json: async () => JSON.parse(json) }, OWNER, new AbortController().signal);
  const bytes = await bytesHeldBy(() => Promise.all(variants.map(read)));
  assert.ok(bytes < HUGE, `${bytes} bytes for ${variants.length} workloads`);
});

test("a workload's list of 100,000 objects is not parsed, whether it is read or patched", async () => {
  const bytes = Buffer.from(JSON.stringify({ terms: Array(100_000).fill({}) }));
  const parsed: unknown[] = [];
  const json = async ({ parse }: KubeRequest) => {
    parsed.push(parse?.(bytes));
    return JSON.parse('{}');
  };
  const { signal } = new AbortController();
  await getWorkload({ json }, OWNER, signal);
  await dryRunVersionsPatch({ json }, OWNER);
  assert.deepEqual(parsed, [{ terms: [] }, { terms: [] }]);
});

test('listed Events are passed on one by one, with a bounded UID', async () => {
  const events = hugeVariantsOf({ involvedObject: { uid: 'uid' }, message: PROBE_WARNING_PREFIX });
  const seen: string[] = [];
  const { promise: pageHasArrived, resolve } = Promise.withResolvers<void>();
  async function* stream({ query = {} }: KubeRequest): AsyncGenerator<Buffer, void> {
    yield Buffer.from('{"metadata":{"resourceVersion":"1"},"items":[');
    if (query['fieldSelector'] === undefined) return void (yield Buffer.from(']}'));
    yield Buffer.from(events.join());
    resolve();
    await new Promise(() => {});
  }
  const deps = { ...inMemoryKube(), kube: { stream }, logger, scope: { path: '/api/v1/pods' } };
  using _following = inBackground((signal) =>
    followProbeWarnings(deps, (uid) => seen.push(uid), signal),
  );
  await pageHasArrived;
  assert.equal(seen.length, events.length);
  assert.ok(seen.every((uid) => uid.length <= 4_096));
});

function recorderOn(kube: ReturnType<typeof inMemoryKube>): EventRecorder {
  return new EventRecorder({ ...kube, logger, source: { component: 'test', host: undefined } });
}

const NOTICE = {
  pod: { uid: 'uid', namespace: 'default', name: 'web' },
  reason: 'VaultSecretFailed',
  topic: 'topic',
  sharedId: 'shared',
  message: 'message',
  urgency: 'urgent',
} as const;

test('little stays in memory of an Event that waits to be written, whichever text is huge', async () => {
  const variants = hugePartsOf(NOTICE)
    .filter(({ path }) => !['', '.pod', '.reason', '.urgency'].includes(path))
    .flatMap((part) => part.variants(HUGE));
  const waiting = async () =>
    variants.map((json) => {
      const recorder = recorderOn(inMemoryKube());
      recorder.stop();
      recorder.write(JSON.parse(json));
      return recorder;
    });
  // Whatever else V8 happens to free is counted too. Text that is really held shows both times.
  const bytes = Math.min(await bytesHeldBy(waiting), await bytesHeldBy(waiting));
  assert.ok(bytes / variants.length < HUGE / 10, `${bytes} bytes for ${variants.length} Events`);
});

test('long topics that differ only at their ends have Events of their own', async () => {
  const kube = inMemoryKube();
  const recorder = recorderOn(kube);
  for (const end of ['a', 'b']) {
    const topic = end.padStart(HUGE, 'x');
    recorder.write({ ...NOTICE, topic, sharedId: topic });
  }
  await kube.advanceMs(1_000);
  assert.equal(kube.server.list(KINDS.events).items.length, 2);
});

test('a shared Event has the name that controllers of earlier versions give it', async () => {
  const kube = inMemoryKube();
  recorderOn(kube).write(NOTICE);
  await kube.advanceMs(1_000);
  assert.equal(kube.server.list(KINDS.events).items[0]?.metadata.name, 'web.f467e386e4ca3400545e');
});

test("little stays in memory of a sidecar's answer, however many names it packs into it", async () => {
  for (const name of ['', 'ab', '\u007f', 'ж'.repeat(20)]) {
    const length = Math.floor((MAX_ANSWER_BYTES - 60) / (Buffer.byteLength(name) + 3));
    const problems = [{ reason: 'denied', time: 1, names: Array(length).fill(name) }];
    const answers = Array(50).fill(JSON.stringify({ problems }));
    const each = (await bytesHeldBy(async () => answers.map(parseExpiry))) / answers.length;
    assert.ok(each < 20_000, `${each} bytes with names like ${JSON.stringify(name)}`);
  }
});
