/** What one of Vault's lists of mounts says about a path. */
import { type Engine, parseEngine } from '../../../pod/secrets/read/engine.ts';
import { looksLikeAction } from '../../../pod/secrets/read/request.ts';
import { type Fields, fields } from '../../../shared/base/json.ts';
import { nearestName } from '../../../shared/base/nearest-name.ts';

export function engineIn(mounts: Fields, path: string): Engine | undefined {
  const mount = Object.keys(mounts).find((one) => `${path}/`.startsWith(one));
  return mount === undefined
    ? undefined
    : parseEngine({ ...fields(mounts[mount]), path: mount }, '', path);
}

/** Returns a KV engine that the login has listed, which saves the round trip of a lookup. */
export function listedKvEngine(visibleMounts: Fields, path: string): Engine | undefined {
  const engine = engineIn(visibleMounts, path);
  const { config } = fields(visibleMounts[engine?.mount ?? '']);
  // Vault lists such a mount for everybody. Only a lookup tells whether the token has a right in it.
  const isListedForAll = fields(config)['listing_visibility'] === 'unauth';
  return engine?.type === 'kv' && !isListedForAll ? engine : undefined;
}

const USUAL_KV_MOUNT = /^(secrets?|kv)\b/;

/** Corrects a misspelt mount, replaces another usual name of a KV mount, or adds a mount that was left out. */
export function nearestPath(path: string, mounts: readonly string[]): string | undefined {
  const [first = '', ...rest] = path.split('/');
  const names = mounts.map((mount) => mount.slice(0, -1));
  const meant = nearestName(first, names);
  if (meant !== undefined) return meant === first ? undefined : [meant, ...rest].join('/');
  const kv = names.find((name) => USUAL_KV_MOUNT.test(name));
  if (kv === undefined || looksLikeAction(path)) return undefined;
  return [kv, ...(USUAL_KV_MOUNT.test(first) ? [] : [first]), ...rest].join('/');
}
