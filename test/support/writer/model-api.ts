import { isDeepStrictEqual } from 'node:util';
import type { Api, ApiAnswer, Patch } from '../../../src/writer/api.ts';

type Texts = Record<string, string>;

/** A Secret, with its values as text. */
export interface StoredSecret {
  uid: string;
  version: number;
  type: string;
  values: Texts;
  annotations: Texts;
  labels?: Texts | undefined;
  ownerReferences?: object[] | undefined;
  /** By `data/KEY` or `annotations/KEY`, the field managers. */
  managers: Record<string, string[]>;
}

/** Only the given fields change, and null removes one. */
export interface Change {
  readonly type?: string;
  readonly values?: Readonly<Record<string, string | null>>;
  readonly annotations?: Readonly<Record<string, string | null>>;
  readonly labels?: Texts;
  readonly ownerReferences?: object[] | null;
}

interface Body {
  readonly metadata: Change & { readonly uid?: string; readonly resourceVersion?: string };
  readonly type?: string;
  readonly data?: Readonly<Record<string, string | null>>;
}

const WRITER = 'vault-secrets';
const mapValues = <From, To>(map: Readonly<Record<string, From>>, to: (value: From) => To) =>
  Object.fromEntries(Object.entries(map).map(([key, value]) => [key, to(value)]));
const failure = (status: number): ApiAnswer => ({ status, object: { message: `HTTP ${status}` } });

/**
 * Secrets with server-side apply and managed fields, as far as the writer depends on them.
 * test/real/real-secrets.test.ts checks the same behaviour on kube-apiserver.
 */
export class ModelApi {
  /** By `NAMESPACE/NAME`. */
  readonly secrets = new Map<string, StoredSecret>();
  /** The list in each ConfigMap, by `NAMESPACE/NAME`. */
  readonly lists = new Map<string, string>();
  /** Whether owner references are protected, as by OpenShift. */
  protectsOwners = false;
  /** The namespaces in which a quota allows no new Secret. */
  readonly full = new Set<string>();
  /** The namespaces in which the writer has no Role. */
  readonly forbidden = new Set<string>();
  /** The namespaces in which a write never gets an answer. */
  readonly hanging = new Set<string>();
  onChange: (name: string, secret: StoredSecret) => void = () => {};
  readonly #servedLists = new Map<string, { list: string | undefined; version: number }>();
  #version = 1;

  readonly send: Api = async (path, patch, only) => {
    const [namespace = '', kind, name] = path.split('/');
    const key = `${namespace}/${name}`;
    if (kind === 'configmaps') return this.#getList(key, only === undefined);
    if (this.forbidden.has(namespace)) return failure(403);
    if (patch && this.hanging.has(namespace)) await new Promise(() => {});
    if (patch && !this.secrets.has(key) && this.full.has(namespace)) return failure(403);
    return (patch && this.#patch(key, patch)) ?? this.#get(key);
  };

  /** Creates or changes a Secret as another party. */
  edit(key: string, manager: string, change: Change): void {
    this.#store(key, manager, change, false);
  }

  #getList(key: string, withData: boolean): ApiAnswer {
    const list = this.lists.get(key);
    const last = this.#servedLists.get(key);
    const version = last && last.list === list ? last.version : ++this.#version;
    this.#servedLists.set(key, { list, version });
    const data = withData ? { '.kubernetes-secrets.json': list } : undefined;
    return { status: 200, object: { metadata: { resourceVersion: String(version) }, data } };
  }

  #get(key: string): ApiAnswer {
    const secret = this.secrets.get(key);
    if (secret === undefined) return failure(404);
    const { uid, version, type, values, annotations, labels, ownerReferences, managers } = secret;
    const owned = (manager: string, part: string) =>
      Object.fromEntries(
        Object.entries(managers)
          .filter(([field, names]) => field.startsWith(part) && names.includes(manager))
          .map(([field]) => [`f:${field.slice(part.length)}`, {}]),
      );
    const managedFields = [...new Set(Object.values(managers).flat())].map((manager) => ({
      manager,
      operation: manager === WRITER ? 'Apply' : 'Update',
      fieldsV1: {
        'f:data': owned(manager, 'data/'),
        'f:metadata': { 'f:annotations': owned(manager, 'annotations/') },
      },
    }));
    const resourceVersion = String(version);
    const metadata = { uid, resourceVersion, annotations, labels, ownerReferences, managedFields };
    const data = mapValues(values, btoa);
    return { status: 200, object: structuredClone({ metadata, type, data }) };
  }

  /** Returns the answer if the patch is refused. */
  #patch(key: string, patch: Patch): ApiAnswer | undefined {
    const { metadata, type, data = {} } = patch.body as Body;
    const [old, isApply] = [this.secrets.get(key), patch.type === 'apply-patch+yaml'];
    if (old === undefined && !isApply) return failure(404);
    if (old === undefined && metadata.uid !== undefined) return failure(409);
    const { resourceVersion = String(old?.version) } = metadata;
    if (old !== undefined && resourceVersion !== String(old.version)) return failure(409);
    if (metadata.ownerReferences === null && this.protectsOwners) return failure(403);
    const values = mapValues(data, (value) => value && atob(value));
    this.#store(key, WRITER, { ...metadata, ...(type && { type }), values }, isApply);
    return undefined;
  }

  #store(key: string, manager: string, change: Change, isApply: boolean): void {
    const old = this.secrets.get(key);
    const empty = { version: 0, values: {}, annotations: {}, managers: {} };
    const next: StoredSecret = structuredClone(
      old ?? { uid: `uid-${this.#version}`, type: change.type ?? 'Opaque', ...empty },
    );
    const parts = [
      ['data/', next.values, change.values ?? {}],
      ['annotations/', next.annotations, change.annotations ?? {}],
    ] as const;
    for (const [part, stored, given] of parts) {
      for (const name of new Set([...Object.keys(stored), ...Object.keys(given)])) {
        const [value, before = []] = [given[name], next.managers[part + name]];
        const isSame = value === undefined || value === stored[name];
        if (isSame && !isApply) continue;
        // An apply shares a field that it leaves as it is, and gives up one that it omits.
        const others = isSame ? before.filter((one) => one !== manager) : [];
        const after = typeof value === 'string' ? [...others, manager].sort() : others;
        if (typeof value === 'string') stored[name] = value;
        if (after.length === 0) delete stored[name];
        next.managers[part + name] = after;
      }
    }
    if (change.labels !== undefined) next.labels = change.labels;
    if (change.ownerReferences !== undefined)
      next.ownerReferences = change.ownerReferences ?? undefined;
    if (isDeepStrictEqual(next, old)) return;
    next.version = ++this.#version;
    this.secrets.set(key, next);
    this.onChange(key, next);
  }
}
