# ---- Every change to Vault or to your files is made here.

# apply ACTION TARGET, with the change's body as its input
apply() {
  case $1 in
    enable) vault auth enable -path="$2" -description="$MARK" "$(cat)" && read_accessors ;;
    write) vault write "$2" - ;;
    write-policy) with_accessors | vault policy write "$2" - ;;
    delete-policy) vault policy delete "$2" ;;
    discover-keys) discover_or_copy_keys "$2" ;;
    write-file) cat >"$2" ;;
  esac
}

discover_or_copy_keys() {
  if discover_keys "$1" 2>/dev/null; then
    note "Vault fetches the cluster's keys from $ISSUER, and follows their rotation (OIDC discovery)."
  else
    note_copy_of_keys "it cannot fetch them from the issuer $ISSUER"
    lines "$CONFIG_WITH_COPY" | vault write "$1" -
  fi
}

# Vault fetches the keys only at a login. If it finds the signature of this empty token wrong, it has got them.
discover_keys() (
  export VAULT_CLIENT_TIMEOUT=20 VAULT_MAX_RETRIES=0
  vault write "$1" - || exit
  vault write "auth/$ACCOUNTS/login" role=role-id jwt=eyJhbGciOiJSUzI1NiJ9.e30.AAAA 2>&1 |
    grep -q 'failed to verify id token signature'
)
