/** What the texts of the policies are made from. */
import type { AssignedRole } from './assigned-roles.ts';
import type { SetupPlan } from './plan.ts';

/** What only Vault knows. `apply` passes placeholders for the accessors, and Terraform references to its resources. */
export interface KnownToVault {
  readonly accountsAccessor: string;
  readonly podsAccessor: string;
  /** How a policy's paths to the secrets of the engine `kv` begin: `secret/data` in KV 2, and `secret` in KV 1. */
  readonly dataPrefix: string;
  /** `read` in KV 2. `deny` in KV 1, where a path with `metadata/` would be an ordinary secret. */
  readonly onMetadata: string;
  /** Whether a granted path may begin with a child Vault namespace. `apply` refuses such a path, but Terraform can't tell. */
  readonly mayHaveChildNamespaces?: boolean;
  /** The lines that follow from what the user has added in Vault. Terraform's policies have no such additions. */
  readonly carriedOver?: (assigned: AssignedRole) => readonly string[];
}

export type PolicyPlan = Pick<
  SetupPlan,
  | 'kv'
  | 'folder'
  | 'namespace'
  | 'formerNamespaces'
  | 'namespaces'
  | 'engines'
  | 'grants'
  | 'groups'
  | 'formerServiceAccounts'
  | 'databaseRoles'
  | 'realSecrets'
  | 'secrets'
  | 'invocation'
> & {
  readonly cluster: { readonly name: string };
  readonly vault?: SetupPlan['vault'];
};
