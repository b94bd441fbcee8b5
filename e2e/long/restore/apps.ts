/** The apps that are backed up. Each container prints the values that it has started with. */

import { chmodSync } from 'node:fs';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { importImages } from '../../cluster/import-images.ts';
import { FIRST_NODE } from '../../cluster/layout.ts';
import { buildScratchImage } from '../../cluster/scratch-image.ts';

const IMAGE = 'docker.io/local/shell:restore';
const IDLE = 'trap exit TERM; sleep 86400 & wait';
const DATA = { name: 'data', mountPath: '/data' };
const STORAGE = { storageClassName: 'local', accessModes: ['ReadWriteOnce'] };
const SIZE = { storage: '1Mi' };

export const SECRET_FILE = '/var/run/secrets/boostport.com/key';

export async function importAppImage(): Promise<void> {
  const busybox = findBinary('busybox-static');
  const archive = await buildScratchImage({
    name: IMAGE,
    entrypoint: ['/bin/sh', '-c'],
    programs: { sh: busybox, sleep: busybox, cat: busybox },
    folder: new ScratchFolder('image').path,
  });
  await importImages(archive);
}

/** Has `vault-env` and a virtual Secret in both containers, in which `LOGIN` stands for different keys. */
export function database(namespace: string): KubeObject {
  const print = 'echo "$KEY,$LOGIN,$URL"';
  const withLogin = (key: string) => ({
    env: [
      { name: 'LOGIN', valueFrom: { secretKeyRef: { name: 'from-vault.db', key } } },
      { name: 'URL', value: 'db://$(LOGIN)' },
    ],
    volumeMounts: [DATA],
  });
  const pod = podAskingFor(
    { env: `KEY = ${apiKey(namespace)}` },
    {
      initContainers: [container('migrate', print, withLogin('admin'))],
      containers: [container('app', `${print}; ${IDLE}`, withLogin('user'))],
    },
  );
  const statefulSet = workloadOf('StatefulSet', named(pod, namespace, 'db'));
  statefulSet.spec.volumeClaimTemplates = [
    { metadata: { name: DATA.name }, spec: { ...STORAGE, resources: { requests: SIZE } } },
  ];
  return statefulSet;
}

/** A pod without a workload, which only the restore can bring back. A sidecar keeps its file up to date. */
export function podWithSidecar(namespace: string): KubeObject {
  const pod = podAskingFor(
    { env: `KEY = ${apiKey(namespace)}`, secrets: `key = ${apiKey(namespace)}` },
    { containers: [container('app', `echo "$KEY"; ${IDLE}`)] },
  );
  return named(pod, namespace, 'worker');
}

export function deploymentWithRollouts(namespace: string): KubeObject {
  const pod = podAskingFor(
    { env: `KEY = ${apiKey(namespace)}`, 'on-change': 'rollout' },
    { containers: [container('app', `echo "$KEY"; ${IDLE}`)] },
  );
  return workloadOf('Deployment', named(pod, namespace, 'web'));
}

/** The example of restore.md. It has a variable from Vault, and one from a file that its own init container writes. */
export function podWithOwnReference(namespace: string): KubeObject {
  const volumeMounts = [{ ...DATA, name: 'config' }];
  const fileKeyRef = { volumeName: 'config', path: 'env', key: 'ZONE' };
  const env = [{ name: 'ZONE', valueFrom: { fileKeyRef } }];
  const pod = podAskingFor(
    { env: `KEY = ${apiKey(namespace)}` },
    {
      initContainers: [container('write', `echo "ZONE='north'" > /data/env`, { volumeMounts })],
      containers: [container('app', `echo "$KEY,$ZONE"; ${IDLE}`, { env, volumeMounts })],
      volumes: [{ name: 'config', emptyDir: {} }],
    },
  );
  return named(pod, namespace, 'db-0');
}

/** An empty volume for the namespace's database, as a provisioner would create it. Velero doesn't copy one of the type `hostPath`. */
export function emptyVolume(namespace: string): KubeObject {
  const { path } = new ScratchFolder('volume');
  chmodSync(path, 0o777);
  const node = { key: 'kubernetes.io/hostname', operator: 'In', values: [FIRST_NODE.name] };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: namespace },
    spec: {
      ...STORAGE,
      // Otherwise, another namespace's claim could get it.
      claimRef: { namespace, name: `${DATA.name}-db-0` },
      capacity: SIZE,
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [node] }] } },
    },
  };
}

function apiKey(namespace: string): string {
  return `secret/apps/${namespace}/api#key`;
}

function container(name: string, script: string, more: object = {}): object {
  return { name, image: IMAGE, args: [script], ...more };
}

function named(pod: KubeObject, namespace: string, name: string): KubeObject {
  return { ...pod, metadata: { ...pod.metadata, namespace, name, labels: { name } } };
}

function workloadOf(kind: string, pod: KubeObject): KubeObject {
  const object = workload(kind, pod);
  object.spec.selector.matchLabels = pod.metadata.labels;
  return object;
}
