import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KubeObject, renderedObjects, theOnly } from '../../support/chart/rendered-chart.ts';
import { type Plugin, type PodPlace, reaches } from '../manifests/reach.ts';

const PLUGINS: readonly Plugin[] = ['knows port ranges', 'ignores endPort'];
const shop = { namespace: 'shop', labels: { app: 'web' } };
const stranger = { namespace: 'elsewhere', labels: { app: 'other' } };

/** The chart's network policies, controllers and doctor with these values. */
async function installed(networkPolicy: object) {
  const values = ['--set-json', `networkPolicy=${JSON.stringify(networkPolicy)}`];
  const objects = await renderedObjects('token', ...values);
  const place = ({ metadata }: KubeObject): PodPlace => ({
    namespace: 'kubernetes-vault',
    labels: metadata.labels,
  });
  return {
    policies: objects.filter(({ kind }) => kind === 'NetworkPolicy'),
    controller: place(theOnly('Deployment', objects).spec.template),
    doctor: place(theOnly('Pod', objects)),
  };
}

for (const plugin of PLUGINS) {
  test(`in the apps’ namespaces, only controllers reach port 50000, and all apps stay reachable, if the network plugin ${plugin}`, async () => {
    const apps = [{ namespace: 'shop', ports: [7777] }, { namespace: 'web' }];
    const { policies, controller } = await installed({ apps });
    const web = { ...shop, namespace: 'web' };
    const isOpen = (from: PodPlace, to: PodPlace, port: number, protocol?: 'UDP') =>
      reaches(policies, from, to, { port, ...(protocol && { protocol }) }, plugin);
    for (const app of [shop, web]) {
      assert.ok(isOpen(controller, app, 50_000));
      assert.ok(!isOpen(stranger, app, 50_000));
      assert.ok(isOpen(stranger, app, 9_999, 'UDP'));
    }
    assert.ok(isOpen(stranger, shop, 7_777));
    for (const port of [80, 443, 3000, 8080, 8443])
      assert.ok(isOpen(stranger, web, port), `${port}`);
    assert.equal(isOpen(stranger, web, 7_777), plugin === 'knows port ranges');
  });
}

test('with limits on outgoing connections, the controllers still reach each other', async () => {
  const egress = [{ ports: [{ port: 6443 }] }];
  const { policies, controller } = await installed({ controllers: { egress } });
  for (const port of [45_680, 8_080]) {
    assert.ok(reaches(policies, controller, controller, { port }), `${port}`);
    assert.ok(!reaches(policies, controller, stranger, { port }), `${port}`);
  }
});

test('the doctor of helm test can connect to the same addresses as the controllers, and to no others', async () => {
  const egress = [{ ports: [{ port: 6443 }] }];
  const { policies, controller, doctor } = await installed({ controllers: { egress } });
  for (const pod of [controller, doctor]) {
    const open = [6443, 8200].filter((port) => reaches(policies, pod, stranger, { port }));
    assert.deepEqual(open, [6443]);
  }
});
