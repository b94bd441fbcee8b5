# Written by make generate, from src/cli/common/access/policies.ts.

# Create roles of exactly this shape. The controllers can neither change a role nor learn its role_id.
# OpenBao 2.7.4 compares each value in its second form. Vault 1.21 would store an empty value as "no limit".
path "auth/quick-start-pods/role/+" {
  capabilities        = ["create"]
  required_parameters = ["token_policies", "token_period", "secret_id_num_uses", "secret_id_ttl"]
  allowed_parameters  = { token_policies = ["quick-start-own-folder", ["quick-start-own-folder"]], token_period = ["24h", 86400], secret_id_num_uses = ["1", 1], secret_id_ttl = ["10m", 600] }
  denied_parameters   = { token_policies = ["", []], token_period = ["", []], secret_id_num_uses = ["", []], secret_id_ttl = ["", []] }
}
# Let the doctor try that with a role whose name no namespace can have, and delete that role again.
path "auth/quick-start-pods/role/_doctor" {
  capabilities        = ["create", "delete"]
  required_parameters = ["token_policies", "token_period", "secret_id_num_uses", "secret_id_ttl"]
  allowed_parameters  = { token_policies = ["quick-start-own-folder", ["quick-start-own-folder"]], token_period = ["24h", 86400], secret_id_num_uses = ["1", 1], secret_id_ttl = ["10m", 600] }
  denied_parameters   = { token_policies = ["", []], token_period = ["", []], secret_id_num_uses = ["", []], secret_id_ttl = ["", []] }
}
# Mint wrapped secret_ids, and destroy unused ones.
path "auth/quick-start-pods/role/+/secret-id" {
  capabilities     = ["update"]
  min_wrapping_ttl = "1s"
}
path "auth/quick-start-pods/role/+/secret-id-accessor/destroy" { capabilities = ["update"] }
# Renew each pod's token while the pod lives, and revoke it afterwards.
path "auth/token/lookup-accessor" { capabilities = ["update"] }
path "auth/token/renew-accessor" { capabilities = ["update"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
# See that a secret has a new version, for rollouts. Metadata holds no values.
path "secret/metadata/apps/*" { capabilities = ["read"] }
# Let the doctor check what setup has created. The list of engines tells it which rules can match.
path "sys/mounts" { capabilities = ["read"] }
path "sys/mounts/auth/quick-start-accounts" { capabilities = ["read"] }
path "sys/mounts/auth/quick-start-pods" { capabilities = ["read"] }
path "auth/quick-start-accounts/config" { capabilities = ["read"] }
path "auth/quick-start-accounts/role/role-id" { capabilities = ["read"] }
path "sys/policies/acl/quick-start-own-role-id" { capabilities = ["read"] }
path "sys/policies/acl/quick-start-own-folder" { capabilities = ["read"] }
path "sys/policies/acl/quick-start-controllers" { capabilities = ["read"] }
path "sys/policies/acl/quick-start-grants.*" { capabilities = ["read"] }
# Let the doctor check the shape of each role. None of these paths shows a role_id.
path "auth/quick-start-pods/role" { capabilities = ["list"] }
path "auth/quick-start-pods/role/+/policies" { capabilities = ["read"] }
path "auth/quick-start-pods/role/+/period" { capabilities = ["read"] }
path "auth/quick-start-pods/role/+/token-ttl" { capabilities = ["read"] }
path "auth/quick-start-pods/role/+/secret-id-num-uses" { capabilities = ["read"] }
path "auth/quick-start-pods/role/+/secret-id-ttl" { capabilities = ["read"] }
