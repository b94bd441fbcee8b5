/**
 * Which secrets an object uses although it is skipped, because another namespace's grant may open its fields. Its spec can
 * have any flaw, so nothing is checked here, and in doubt it counts as using a secret.
 */
import { type Fields, fields, listOf, text } from '../../shared/base/json.ts';
import { type VaultPath, withoutEmptyParts } from './kv-secret.ts';
import { type InputObject, type Objects, UnconvertibleError, VSO } from './objects.ts';

export interface Use {
  readonly namespace: string;
  /** Undefined for all fields. */
  readonly parts: readonly string[] | undefined;
  /** The use covers each secret that has one of these among its `placesOf`. */
  readonly places: readonly Place[];
}

/** A whole path, the end of a path whose mount is unknown, or a folder. */
export type Place = `${'at' | 'ending' | 'below'} ${string}`;

/** All ways in which a use can name this secret, so that its uses can be looked up without a search. */
export function placesOf({ path, apiPath, mount }: VaultPath): Place[] {
  const endings = path.split('/').map((_, at, parts) => parts.slice(at).join('/'));
  const folders = [path, path.slice(mount.length + 1)].flatMap((one) =>
    one.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/')),
  );
  return [
    `at ${path}`,
    `at ${apiPath}`,
    ...endings.map((ending): Place => `ending ${ending}`),
    ...['', ...folders].map((folder): Place => `below ${folder}`),
  ];
}

export function usesOf(object: InputObject, objects: Objects): Use[] {
  const { namespace, apiVersion, json } = object;
  const outer = fields(json['spec']);
  if (apiVersion.startsWith(VSO)) {
    const path = pathOf(outer['mount'], outer['path']);
    return [{ namespace, parts: undefined, places: [`at ${path}`] }];
  }
  const spec = fields(outer['externalSecretSpec'] ?? outer['pushSecretSpec'] ?? outer);
  return [...listOf(spec, 'data'), ...listOf(spec, 'dataFrom')].flatMap((item): Use[] => {
    const storeRef = fields(fields(item['sourceRef'])['storeRef'] ?? spec['secretStoreRef']);
    const provider = providerOf(storeRef, namespace, objects);
    const settings = provider?.['vault'] ?? provider?.['openBao'];
    if (provider !== undefined && settings === undefined) return [];
    const mount = pathOf(fields(settings)['path']);
    if (item['find']) {
      const folder = pathOf(mount, fields(item['find'])['path']);
      return [{ namespace, parts: undefined, places: [`below ${folder}`] }];
    }
    const ref = fields(item['remoteRef'] ?? item['extract'] ?? fields(item['match'])['remoteRef']);
    const key = pathOf(ref['key'] ?? ref['remoteKey']);
    const property = text(ref['property']);
    const places: Place[] = [`at ${key}`, mount === '' ? `ending ${key}` : `at ${mount}/${key}`];
    return [{ namespace, parts: property ? [property] : undefined, places }];
  });
}

function pathOf(...parts: unknown[]): string {
  return withoutEmptyParts(parts.map((part) => text(part)).join('/'));
}

/** Undefined if the input lacks the store, or has several versions of it. */
function providerOf(ref: Fields, namespace: string, objects: Objects): Fields | undefined {
  const kind = text(ref['kind']) ?? 'SecretStore';
  try {
    const store = objects.require(
      kind,
      kind === 'SecretStore' ? namespace : '',
      text(ref['name']) ?? '',
    );
    return fields(fields(store.json['spec'])['provider']);
  } catch (error) {
    if (error instanceof UnconvertibleError) return undefined;
    throw error;
  }
}
