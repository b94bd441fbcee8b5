/** The real Velero with its node agent, which copies the pods' volumes. It keeps its backups in a folder of the first node. */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { execute } from '../../test/support/execute.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { list } from '../cluster/api.ts';
import { importImages } from '../cluster/import-images.ts';
import { inState } from '../cluster/layout.ts';
import { buildScratchImage } from '../cluster/scratch-image.ts';
import { eventually } from './eventually.ts';
import { applyObjects, established, kubectl } from './kubectl.ts';
import { readyPods } from './pods.ts';
import { deleteNamespaces } from './users.ts';

const namespace = 'velero';
const IMAGE = 'docker.io/local/velero:test';
const OF_VELERO = '--selector=component=velero';
const STORE = '/backups';
const WITHIN_MS = 300_000;
const PAUSE_MS = 1_000;

const ENVIRONMENT = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'environment', namespace },
  data: { HOME: '/scratch', TMPDIR: '/scratch', AWS_EC2_METADATA_DISABLED: 'true' },
};

/** The settings of `restore-wait`, the init container that holds a pod back until its volumes are restored. */
const RESTORE_HELPER = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: {
    name: 'restore-helper',
    namespace,
    labels: { 'velero.io/plugin-config': '', 'velero.io/pod-volume-restore': 'RestoreItemAction' },
  },
  data: { command: '/bin/velero-restore-helper' },
};

const LOCATION = {
  apiVersion: 'velero.io/v1',
  kind: 'BackupStorageLocation',
  metadata: { name: 'default', namespace },
  spec: {
    default: true,
    provider: 'velero.io/fs',
    objectStorage: { bucket: 'unused' },
    config: { fspath: STORE },
  },
};

export interface Outcome {
  /** Such as `Completed` or `PartiallyFailed`. */
  readonly phase: string;
  readonly errors: readonly string[];
  /** The volumes whose files were copied, as `NAMESPACE/POD/VOLUME`, sorted. */
  readonly volumes: readonly string[];
}

export class Velero {
  readonly #store = new ScratchFolder('backups');

  async install(): Promise<void> {
    const [objects] = await Promise.all([manifests(), importImage()]);
    const isCrd = ({ kind }: KubeObject) => kind === 'CustomResourceDefinition';
    await applyObjects(...objects.filter(isCrd));
    await established('crd', OF_VELERO);
    for (const { spec } of objects) if (spec?.template) this.#adapt(spec.template.spec);
    const namespaces = objects.filter(({ kind }) => kind === 'Namespace');
    const others = objects.filter((one) => !isCrd(one) && !namespaces.includes(one));
    await applyObjects(...namespaces, ENVIRONMENT, RESTORE_HELPER, LOCATION, ...others);
    await readyPods(namespace, 'component=velero', 2);
    await untilPhase('backupstoragelocations', LOCATION.metadata.name, /^Available/);
  }

  async uninstall(): Promise<void> {
    const crds = await kubectl('get', 'crd', OF_VELERO, '--output=name');
    // Only a running server removes their finalizers.
    if (crds !== '') await kubectl('delete', 'restores', '-n', namespace, '--all', '--timeout=1m');
    await deleteNamespaces(namespace);
    await kubectl('delete', 'crd,clusterrolebindings', OF_VELERO);
  }

  /** Backs up these namespaces, with each volume that its pod doesn't exclude. */
  backUp(name: string, namespaces: readonly string[]): Promise<Outcome> {
    const flags = [`--include-namespaces=${namespaces.join()}`, '--default-volumes-to-fs-backup'];
    return this.#run('backup', name, flags);
  }

  /** @param flags those of `velero restore create`, such as `--from-backup=NAME` */
  restore(name: string, ...flags: readonly string[]): Promise<Outcome> {
    return this.#run('restore', name, flags);
  }

  /** The objects in a backup, as one text. */
  objectsIn(backup: string): string {
    return this.#read(`backups/${backup}/${backup}.tar.gz`);
  }

  /** Makes volumes take long, as large ones do. The pods that copy them can't start without their variables. */
  async holdVolumes(): Promise<void> {
    await kubectl('delete', 'configmap', '-n', namespace, ENVIRONMENT.metadata.name);
  }

  async releaseVolumes(): Promise<void> {
    await applyObjects(ENVIRONMENT);
  }

  /** Cancels a restore's only copy, as Velero's server does after a restart. */
  async cancelCopy(restore: string): Promise<void> {
    const query = { labelSelector: `velero.io/restore-name=${restore}` };
    const find = async () => (await objectsOf('podvolumerestores', query))[0];
    const { metadata } = await eventually('the copy exists', find);
    const patch = ['--type=merge', '--patch={"spec":{"cancel":true}}'];
    await kubectl('patch', 'podvolumerestores', '-n', namespace, metadata.name, ...patch);
  }

  async #run(kind: 'backup' | 'restore', name: string, flags: readonly string[]): Promise<Outcome> {
    await velero(kind, 'create', name, ...flags);
    const status = await untilPhase(`${kind}s`, name, /^(Completed|PartiallyFailed|Failed)/);
    if (status.phase.startsWith('Failed')) throw new Error(`${kind}: ${JSON.stringify(status)}`);
    const prefix = kind === 'restore' ? 'restore-' : '';
    const { errors } = JSON.parse(this.#read(`${kind}s/${name}/${prefix}${name}-results.gz`));
    const { namespaces = {}, ...general } = errors;
    const copies = await objectsOf(`podvolume${kind}s`, {
      labelSelector: `velero.io/${kind}-name=${name}`,
    });
    return {
      phase: status.phase,
      errors: [general, namespaces].flatMap((lists) => Object.values<string[]>(lists).flat()),
      volumes: copies
        .map(({ spec }) => `${spec.pod.namespace}/${spec.pod.name}/${spec.volume}`)
        .toSorted(),
    };
  }

  #read(key: string): string {
    return gunzipSync(readFileSync(this.#store.file(key))).toString();
  }

  /** The pods that copy volumes inherit these mounts and variables from the node agent. */
  #adapt(podSpec: KubeObject): void {
    const [container] = podSpec.containers;
    const mounts = [
      ['program', '/velero', findBinary('velero')],
      ['plugin', '/plugins/folder', findBinary('velero-folder-plugin')],
      ['backups', STORE, this.#store.path],
    ];
    for (const [name, mountPath, path] of mounts) {
      podSpec.volumes.push({ name, hostPath: { path } });
      container.volumeMounts.push({ name, mountPath });
    }
    container.envFrom = [{ configMapRef: { name: ENVIRONMENT.metadata.name } }];
    container.resources = { requests: { cpu: '100m' } };
  }
}

async function velero(...args: readonly string[]): Promise<string> {
  return (await execute(findBinary('velero'), [`--namespace=${namespace}`, ...args])).stdout;
}

async function manifests(): Promise<KubeObject[]> {
  const printed = await velero(
    'install',
    `--image=${IMAGE}`,
    `--kubelet-root-dir=${inState('kubelet')}`,
    '--use-node-agent',
    '--use-volume-snapshots=false',
    '--no-default-backup-location',
    '--no-secret',
    '--dry-run',
    '--output=json',
  );
  return JSON.parse(printed).items;
}

/** The image has only what runs in the apps' pods. Velero's own pods mount the large programs from the node. */
async function importImage(): Promise<void> {
  const archive = await buildScratchImage({
    name: IMAGE,
    entrypoint: [],
    programs: { 'velero-restore-helper': findBinary('velero-restore-helper') },
    folder: new ScratchFolder('image').path,
  });
  await importImages(archive);
}

function objectsOf(resource: string, query: Record<string, string>): Promise<KubeObject[]> {
  return list(`/apis/velero.io/v1/namespaces/${namespace}/${resource}`, query);
}

/** Returns the object's status. */
function untilPhase(resource: string, name: string, phase: RegExp): Promise<KubeObject> {
  const probe = async () => {
    const [found] = await objectsOf(resource, { fieldSelector: `metadata.name=${name}` });
    return phase.test(found?.status?.phase) && found?.status;
  };
  return eventually(`${resource}/${name} is ${phase.source}`, probe, WITHIN_MS, PAUSE_MS);
}
