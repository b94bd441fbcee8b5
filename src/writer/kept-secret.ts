import type { Clock } from '../shared/base/clock.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import type { KubeSecret, ObjectMeta, Sent } from '../shared/wire/kubernetes.ts';
import type { SecretChange } from '../shared/wire/secret-changes.ts';
import { type Api, accepted, type Patch } from './api.ts';
import { RejectedError } from './entry-error.ts';
import { digestOf, type Entry } from './list.ts';
import {
  decodeSecret,
  describeOwner,
  differingKeys,
  isSameData,
  isUnedited,
  type LiveSecret,
  lostKeys,
  RELEASE_LABEL,
  type SecretData,
  SOURCES,
  WRITTEN_BY,
} from './live-secret.ts';
import { encodeNote, NOTE, type Note } from './note.ts';

/**
 * An apply with this version can only create a Secret: the API server ignores the version of a new object, and no
 * Secret is the first object in etcd. A POST would do the same, but RBAC can't limit it by name.
 */
const ONLY_IF_ABSENT = '1';

/** What an entry's Secrets should hold. */
export interface Content {
  readonly data: SecretData;
  readonly note: Note;
}

/** What another party has changed in a Secret that the writer had written. */
export interface Edit {
  readonly keys: readonly string[];
  /** A release as `NAMESPACE/RELEASE`, or field managers. Empty if Kubernetes has no record, as for a removed key. */
  readonly editors: readonly string[];
}

export class NotOwnedError extends Error {}

/** This and `NotEqualError` refuse `takeOver: if-equal`. */
export class OtherTypeError extends Error {}

export class NotEqualError extends Error {
  readonly keys: readonly string[];

  constructor(keys: readonly string[]) {
    const names = sanitize(keys.join(', '));
    super(`takeOver is if-equal, and the entry would change or remove these keys: ${names}`);
    this.keys = keys;
  }
}

/** One entry's Secret in one namespace. */
export class KeptSecret {
  /** `NAMESPACE/NAME`. */
  readonly name: string;
  readonly #entry: Entry;
  readonly #digest: string;
  readonly #sources: string;
  readonly #send: (patch?: Patch) => ReturnType<Api>;
  /** The Secret when this process last saw it as a writer had left it. */
  #remembered: (Content & Pick<LiveSecret, 'uid'>) | undefined;
  /** From the entry's former version, until this one has something to remember. */
  #inherited: Content | undefined;
  readonly #clock: Clock;
  /** How far the API server's clock is ahead of ours. The leader compares a change with the pods' creation times. */
  #skewMs = 0;
  /** The version that this process has last applied. */
  #appliedVersion: string | undefined;

  constructor(
    { api, clock }: { readonly api: Api; readonly clock: Clock },
    namespace: string,
    entry: Entry,
    sources: readonly string[],
  ) {
    this.#clock = clock;
    this.name = `${namespace}/${entry.name}`;
    this.#entry = entry;
    this.#digest = digestOf(entry);
    this.#sources = sources.join(', ');
    this.#send = (patch) => api(`${namespace}/secrets/${entry.name}`, patch);
  }

  /** Write it only to restore a Secret that is gone. An existing one may be newer. */
  get remembered(): Content | undefined {
    return this.#remembered ?? this.#inherited;
  }

  inherit(content: Content | undefined): void {
    this.#inherited = content;
  }

  forget(): void {
    this.#remembered = undefined;
    this.#inherited = undefined;
  }

  /**
   * Resolves with undefined if the Secret doesn't exist.
   * @throws NotOwnedError, UnavailableError, or Error
   */
  async get(): Promise<LiveSecret | undefined> {
    const answer = await this.#send();
    if (answer.time) this.#skewMs = answer.time - this.#clock.wallClock();
    if (answer.status === 404) return undefined;
    if (answer.status === 403) {
      throw new RejectedError(
        'the writer has no Role for it, as after its namespace was deleted: remove the entries of a deleted namespace, and upgrade the release',
        { cause: 'no-access' },
      );
    }
    const live = decodeSecret(accepted(answer));
    if (!this.#isOurs(live) && !this.#entry.takeOver && !this.#entry.takeOverIfEqual) {
      const owner = live.writtenBy ? describeOwner(live.writtenBy) : 'another tool';
      throw new NotOwnedError(`it belongs to ${owner}: choose another name, or set takeOver`);
    }
    const note = this.noteOf(live);
    if (note && isUnedited(live) && !this.#wentBack(note))
      this.#remembered = { uid: live.uid, data: live.data, note };
    return live;
  }

  /** Returns the Secret's note if this release has made the Secret from the same entry, or agrees with the one that has. */
  noteOf(live: LiveSecret | undefined): Note | undefined {
    if (live?.note && this.#isAgreed(live)) return { ...live.note, entry: this.#digest };
    return live?.note?.entry === this.#digest && this.#isOurs(live) ? live.note : undefined;
  }

  /** Whether the Secret holds these issued keys as a writer has left them. */
  holdsIssued(live: LiveSecret | undefined, { data, note }: Content): boolean {
    const own = this.noteOf(live) ?? (live && this.#noteOfMovedEntry(live));
    const isKept = (key: string) => live?.uneditedKeys.has(key) && live.data[key] === data[key];
    return own !== undefined && !this.#wentBack(own) && note.issued.every(isKept);
  }

  editOf(live: LiveSecret): Edit | undefined {
    if (this.#remembered === undefined || this.#wasTakenFromUs(live)) return undefined;
    const { data } = this.#remembered;
    const keys = differingKeys(data, live.data);
    // Another writer has made it from its own entry. That can be a second subchart of this release.
    if (live.writtenBy && live.note && !this.noteOf(live))
      return { keys, editors: [live.writtenBy] };
    return keys.length === 0 ? undefined : { keys, editors: live.editorsOf(keys) };
  }

  /**
   * Gives the Secret exactly this content, but only if it is still as `live` shows it. It is never deleted on the way.
   * @returns the Secret as it is now
   * @throws an Error whose message has no value of the Secret
   */
  async write(live: LiveSecret | undefined, wanted: Content): Promise<LiveSecret> {
    const content = { ...wanted, note: { ...wanted.note, change: this.#changeTo(wanted, live) } };
    if (live !== undefined && this.#isApplied(live, content)) return live;
    if (live && this.#wasTakenFromUs(live) && isSameData(live.data, wanted.data)) {
      const note = { ...wanted.note, change: live.note?.change };
      this.#remembered = { uid: live.uid, data: live.data, note };
      return live;
    }
    if (live && !this.#isOurs(live) && !this.#entry.takeOver && !this.#isAgreed(live))
      this.#requireEqual(live, content);
    const { name, type, labels, annotations } = this.#entry;
    const { data, note } = content;
    const metadata: Sent<ObjectMeta> = {
      name,
      labels,
      annotations: { ...annotations, [SOURCES]: this.#sources, [NOTE]: encodeNote(note) },
      // Without the UID, the apply would create a Secret that has been deleted since.
      uid: live?.uid,
      resourceVersion: live?.resourceVersion ?? ONLY_IF_ABSENT,
    };
    const body: Sent<KubeSecret> = { apiVersion: 'v1', kind: 'Secret', metadata, type, data };
    const answer = await this.#send({ type: 'apply-patch+yaml', body });
    const applied = decodeSecret(accepted(answer, Object.values(data)));
    this.#remembered = { uid: applied.uid, data, note };
    this.#inherited = undefined;
    const withOwnKeys = await this.#removeOtherKeys(applied, data);
    const pruned = await this.#removeOwners(await this.#removeStringDataRecords(withOwnKeys));
    this.#appliedVersion = pruned.resourceVersion;
    return pruned;
  }

  /**
   * Restoring what the writer has last written is not a change, or a tool that keeps editing the Secret would keep its
   * workloads rolling.
   */
  #changeTo({ data }: Content, live: LiveSecret | undefined): SecretChange | undefined {
    const last = this.#remembered ?? live;
    if (last && isSameData(last.data, data)) return last.note?.change;
    const changedAt = Math.floor(this.#clock.wallClock() + this.#skewMs);
    // The time identifies the change, so it must grow.
    const earliest = (last?.note?.change?.changedAt ?? 0) + 1;
    return { changedAt: Math.max(changedAt, earliest), isNew: last === undefined };
  }

  /** A backup can bring back a certificate that has been replaced, perhaps because its key had leaked. */
  #wentBack({ expiry }: Note): boolean {
    return expiry !== undefined && expiry.renewAt < (this.#remembered?.note.expiry?.renewAt ?? 0);
  }

  #isOurs({ writtenBy, uid }: LiveSecret): boolean {
    const { restored } = this.#entry;
    if (restored?.secret === this.name && restored.writtenBy === writtenBy) return true;
    // `kubectl replace` drops the annotation, but the Secret stays the same object.
    return writtenBy === undefined
      ? uid === this.#remembered?.uid
      : writtenBy === this.#entry.annotations[WRITTEN_BY];
  }

  /** Whether another release has written the Secret, and this one may take it only if it is equal. */
  #mayMoveHere(live: LiveSecret): boolean {
    const isOfRelease = live.writtenBy !== undefined && live.note !== undefined;
    return this.#entry.takeOverIfEqual === true && isOfRelease && !this.#isOurs(live);
  }

  /** During a move, both releases can have `if-equal`. If each took an equal Secret back, they would never stop. */
  #wasTakenFromUs(live: LiveSecret): boolean {
    return this.#mayMoveHere(live) && live.uid === this.#remembered?.uid;
  }

  /** The other release may be gone by now, so this one follows Vault as long as the Secret has what it last wanted. */
  #isAgreed(live: LiveSecret): boolean {
    return this.#wasTakenFromUs(live) && isSameData(live.data, this.#remembered?.data ?? {});
  }

  /** Returns the note if another release has made the Secret from an entry that differs only by that release's name. */
  #noteOfMovedEntry(live: LiveSecret): Note | undefined {
    if (!this.#mayMoveHere(live)) return undefined;
    const { writtenBy = '', release, note } = live;
    const annotations = { ...this.#entry.annotations, [WRITTEN_BY]: writtenBy };
    const renamed = {
      ...this.#entry.labels,
      [RELEASE_LABEL]: release ?? writtenBy.split('/')[1] ?? '',
    };
    const isSame = [renamed, this.#entry.labels].some(
      (labels) => digestOf({ ...this.#entry, labels, annotations }) === note?.entry,
    );
    return isSame ? note : undefined;
  }

  #isApplied(live: LiveSecret, { data, note }: Content): boolean {
    return (
      live.resourceVersion === this.#appliedVersion &&
      lostKeys(data, live.data).length === 0 &&
      live.note !== undefined &&
      encodeNote(live.note) === encodeNote(note)
    );
  }

  #requireEqual(live: LiveSecret, { data }: Content): void {
    if (live.type !== this.#entry.type)
      throw new OtherTypeError(
        `takeOver is if-equal, and its type is ${sanitize(live.type ?? '')}`,
      );
    const keys = lostKeys(live.data, data);
    if (keys.length > 0) throw new NotEqualError(keys);
  }

  /** An apply leaves the keys that others have added. */
  async #removeOtherKeys(live: LiveSecret, data: SecretData): Promise<LiveSecret> {
    const others = Object.keys(live.data).filter((key) => !Object.hasOwn(data, key));
    if (others.length === 0) return live;
    const body = {
      metadata: { resourceVersion: live.resourceVersion },
      data: Object.fromEntries(others.map((key) => [key, null])),
    };
    return decodeSecret(accepted(await this.#send({ type: 'merge-patch+json', body })));
  }

  /**
   * An apply leaves the record that another manager has set a key through `stringData`. The key would then count as
   * edited for good, and each refresh would issue a new certificate.
   */
  async #removeStringDataRecords(live: LiveSecret): Promise<LiveSecret> {
    const { resourceVersion, managersWithoutStringData: managedFields } = live;
    if (managedFields === undefined) return live;
    const body = { metadata: { resourceVersion, managedFields } };
    return decodeSecret(accepted(await this.#send({ type: 'merge-patch+json', body })));
  }

  /** Deleting an owner would take the Secret with it. */
  async #removeOwners(live: LiveSecret): Promise<LiveSecret> {
    if (!live.hasOwner) return live;
    const body = { metadata: { resourceVersion: live.resourceVersion, ownerReferences: null } };
    const answer = await this.#send({ type: 'merge-patch+json', body });
    // The admission plugin OwnerReferencesPermissionEnforcement, which OpenShift uses, requires the right to delete.
    return answer.status === 403 ? live : decodeSecret(accepted(answer));
  }
}
