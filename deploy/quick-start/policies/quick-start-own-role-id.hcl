# Written by make generate, from src/cli/common/access/policies.ts.

# A service account token gets the role_ids of its namespace (shop, shop.ledger), and nothing else.
path "auth/quick-start-pods/role/{{identity.entity.aliases.ACCESSOR.name}}/role-id" { capabilities = ["read"] }
path "auth/quick-start-pods/role/{{identity.entity.aliases.ACCESSOR.name}}.*" { capabilities = ["read"] }
# The controllers' namespace gets none, or they would hold both keys.
path "auth/quick-start-pods/role/kubernetes-vault/role-id" { capabilities = ["deny"] }
path "auth/quick-start-pods/role/kubernetes-vault.*" { capabilities = ["deny"] }
