import type { SetupPlan } from '../plan.ts';

export const OUTPUTS = ['script', 'terraform'] as const;

/** What `setup` is asked for, by its flags and its access file together. */
export interface SetupOptions extends Omit<SetupPlan, 'cluster' | 'vault' | 'invocation'> {
  readonly cluster?: string | undefined;
  readonly podVaultAddr?: string | undefined;
  /** A file, or `PUBLIC_CAS`. */
  readonly podVaultCacert?: string | undefined;
  readonly podVaultServerName?: string | undefined;
  readonly output: (typeof OUTPUTS)[number];
  readonly remove?: boolean;
  readonly import?: boolean;
}

/** The flags that were given. They have no defaults yet, because a default must not override the file. */
export interface SetupCommand extends Partial<Omit<SetupOptions, 'engines' | 'grants'>> {
  readonly filename?: string;
}

export const DEFAULT_OPTIONS = {
  kv: 'secret',
  folder: 'apps',
  namespace: 'kubernetes-vault',
  output: 'script',
} as const;

/** As the pods' CA, this word means that a public CA has issued Vault's certificate. */
export const PUBLIC_CAS = 'public';

/** A mistake in what `setup` was given. The message says what to do. */
export class SetupError extends Error {}
