import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followProbeWarnings } from '../../../../src/controller/freshness/probe-warnings.ts';
import { inBackground } from '../../../../src/shared/base/background.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { encodeProbeWarning } from '../../../../src/shared/wire/secret-problem.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import { inMemoryKube, refusal } from '../../../support/kube/in-memory-kube.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';

const OURS = encodeProbeWarning([{ reason: 'denied', names: ['db.json'], time: 0 }]);

function cluster() {
  const kube = inMemoryKube();
  const { logger, lines } = recordedLog(kube.clock);
  const seen: string[] = [];
  const record = (uid: string, body = OURS, reason = 'ProbeWarning') =>
    kube.server.put(KINDS.events, {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: {
        namespace: 'default',
        name: uid,
        uid,
        resourceVersion: '1',
        creationTimestamp: '',
      },
      involvedObject: { kind: 'Pod', namespace: 'default', uid },
      reason,
      message: `Readiness probe warning: Probe terminated redirects, Response body: ${body}`,
    });
  const deps = {
    ...kube,
    kube: kube.client,
    logger,
    scope: podScope({ kind: 'one', name: 'default' }),
  };
  const follow = () =>
    inBackground((signal) => followProbeWarnings(deps, (uid) => seen.push(uid), signal));
  return { ...kube, lines, seen, record, follow };
}

test("our sidecars' warnings are passed on, and the Events are searched only once", async () => {
  const { record, follow, advanceMs, seen, requests } = cluster();
  record('before');
  using _following = follow();
  await advanceMs(1_000);
  record('of-an-app', 'moved');
  record('unhealthy', OURS, 'Unhealthy');
  await advanceMs(3_600_000);
  record('later');
  await advanceMs(1_000);
  assert.deepEqual(seen, ['before', 'later']);
  const searches = requests.filter(
    ({ name, query }) => name === 'list events' && query?.['fieldSelector'],
  );
  assert.equal(searches.length, 1);
});

test('without the right to watch Events, the log says so once, and the right takes effect when it is granted', async () => {
  const { record, follow, advanceMs, seen, faults, lines, requests } = cluster();
  const grant = faults.order({ fault: refusal(403) });
  record('before');
  using _following = follow();
  await advanceMs(3_600_000);
  assert.match(lines.join('\n'), /^warn: the controller has no permission to watch Events[^\n]*$/);
  assert.ok(requests.length < 25);
  grant();
  await advanceMs(310_000);
  assert.deepEqual([seen, lines.slice(1)], [['before'], ['info: can watch Events again']]);
});
