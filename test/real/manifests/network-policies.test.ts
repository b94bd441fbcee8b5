import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_INIT_PORT } from '../../../src/shared/wire/push.ts';
import { kustomized, type Overlay } from './kubectl.ts';
import { type PodPlace, reaches } from './reach.ts';

const prometheus = { namespace: 'monitoring', labels: { app: 'prometheus' } };
const onHost = { ...prometheus, hostNetwork: true };
const stranger = { namespace: 'elsewhere', labels: { app: 'kubernetes-vault' } };
/** A peer that none of our selectors match: an API server, or DNS on the node. */
const outside = { namespace: 'none', labels: {} };
/** Ports of API servers: with kubeadm, in managed clusters, minikube and MicroK8s, and any other. */
const API_SERVER_PORTS = [6443, 443, 8443, 16_443, 20_443];
/** Ports of DNS: in most clusters, OpenShift and Gardener. */
const DNS_PORTS = [53, 5353, 8053];

/** The pods of a folder's Deployments, by name. */
async function placesOf(overlay: Overlay) {
  const objects = await kustomized(overlay);
  const policies = objects.filter(({ kind }) => kind === 'NetworkPolicy');
  const place = (name: string): PodPlace => {
    const found = objects.find((one) => one.kind === 'Deployment' && one.metadata.name === name);
    const { namespace } = found.metadata;
    return { namespace, labels: found.spec.template.metadata.labels };
  };
  return { policies, place };
}

for (const overlay of ['quick-start', 'secured-external-ca'] as const) {
  test(`the network policies of ${overlay} allow the connections that are needed, and no others`, async () => {
    const { policies, place } = await placesOf(overlay);
    const [controller, vault, app] = ['kubernetes-vault', 'vault', 'sample-app'].map(place) as [
      PodPlace,
      PodPlace,
      PodPlace,
    ];
    const open: readonly (readonly [PodPlace, PodPlace, number])[] = [
      [controller, app, DEFAULT_INIT_PORT],
      [controller, vault, 8200],
      [controller, controller, 45_680],
      ...API_SERVER_PORTS.map((port) => [controller, outside, port] as const),
      ...DNS_PORTS.map((port) => [controller, outside, port] as const),
      ...DNS_PORTS.map((port) => [app, outside, port] as const),
      [app, vault, 8200],
      [{ ...app, hostNetwork: true }, vault, 8200],
      [prometheus, controller, 9102],
      [onHost, controller, 9102],
    ];
    const closed: typeof open = [
      [stranger, app, DEFAULT_INIT_PORT],
      [vault, app, DEFAULT_INIT_PORT],
      [app, app, DEFAULT_INIT_PORT],
      [stranger, vault, 8200],
      [stranger, controller, 9102],
      [app, controller, 9102],
      [stranger, controller, 45_680],
      [controller, app, 8080],
    ];
    const said = ([from, to, port]: (typeof open)[number]) =>
      `${from.namespace} → ${to.namespace}:${port}`;
    const isOpen = ([from, to, port]: (typeof open)[number]) =>
      reaches(policies, from, to, { port });
    assert.deepEqual(open.filter((one) => !isOpen(one)).map(said), []);
    assert.deepEqual(closed.filter(isOpen).map(said), []);
    for (const port of API_SERVER_PORTS) {
      const vaultAsks = reaches(policies, vault, outside, { port });
      assert.equal(vaultAsks, overlay === 'secured-external-ca', 'only to review tokens');
    }
  });
}
