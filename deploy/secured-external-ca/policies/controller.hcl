# The controller's rights in Vault, for each AppRole: mint wrapped secret_ids, and destroy unused ones. The built-in
# policy "default" lets it look up and renew its own token.

path "auth/approle/role/sample-app/secret-id" {
  capabilities = ["update"]
  # Vault returns only wrapped secret_ids, which can be unwrapped once.
  min_wrapping_ttl = "1s"
}

path "auth/approle/role/sample-app/secret-id-accessor/destroy" {
  capabilities = ["update"]
}

# Certificates for the metrics server (prometheus.tls).
path "intermediate-ca/issue/kubernetes-vault" {
  capabilities = ["update"]
}
