# ---- Where Vault gets the keys that verify the cluster's tokens: from the issuer (discovery), or as a copy.

plan_keys() {
  read_key_config
  check_key_config
  if ! $COPY_KEYS && { [ "$discovery" = "\"$ISSUER\"" ] || matches "$current" '^"jwks_(url|pairs)"'; }; then
    note "Vault keeps fetching the cluster's keys as $config says."
  elif has_line "$current" "$KEYS"; then
    note 'Vault has the keys that the cluster had when this script was printed. For newer keys, print it again.'
    # Trying discovery is a change, and would fail logins for a moment if Vault cannot fetch the keys.
    $COPY_KEYS || $IS_LOCAL_ISSUER || note "Once Vault can reach $ISSUER, let it follow their rotation:" \
      "  printf %s $(as_word "$with_discovery") | $YOUR_VAULT write $config -"
  elif $COPY_KEYS; then
    plan_copy_of_keys 'setup was given --copy-keys'
  elif $IS_LOCAL_ISSUER; then
    plan_copy_of_keys "the issuer $ISSUER is a name that only this cluster knows"
  else
    plan discover-keys "$config" "$with_discovery" \
      "let $config fetch the cluster's keys from $ISSUER, or copy them if Vault cannot" "$(lost_keys)"
  fi
}

# A write replaces the whole configuration, so both new ones repeat the $rest of the $current one.
read_key_config() {
  config=auth/$ACCOUNTS/config
  current=''
  if has_mount "$ACCOUNTS"; then current=$(read_settings "$config"); fi
  current=$(without "$current" '^"status"|": (""|\[\]|[{][}]|null)$')
  discovery=$(setting "$current" oidc_discovery_url)
  rest=$(without "${current:-$ALGORITHMS}" '^"(jwt_validation_pubkeys|jwks_|oidc_discovery_)')
  unbound=$(without "$rest" '^"bound_issuer"')
  # The script binds the issuer only together with discovery. Any other bound_issuer is yours.
  if [ "$discovery" != "\"$ISSUER\"" ] && [ "$(setting "$rest" bound_issuer)" = "$discovery" ]; then rest=$unbound; fi
  CONFIG_WITH_COPY=$(json_object "$rest" "$KEYS")
  with_discovery=$(json_object "$unbound" "\"oidc_discovery_url\": \"$ISSUER\"" "\"bound_issuer\": \"$ISSUER\"")
}

check_key_config() {
  if $COPY_KEYS && matches "$current" '^"(jwks_url|jwks_pairs|oidc_discovery_ca_pem)"'; then
    refuse_to_undo "$config" "$CONFIG_WITH_COPY" \
      "Vault fetches the cluster's keys as an administrator has configured it, and setup was given --copy-keys."
  fi
  if [ "$discovery" != "\"$ISSUER\"" ] && matches "$current" '^"oidc_discovery_ca_pem"'; then
    refuse_to_undo "$config" "$CONFIG_WITH_COPY" \
      "Vault fetches keys from $discovery with a CA of its own, but the cluster's issuer is $ISSUER."
  fi
  bound=$(setting "$rest" bound_issuer)
  if [ -n "$bound" ] && [ "$bound" != "\"$ISSUER\"" ]; then
    refuse_to_undo "$config" "$(json_object "$(without "$current" '^"bound_issuer"')")" \
      "$config has bound_issuer $bound, and would refuse the tokens of the cluster's issuer $ISSUER."
  fi
}

plan_copy_of_keys() {
  plan write "$config" "$CONFIG_WITH_COPY" "copy the cluster's keys to $config" "$(lost_keys)"
  note_copy_of_keys "$1"
}

note_copy_of_keys() {
  note "Vault has a copy of the cluster's keys, since $1." 'When the cluster gets a new key, run:' \
    "  $COMMAND > setup.sh && sh setup.sh"
}

lost_keys() {
  items_of "$(setting "$current" jwt_validation_pubkeys)" | tr , '\n' | while read -r key; do
    contains "$KEYS" "$key" || lines '  < a key that the cluster did not have when this script was printed'
  done
}
