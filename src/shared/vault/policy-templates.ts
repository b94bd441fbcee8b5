/** The placeholders in the policies of namespace roles. Each names an auth mount by its accessor. */

/** At the mount for service accounts, an alias is named after its namespace. */
export function namespacePlaceholder(accessor: string): string {
  return `{{identity.entity.aliases.${accessor}.name}}`;
}

/** Of an AppRole's metadata, only `role_name` is set by Vault. The rest comes from the client that mints a secret_id. */
export function rolePlaceholder(accessor: string): string {
  return `{{identity.entity.aliases.${accessor}.metadata.role_name}}`;
}
