/** Reads as much of Vault as the caller may, and remembers the rest, so that nothing unread looks unused. */
import { messageOf } from '../../shared/base/errors.ts';
import type { Fields } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';

export class Survey {
  /** For each thing that is unknown, what it is and what to do. */
  readonly gaps = new Set<string>();
  readonly vault: AdminSession;

  constructor(vault: AdminSession) {
    this.vault = vault;
  }

  read(path: string): Promise<Fields | undefined> {
    return this.vault.read(path).catch((error) => this.#noteGap('read', path, error));
  }

  async list(path: string): Promise<string[]> {
    const list = await this.vault
      .list(path)
      .catch((error) => this.#noteGap('list', `${path}/`, error));
    return list?.keys ?? [];
  }

  #noteGap(capability: string, path: string, error: unknown): undefined {
    const { kind } = vaultFailure(error);
    if (kind !== 'denied' && kind !== 'rejected') throw error;
    const request = `${capability} ${sanitize(path)}`;
    this.gaps.add(
      kind === 'denied'
        ? `Your token may not ${request}. Add that permission (docs/reference/setup.md#the-policy-for-removing-a-namespace).`
        : `Vault refuses to ${request}: ${sanitize(messageOf(error))}`,
    );
    return undefined;
  }
}
