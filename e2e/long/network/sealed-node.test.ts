/** Three nodes of Vault behind a load balancer without health checks. One has restarted, and no one has unsealed it. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { startOpenBaoPersistent } from '../../../test/support/real/openbao.ts';
import { type Balancer, balancer } from '../../../test/support/servers/balancer.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { DOCTOR } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf, type PodSeen, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  administer,
  environmentOf,
  IDLE_APP,
  installBySetup,
  SHOP,
  uninstall,
} from '../../support/shop.ts';

const PODS = 20;
const MAX_WAIT_MS = 15_000;
const SEALED = 2;

const reader = new Reader();
const running = new AsyncDisposableStack();
afterEach(reportIfFailed);
let front: Balancer;

/** From the first line in the log of our container to its last, when the credential and the secrets are written. */
async function waitOf(pod: PodSeen): Promise<number> {
  const container = pod.status.initContainerStatuses?.[0]?.name ?? '';
  const lines = (await logOf(pod, { container })).trim().split('\n');
  const [first = Number.NaN, last = Number.NaN] = [lines[0], lines.at(-1)].map((line) =>
    Date.parse(JSON.parse(line ?? '').time),
  );
  return last - first;
}

describe('one of three nodes is sealed', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      const active = running.use(
        await startOpenBaoPersistent({ address: ADDRESSES.node, tls: true }),
      );
      const [standby, sealed] = [
        running.use(await active.addNode()),
        running.use(await active.addNode()),
      ];
      await sealed.stop();
      await sealed.start({ sealed: true });
      front = running.use(await balancer([active.addr, standby.addr, sealed.addr]));
      await administer(reader, active);
      await installBySetup(reader, `--pod-vault-addr ${front.origin}`);
      await reader.typed(
        'kubectl create namespace shop; vault kv put secret/apps/shop/db password=example',
      );
    }),
  );
  after(async () => {
    await uninstall(reader);
    await running.disposeAsync();
  });

  test(`S15 ${PODS} pods in a row get their secrets, and none waits longer than 15 s`, async (t) => {
    const waits: number[] = [];
    const before = front.chosen.length;
    for (let number = 1; number <= PODS; number += 1) {
      const pod = podAskingFor(
        { env: 'DB_PASSWORD = secret/apps/shop/db#password' },
        { containers: [IDLE_APP] },
      );
      Object.assign(pod.metadata, { name: `web-${number}`, labels: { number: String(number) } });
      // The worst case: the next connection, which is usually this pod's first, meets the sealed node.
      front.turnTo(SEALED);
      await applyObjects(pod);
      const [ready] = (await readyPods('shop', `number=${number}`, 1)) as [PodSeen];
      assert.equal((await environmentOf(ready)).DB_PASSWORD, 'example');
      assert.equal(ready.status.initContainerStatuses?.[0]?.restartCount, 0);
      waits.push(await waitOf(ready));
      await kubectl('delete', SHOP, `pod/web-${number}`, '--wait=false');
    }
    const toSealed = front.chosen.slice(before).filter((node) => node === SEALED).length;
    t.diagnostic(`waits in ms: ${waits.join(' ')}; connections to the sealed node: ${toSealed}`);
    assert.ok(toSealed >= PODS);
    assert.ok(
      waits.every((ms) => ms <= MAX_WAIT_MS),
      waits.join(' '),
    );
    assert.doesNotMatch(await kubectl('events', SHOP, '--types=Warning'), /\bVault[A-Z]/);
  });

  test('the doctor warns of the sealed node, and nothing fails', async () => {
    const report = await reader.typed(DOCTOR);
    assert.match(
      report,
      quoting(
        ['src/cli/doctor/probe.ts', 'src/cli/doctor/vault/health.ts'],
        /! vault\.sealed +/,
        'one node at this address works, but not another',
        /: /,
        'it is sealed',
      ),
    );
    assert.match(report, /\D0 failed/);
  });
});
