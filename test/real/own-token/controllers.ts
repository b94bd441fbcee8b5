import assert from 'node:assert/strict';
import { freePorts } from '../../support/installation/config.ts';
import type { Controller } from '../../support/installation/controller.ts';
import type { Installation } from '../../support/installation/installation.ts';
import { addToPolicy } from '../../support/real/provision-vault.ts';
import { until } from '../../support/until.ts';

/** One of several controllers on the servers of one installation. Disposing ends it. */
export interface OneController extends AsyncDisposable {
  readonly controller: Controller;
  /** The status and the text of its answer to a probe. */
  readiness(): Promise<string>;
  /** Waits until it is ready, or has a reason why it is not. */
  isReady(): Promise<unknown>;
  isNotReady(because: RegExp, withinMs?: number): Promise<unknown>;
}

/** Starts controllers side by side, each with its own configuration, ports, Lease and token role. */
export async function controllersOf(home: Installation) {
  await allowAnyLease(home);
  await addToPolicy(home.servers.vault, 'path "auth/token/roles/+" { capabilities = ["read"] }');
  let started = 0;
  return async (vault: object, watchNamespace = 'empty'): Promise<OneController> => {
    started += 1;
    const kubernetes = { watchNamespace, service: `${home.servers.home.service}-${started}` };
    const ports = await freePorts();
    return running(await home.startController({ vault, kubernetes, ports }), ports.health);
  };
}

/** The manifests grant rights only on the Lease with the Service's name. */
async function allowAnyLease({ servers: { plane, home } }: Installation): Promise<void> {
  const metadata = { name: 'any-lease' };
  const rbac = 'rbac.authorization.k8s.io';
  const path = `/apis/${rbac}/v1/namespaces/${home.namespace}`;
  const verbs = ['get', 'list', 'watch', 'patch'];
  const rules = [{ apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs }];
  await plane.request('POST', `${path}/roles`, { metadata, rules });
  const account = { kind: 'ServiceAccount', name: home.serviceAccount, namespace: home.namespace };
  const roleRef = { apiGroup: rbac, kind: 'Role', name: metadata.name };
  await plane.request('POST', `${path}/rolebindings`, { metadata, roleRef, subjects: [account] });
}

function running(controller: Controller, healthPort: number): OneController {
  const readiness = async () => {
    const answer = await fetch(`http://127.0.0.1:${healthPort}/readyz?verbose`);
    return `${answer.status} ${await answer.text()}`;
  };
  const answers = (wanted: RegExp, withinMs?: number) => {
    const probe = async () => {
      assert.match(await readiness(), wanted);
      return true;
    };
    return until(`its readiness is ${wanted}`, probe, withinMs);
  };
  return {
    controller,
    readiness,
    isReady: () => answers(/^200 /),
    isNotReady: ({ source }, withinMs) => answers(new RegExp(`^503 [^]*${source}`), withinMs),
    [Symbol.asyncDispose]: () => controller.kill(),
  };
}
