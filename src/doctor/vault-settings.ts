/** What the checks of namespace roles share. */
import { type Fields, fields, fieldsIn } from '../base/json.ts';
import type { ControllerSettings } from '../config/settings.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { type VaultError, vaultFailure } from '../vault/client/vault-error.ts';

export type NamespaceRoleSettings = NonNullable<ControllerSettings['namespaceRoles']>;

export const SET_UP_AGAIN = 'run kubernetes-vault setup and its script again';

/** The `data` at a path. Returns the error instead of throwing it. */
export function readInVault(vault: VaultClient, path: string): Promise<Fields | VaultError> {
  const answer = vault.send({ name: `read ${path}`, method: 'GET', path });
  return answer.then((body) => fields(fieldsIn(body)['data']), vaultFailure);
}

/** The ways in which a policy can name a folder: as it is in KV 1, and in KV 2 with `data/` wherever the mount ends. */
export function dataPathsOf(folder: string): string[] {
  const parts = folder.split('/');
  return [folder, ...parts.map((_, at) => parts.toSpliced(at + 1, 0, 'data').join('/'))];
}
