import { describe } from 'node:test';
import type { Plane } from '../support/real/plane.ts';
import { ourClients } from './kube-clients.ts';
import { electing } from './kube-electing.ts';
import { KubeFixture } from './kube-fixture.ts';
import { permitting } from './kube-permitting.ts';
import { reading } from './kube-reading.ts';
import { watching } from './kube-watching.ts';
import { writing } from './kube-writing.ts';

/**
 * The behaviour of every Kubernetes API server on which the controller, or a test in place of a kubelet,
 * relies.
 */
export function kubeContract(name: string, kube: Plane): void {
  describe(name, () => {
    const on = new KubeFixture(kube);
    describe('reading', () => reading(on));
    describe('writing', () => writing(on));
    describe('watching', () => watching(on));
    describe('permitting', () => permitting(on));
    describe('electing', () => electing(on));
    describe('our clients', () => ourClients(on));
  });
}
