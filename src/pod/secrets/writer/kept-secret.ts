import { type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { Secret } from '../../../shared/base/secret.ts';
import type { Entry, SecretData } from './entries.ts';
import type { ApiAnswer, Patch, SecretsApi } from './secrets-api.ts';

/** The chart sets this annotation to `NAMESPACE/RELEASE`. It survives a backup, unlike the UID and the managed fields. */
const WRITTEN_BY = 'secret.boostport.com/written-by';

export class NotOwnedError extends Error {}

/** One entry's Secret in one namespace. */
export class KeptSecret {
  /** `NAMESPACE/NAME`. */
  readonly name: string;
  readonly #entry: Entry;
  readonly #send: (patch?: Patch) => Promise<ApiAnswer>;
  /** The Secret as this process has last left it. */
  #written:
    | { readonly uid: unknown; readonly version: unknown; readonly data: SecretData }
    | undefined;

  constructor(api: SecretsApi, namespace: string, entry: Entry) {
    this.name = `${namespace}/${entry.name}`;
    this.#entry = entry;
    this.#send = (patch) => api(namespace, entry.name, patch);
  }

  /** The content that the API server has last accepted, or undefined if there is none yet. */
  get data(): SecretData | undefined {
    return this.#written?.data;
  }

  /**
   * Gives the Secret exactly these keys, and resolves with whether that changed it. It is never deleted on the way.
   * @throws NotOwnedError, or an Error whose message has no value of the Secret
   */
  async write(data: SecretData): Promise<boolean> {
    const found = await this.#send();
    if (found.status === 403) {
      throw new Error(
        'the writer has no Role for it, as after its namespace was deleted: once the namespace exists, upgrade the release',
      );
    }
    const live = found.status === 404 ? undefined : metadataOf(accepted(found, data));
    const resourceVersion = live?.['resourceVersion'];
    const isUntouched = live !== undefined && resourceVersion === this.#written?.version;
    if (isUntouched && JSON.stringify(data) === JSON.stringify(this.data)) return false;
    if (live !== undefined) this.#requireOwnership(live);

    // The version keeps the patch from hitting another Secret than the one whose owner was checked.
    const { name, type, labels, annotations } = this.#entry;
    const metadata = { name, labels, annotations, resourceVersion };
    const body = { apiVersion: 'v1', kind: 'Secret', metadata, type, data };
    const applied = await this.#send({ type: 'apply-patch+yaml', force: live !== undefined, body });
    const { uid, resourceVersion: version } = metadataOf(
      await this.#prune(accepted(applied, data), data),
    );
    this.#written = { uid, version, data };
    return version !== resourceVersion;
  }

  #requireOwnership({ annotations, uid }: Fields): void {
    const writer = text(fields(annotations)[WRITTEN_BY]);
    // `kubectl replace` drops the annotation, but the Secret stays the same object.
    const isOurs = writer
      ? writer === this.#entry.annotations[WRITTEN_BY]
      : uid === this.#written?.uid;
    if (isOurs || this.#entry.takeOver) return;
    const owner = writer ? `the release ${sanitize(writer)}` : 'another tool';
    throw new NotOwnedError(`it belongs to ${owner}: choose another name, or set takeOver: true`);
  }

  /** An apply leaves what others have added: keys, and an owner whose deletion would take the Secret with it. */
  async #prune(secret: Fields, data: SecretData): Promise<Fields> {
    const { ownerReferences, resourceVersion } = metadataOf(secret);
    const extraKeys = Object.keys(fields(secret['data'])).filter(
      (key) => !Object.hasOwn(data, key),
    );
    if (extraKeys.length === 0 && ownerReferences === undefined) return secret;
    const body = {
      metadata: { resourceVersion, ownerReferences: null },
      data: Object.fromEntries(extraKeys.map((key) => [key, null])),
    };
    return accepted(await this.#send({ type: 'merge-patch+json', body }), data);
  }
}

function metadataOf(secret: Fields): Fields {
  return fields(secret['metadata']);
}

/** Returns the Secret in an answer, or throws the API server's reason. */
function accepted({ status, object }: ApiAnswer, data: SecretData): Fields {
  if (status === 200 || status === 201) return object;
  const message = text(object['message']) ?? '';
  const causes = listOf(fields(object['details']), 'causes');
  const mistakes = causes.filter(
    (cause) => !text(cause['message'])?.includes('field is immutable'),
  );
  // With any other mistake, a Secret that is deleted on this advice could not be written again.
  if (causes.length > 0 && mistakes.length === 0) {
    throw new Error(
      'it is immutable, or has another type: correct type in the values, or delete the Secret to have it written again',
    );
  }
  // The API server's message about an invalid field can quote a part of its value.
  const invalid = mistakes.flatMap(({ field, reason }) =>
    text(field) ? `${String(field)}: ${String(reason)}` : [],
  );
  const values = Object.values(data).flatMap((value) => [
    value,
    Buffer.from(value, 'base64').toString(),
  ]);
  const reason = sanitize(
    invalid.join(', ') || message,
    values.map((value) => new Secret(value)),
  );
  throw new Error(`the API server answered ${status}: ${reason}`);
}
