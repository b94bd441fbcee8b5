# Written by make generate, from src/cli/common/access/policies.ts.

# A pod reads the folder that is named like its role.
path "secret/data/apps/{{identity.entity.aliases.ACCESSOR.metadata.role_name}}/*" { capabilities = ["read"] }
