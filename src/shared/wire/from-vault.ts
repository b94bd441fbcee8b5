/** The admission policy serves each Secret whose name begins with this from Vault: docs/how-to/charts.md. */
export const FROM_VAULT_PREFIX = 'from-vault.';
