/** The writer's requests to the API server about VaultSecrets. */
import type { Timing } from '../../shared/base/clock.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import {
  compacted,
  leadersNotice,
  newEvent,
  writeEvent,
} from '../../shared/kube/events/events-api.ts';
import type { Collection } from '../../shared/kube/list-watch.ts';
import {
  CLUSTER_WRITER,
  type EntrySpec,
  REFRESH_AT,
  type ReadyCondition,
  VAULT_SECRET,
  type VaultSecret,
  type VaultSecretStatus,
} from '../../shared/wire/vault-secret.ts';
import { UnavailableError } from '../api.ts';

/** What the writer keeps of a VaultSecret, apart from its spec. */
export interface ObjectState {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly generation: number;
  readonly resourceVersion: string;
  readonly refreshAt: string | undefined;
  readonly status: VaultSecretStatus;
}

export interface WatchedObject extends ObjectState {
  readonly spec: EntrySpec;
  readonly isDeleted: boolean;
}

export interface ObjectsApi {
  /**
   * Whether the object has been deleted, or has another spec by now. A watch can lag.
   * @throws UnavailableError
   */
  isReplaced(object: ObjectState): Promise<boolean>;
  /**
   * @param condition `if-unchanged` fails if anything of the object has changed
   * @throws KubeError
   */
  writeStatus(
    object: ObjectState,
    status: VaultSecretStatus,
    condition?: 'if-unchanged',
  ): Promise<void>;
  /** @throws KubeError */
  writeEvent(object: ObjectState, ready: ReadyCondition): Promise<void>;
}

const { apiVersion, kind, plural } = VAULT_SECRET;
/** The value goes into the status, where it is compared, so it must not be large. */
const MAX_REFRESH_AT_LENGTH = 256;

export function vaultSecrets(client: KubeClient): Collection<WatchedObject, VaultSecret> {
  return {
    client,
    name: plural,
    path: `/apis/${apiVersion}/${plural}`,
    selectors: {},
    decode: decodeObject,
    // A spec that is cut would give a wrong Secret. `Team` limits what is kept.
    isUnbounded: true,
    rbacRule: `a ClusterRole with {apiGroups: [secret.boostport.com], resources: [${plural}], verbs: [list, watch]}`,
    listDeadlineMs: 60_000,
  };
}

export function decodeObject({ metadata, spec, status = {} }: VaultSecret): WatchedObject {
  const { uid = '', namespace = '', name = '', generation = 0, resourceVersion = '' } = metadata;
  const requested = metadata.annotations?.[REFRESH_AT]?.slice(0, MAX_REFRESH_AT_LENGTH);
  // A slice would keep the whole annotation in memory.
  const refreshAt = requested && Buffer.from(requested).toString();
  const isDeleted = metadata.deletionTimestamp !== undefined;
  return { uid, namespace, name, generation, resourceVersion, refreshAt, status, spec, isDeleted };
}

/** @param host the name of the writer's pod */
export function objectsApi(
  client: KubeClient,
  { clock, random }: Timing,
  host: string | undefined,
): ObjectsApi {
  const pathOf = ({ namespace, name }: ObjectState) =>
    `/apis/${apiVersion}/namespaces/${namespace}/${plural}/${name}`;
  return {
    async isReplaced(object) {
      try {
        const request = { name: `get a ${kind}`, path: pathOf(object) };
        const { uid, generation, isDeleted } = decodeObject(await client.json(request));
        return uid !== object.uid || generation !== object.generation || isDeleted;
      } catch (thrown) {
        const error = asKubeError(thrown);
        if (error.kind === 'notFound') return true;
        throw new UnavailableError(error.message);
      }
    },
    async writeStatus(object, status, condition) {
      const { uid, resourceVersion } = object;
      // With the UID, the patch can't reach a new object of the same name.
      const metadata = { uid, ...(condition && { resourceVersion }) };
      await client.json({
        name: `update the status of a ${kind}`,
        method: 'PATCH',
        path: `${pathOf(object)}/status`,
        body: { contentType: 'application/merge-patch+json', value: { metadata, status } },
      });
    },
    async writeEvent({ uid, namespace, name }, { status, reason, message }) {
      const subject = { apiVersion, kind, uid, namespace, name };
      const eventReason = status === 'True' ? 'VaultSecretCurrent' : 'VaultSecretStale';
      const notice = compacted(leadersNotice(subject, eventReason, reason, message));
      const occurrence = { notice, firstAt: clock.wallClock(), at: clock.wallClock() };
      const event = { ...newEvent(occurrence, 0, random()), count: 1 };
      const api = { client, source: { component: CLUSTER_WRITER, host } };
      await writeEvent(api, event, occurrence, new AbortController().signal);
    },
  };
}
