import assert from 'node:assert/strict';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import { createVaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import { mintSecretId } from '../../../src/shared/vault/secret-id.ts';
import type { Push } from '../../../src/shared/wire/push.ts';
import { parseRoleName } from '../../../src/shared/wire/role-name.ts';
import type { OpenBao } from '../real/openbao.ts';

export interface AppRoleOptions {
  readonly roles: readonly string[];
  readonly mount?: string;
  /** How many logins a secret_id allows. 0 means any number; the default is 1. */
  readonly logins?: number;
  /** Created if it is missing. */
  readonly namespace?: string;
  /** The TTL of the roles' tokens, and their max TTL: `20s`. */
  readonly tokenTtl?: string;
  readonly tokenMaxTtl?: string;
}

/** An AppRole method on a real Vault, which creates wrapped secret_ids and pushes for tests. */
export interface AppRole {
  roleId(role: string): string;
  push(role: string, options?: PushOptions): Promise<Push>;
}

interface PushOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly wrappingTtlSeconds?: number;
  /** Vault's address in the push. By default its real one. */
  readonly vaultAddr?: string;
}

/** Mounts an AppRole method with these roles. */
export async function appRoleOn(vault: OpenBao, options: AppRoleOptions): Promise<AppRole> {
  const { mount = 'approle', logins = 1, namespace, tokenTtl = '20m', tokenMaxTtl = '0' } = options;
  const headers = namespace === undefined ? {} : { 'x-vault-namespace': namespace };
  if (namespace !== undefined) await vault.request('POST', `sys/namespaces/${namespace}`);
  await vault.request('POST', `sys/auth/${mount}`, { type: 'approle' }, headers);
  const roleIds = new Map<string, string>();
  for (const role of options.roles) {
    const path = `auth/${mount}/role/${role}`;
    const settings = {
      secret_id_num_uses: logins,
      token_policies: ['default'],
      token_ttl: tokenTtl,
      token_max_ttl: tokenMaxTtl,
    };
    await vault.request('POST', path, settings, headers);
    type RoleId = { data: { role_id: string } };
    const { data } = await vault.request<RoleId>('GET', `${path}/role-id`, undefined, headers);
    roleIds.set(role, data.role_id);
  }
  const token = () => new Secret(vault.rootToken);
  const place = { address: vault.addr, ca: vault.caPem, namespace };
  const client = createVaultClient({ ...place, token }, systemClock);
  return {
    roleId: (role) => roleIds.get(role) ?? assert.fail(`there is no role ${role}`),
    async push(role, { wrappingTtlSeconds = 60, vaultAddr = vault.addr, metadata = {} } = {}) {
      const name = parseRoleName(role) ?? assert.fail(`${role} is no role name`);
      const minted = await mintSecretId(client, {
        mount,
        role: name,
        wrappingTtlSeconds,
        metadata,
      });
      return {
        token: minted.token,
        creationTime: minted.creationTime,
        ttl: minted.ttlSeconds,
        vaultAddr,
        vaultCas: vault.caPem,
        role: name,
        appRoleMount: mount,
        vaultNamespace: namespace,
      };
    },
  };
}
