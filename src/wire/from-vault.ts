/** The admission policy serves each Secret whose name begins with this from Vault: docs/guide/from-vault.md. */
export const FROM_VAULT_PREFIX = 'from-vault.';
