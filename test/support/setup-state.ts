/** What a run of setup can change, for comparisons. */
import { globSync, readFileSync } from 'node:fs';
import type { OpenBao } from './real/openbao.ts';
import type { Administrator } from './setup.ts';

/** A cluster's auth mounts, keys and roles by their paths, and its policies' texts by their names. */
export async function stateInVault(vault: OpenBao, cluster: string): Promise<Map<string, unknown>> {
  const read = (path: string) =>
    vault.request<{ data: Record<string, unknown> }>('GET', path).then(
      ({ data }) => data,
      (error) => (error.status === 404 ? undefined : Promise.reject(error)),
    );
  const list = async (path: string) =>
    ((await read(`${path}?list=true`))?.['keys'] ?? []) as string[];
  const isOurs = (name: string) => name.startsWith(`${cluster}-`);
  const state = new Map<string, unknown>();
  for (const [path, mount] of Object.entries((await read('sys/auth')) ?? {}))
    if (isOurs(path)) state.set(`auth/${path.slice(0, -1)}`, mount);
  for (const policy of (await list('sys/policies/acl')).filter(isOurs))
    state.set(policy, (await read(`sys/policies/acl/${policy}`))?.['policy']);
  const paths = [`auth/${cluster}-accounts/config`];
  for (const roles of [`auth/${cluster}-accounts/role`, `auth/${cluster}-pods/role`])
    paths.push(...(await list(roles)).map((role) => `${roles}/${role}`));
  for (const path of paths) state.set(path, await read(path));
  return state;
}

/** The same without what Vault chooses at random, so that two Vaults can be compared. */
export async function portableState(vault: OpenBao, cluster: string): Promise<object> {
  const text = JSON.stringify(Object.fromEntries(await stateInVault(vault, cluster)));
  return JSON.parse(text.replace(/(auth_[a-z]+)_[0-9a-f]{8}/g, '$1'), (key, value) => {
    if (key === 'uuid') return undefined;
    // A mount that Vault's own CLI has enabled has null for no options.
    return key === 'options' ? (value ?? {}) : value;
  });
}

/** The texts of the files of values, by their names. */
export function valuesFilesOf({ folder }: Administrator): Map<string, string> {
  const names = globSync('values*', { cwd: folder.path }).sort();
  return new Map(names.map((name) => [name, readFileSync(folder.file(name), 'utf8')]));
}
