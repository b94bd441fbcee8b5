import { randomBytes } from 'node:crypto';
import { until } from '../test/support/until.ts';
import type { Cluster } from './cluster.ts';

/** All that a pod of the role says about Vault. */
export function annotationsOf(role: string): Record<string, string> {
  return {
    'pod.boostport.com/vault-approle': role,
    'pod.boostport.com/vault-env': `DB_PASSWORD = ${secretPath(role)}#password`,
  };
}

/** Where Vault has the secret of a role's pods. */
function secretPath(role: string): string {
  return `secret/data/${role}`;
}

/** Gives each role a secret of its own, which its pods alone may read. */
export async function provideSecrets(
  vault: Cluster['vault'],
  roles: readonly string[],
): Promise<void> {
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  const provide = async (role: string) => {
    const path = secretPath(role);
    const policy = `path "${path}" { capabilities = ["read"] }`;
    await vault.request('PUT', `sys/policies/acl/${role}`, { policy });
    await vault.request('POST', `auth/approle/role/${role}`, { token_policies: ['default', role] });
    const data = { password: randomBytes(16).toString('hex') };
    // OpenBao refuses to write for a moment after the mount.
    await until(`Vault has ${path}`, () => vault.request('POST', path, { data }));
  };
  await Promise.all(roles.map(provide));
}
