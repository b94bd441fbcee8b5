import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock as clock } from '../../src/shared/base/clock.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { EventRecorder } from '../../src/shared/kube/events/recorder.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { recordedLog } from '../support/telemetry/recorded-log.ts';
import { until } from '../support/until.ts';

const kube = await shared(startControlPlane());

test('an Event that a terminating namespace refuses is no missing permission, even with the longest names', async (t) => {
  const namespace = 'n'.repeat(63);
  await kube.request('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  await kube.request('DELETE', `/api/v1/namespaces/${namespace}`);
  const client = createKubeClient(findCredentials(kube.laptop(), clock), clock);
  const { logger, lines } = recordedLog(clock);
  const source = { component: 'kv', host: 'kv-0' };
  const recorder = new EventRecorder({ clock, random: Math.random, logger, client, source });
  t.after(() => recorder.stop());
  t.after(() => client.close());

  // The API server's cache learns of the deletion a moment later, and accepts Events until then.
  let pods = 0;
  await until('an Event is refused', async () => {
    const pod = { namespace, name: 'p'.repeat(253), uid: `uid-${++pods}` };
    recorder.write({
      pod,
      reason: 'VaultSecretFailed',
      topic: '',
      message: 'm',
      urgency: 'urgent',
    });
    return lines.length > 0;
  });
  assert.equal(lines[0], 'debug: the API server refused an Event');
});
