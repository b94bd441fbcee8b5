/** A pod to which the admission policy has added our container, in the states that a broken installation causes. */
import assert from 'node:assert/strict';
import { decodePod, type PodFacts } from '../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { asPod } from './pod-json.ts';

export const INJECTED = { image: 'registry.test/init:1', address: 'https://vault.test' };
export const CREATED_AT = Date.parse('2026-01-01T00:00:00Z');
const CREATED = new Date(CREATED_AT).toISOString();

export const CANNOT_PULL = { state: { waiting: { reason: 'ImagePullBackOff' } } };
export const RUNS = { containerID: 'containerd://1', state: { running: { startedAt: CREATED } } };

export function exited(exitCode: number, message = '', reason = 'Error') {
  return { state: { terminated: { exitCode, message, reason, containerID: 'containerd://1' } } };
}

/** @param init the status of our container */
export function injectedPod(init: object, more: { metadata?: object; status?: object } = {}) {
  const annotations = {
    [ANNOTATION.approle]: 'web',
    [ANNOTATION.initContainer]: 'kubernetes-vault',
  };
  const names = { uid: 'uid', namespace: 'shop', name: 'web-1', creationTimestamp: CREATED };
  const env = [{ name: 'VAULT_ADDR', value: INJECTED.address }];
  const ours = { name: 'kubernetes-vault', image: INJECTED.image, env };
  return asPod({
    metadata: { ...names, annotations, ...more.metadata },
    spec: { initContainers: [{ name: 'mesh' }, ours, { name: 'migrate' }] },
    status: {
      phase: 'Pending',
      podIP: '10.0.0.1',
      initContainerStatuses: [
        { name: 'mesh', ...exited(0) },
        { name: 'kubernetes-vault', ...init },
      ],
      ...more.status,
    },
  });
}

export function injectedFacts(...parts: Parameters<typeof injectedPod>): PodFacts {
  return decodePod(injectedPod(...parts)) ?? assert.fail();
}

/** The metadata of a pod whose own manifest has our container. */
export const DECLARED = {
  managedFields: [
    { fieldsV1: { 'f:metadata': { 'f:annotations': { [`f:${ANNOTATION.initContainer}`]: {} } } } },
  ],
};
