/** Vault's secrets engines, and what they mean for the paths in policies. */
import { type Fields, fields } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { readInVault } from './vault-settings.ts';

export interface Engine {
  /** With a slash at its end. */
  readonly mount: string;
  /** Undefined for an engine of another type. */
  readonly kvVersion: 1 | 2 | undefined;
}

export interface Engines {
  readonly known: readonly Engine[];
  /** If it is false, `known` has only the engines in which the token has a right. */
  readonly isComplete: boolean;
}

/** The controllers' policy in Vault may lack sys/mounts, for example if it was written by hand. Any token may read the shorter list. */
export async function readEngines(vault: VaultClient): Promise<Engines> {
  const all = await readInVault(vault, 'sys/mounts');
  if (!isVaultError(all)) return { known: enginesIn(all), isComplete: true };
  const some = await readInVault(vault, 'sys/internal/ui/mounts');
  return { known: isVaultError(some) ? [] : enginesIn(fields(some['secret'])), isComplete: false };
}

function enginesIn(mounts: Fields): Engine[] {
  return Object.entries(mounts).map(([mount, description]) => {
    const { type, options } = fields(description);
    if (type !== 'kv' && type !== 'generic') return { mount, kvVersion: undefined };
    return { mount, kvVersion: fields(options)['version'] === '2' ? 2 : 1 };
  });
}

export function engineOf({ known }: Engines, path: string): Engine | undefined {
  return known.find(({ mount }) => `${path}/`.startsWith(mount));
}

/**
 * How a policy names a path that is written as for `vault kv get`. There is one way if the engine is known. Otherwise,
 * the mount could end at any part, with `data/` after it.
 */
export function policyPathsOf(engines: Engines, path: string): string[] {
  const engine = engineOf(engines, path);
  if (engine?.kvVersion === 2) return [`${engine.mount}data/${path.slice(engine.mount.length)}`];
  if (engine !== undefined || engines.isComplete) return [path];
  const parts = path.split('/');
  return [path, ...parts.map((_, at) => parts.toSpliced(at + 1, 0, 'data').join('/'))];
}

/** Undefined unless the path is in a KV engine of version 2. */
export function metadataPathOf(engines: Engines, path: string): string | undefined {
  const engine = engineOf(engines, path);
  if (engine?.kvVersion !== 2) return undefined;
  return `${engine.mount}metadata/${path.slice(engine.mount.length)}`;
}

/** Says which engine serves a path. */
export function describeEngine(engines: Engines, path: string): string | undefined {
  const engine = engineOf(engines, path);
  if (engine === undefined) {
    return engines.isComplete ? `no engine is mounted at ${sanitize(path)}` : undefined;
  }
  const { mount, kvVersion } = engine;
  return kvVersion && `the engine is mounted at ${sanitize(mount)}, and is KV version ${kvVersion}`;
}

/** How the paths of KV version 2 go on after the mount. */
const KV2_PARTS = [
  'data',
  'metadata',
  'detailed-metadata',
  'subkeys',
  'delete',
  'undelete',
  'destroy',
  'config',
];

/** Says why no engine serves any path that the pattern of a rule covers. Undefined if one may. */
export function whyNoEngineServes(engines: Engines, pattern: string): string | undefined {
  const [fixed = ''] = pattern.split(/[+*{]/);
  const canBegin = (start: string) =>
    `${pattern}/`.startsWith(start) || (fixed !== pattern && start.startsWith(fixed));
  const engine = engineOf(engines, pattern);
  if (engine === undefined) {
    const mounts = ['auth/', ...engines.known.map(({ mount }) => mount)];
    return engines.isComplete && !mounts.some(canBegin) ? 'no engine is mounted there' : undefined;
  }
  if (engine.kvVersion !== 2 || KV2_PARTS.some((part) => canBegin(`${engine.mount}${part}/`))) {
    return undefined;
  }
  return `the secrets of KV version 2 are below ${sanitize(engine.mount)}data/`;
}
