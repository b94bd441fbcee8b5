import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { createTestCa, days } from '../../../support/real/test-ca.ts';
import { aPod } from '../../../support/secrets/started-pod.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const now = virtualClock().wallClock();
const [OLD, NEW] = [
  { ...days(-365, 10), now },
  { ...days(-1, 365), now },
];

test('a sidecar warns of its CA and its client certificate, until each is renewed', async (t) => {
  const folder = new ScratchFolder('connection');
  t.after(() => folder.remove());
  const ca = await createTestCa('root', OLD);
  const writeClient = async (validity: typeof OLD) => {
    const { certPem, keyPem } = await ca.issue('pod', ['pod'], validity);
    return {
      VAULT_CLIENT_CERT: folder.write('tls.crt', certPem),
      VAULT_CLIENT_KEY: folder.write('tls.key', keyPem),
    };
  };
  const environment = {
    VAULT_ADDR: 'https://vault.test',
    VAULT_CACERT: folder.write('ca.crt', ca.caPem),
    ...(await writeClient(OLD)),
  };
  using rig = await aPod({ secrets: 'a = secret/data/app#a', logsIn: true, environment });
  await rig.advanceSeconds(30);
  assert.deepEqual(await rig.problems(), ['connection-expires VAULT_CACERT,VAULT_CLIENT_CERT']);
  assert.ok(rig.pod.isReady && rig.warned(/VAULT_CACERT/));

  folder.write('ca.crt', `${ca.caPem}\n${(await ca.reissued(NEW)).caPem}`);
  await rig.advanceSeconds(60);
  assert.deepEqual(await rig.problems(), ['connection-expires VAULT_CLIENT_CERT']);
  await writeClient(NEW);
  await rig.advanceSeconds(60);
  assert.deepEqual(await rig.problems(), []);
});
