/** The admission policy serves each Secret whose name begins with this from Vault: docs/how-to/charts.md. */
export const FROM_VAULT_PREFIX = 'from-vault.';

/** What a message advises wherever a secret can't come from Vault directly. */
export const A_REAL_SECRET = 'a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)';

/** The limits in deploy/policies/pieces/names-from-vault.cel. They apply only to a pod without our annotations. */
export const SEARCH_LIMITS = { containers: 1_000, volumes: 1_000, entries: 20_000 } as const;
