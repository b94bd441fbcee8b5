# ---- The secrets engines must be what the policies assume. The script never changes them.

check_engines() {
  ENGINES=$(read_settings sys/mounts)
  find_engine "$KV"
  [ -n "$version" ] ||
    refuse "Found no KV engine at $KV/. Name yours with --kv, or create one: $YOUR_VAULT secrets enable -path=$KV kv-v2"
  [ "$engine" = "$KV" ] || refuse "$KV/ is not an engine, but a folder in the engine $engine/." \
    "Run setup with: --kv $engine --folder '${KV#"$engine/"}/$FOLDER'"
  if [ "$version" = 2 ]; then
    export KV_DATA="$KV/data" ON_METADATA=read ROLLOUTS=true
  else
    # In version 1, a path with metadata/ is an ordinary secret, which the controllers must not read.
    export KV_DATA="$KV" ON_METADATA=deny ROLLOUTS=false
    note "$KV/ is a KV engine of version 1. Rollouts need version 2, and stay off."
  fi
  expected_engines
}

# Sets $engine to the mount that holds a path, and $version to its version if that is a KV engine.
find_engine() {
  engine=$(lines "$ENGINES" | awk -F '"' -v path="$1/" 'index(path, $2) == 1 { print $2 }')
  found=$(setting "$ENGINES" "$engine")
  engine=${engine%/}
  case $(member "$found" type):$(member "$found" version) in
    kv:2 | generic:2) version=2 ;;
    kv:* | generic:*) version=1 ;;
    *) version='' ;;
  esac
}

# Prints a policy's path as "vault kv get" writes it, or nothing unless it leads to the secrets of a KV engine.
kv_path() {
  find_engine "$1"
  case $version:$1 in
    1:*) lines "$1" ;;
    "2:$engine/data/"*) lines "$engine/${1#"$engine/data/"}" ;;
  esac
}

# expect_kv MOUNT VERSION
expect_kv() {
  find_engine "$1"
  correction="In the access file, write: engines: { $engine: $version }"
  [ -n "$version" ] || refuse "Found no KV engine at $1/. Enable it, or correct \"engines\" in the access file."
  [ "$engine" = "$1" ] || refuse "$1/ is not an engine, but a folder in the engine $engine/. $correction"
  [ "$version" = "$2" ] || refuse "$1/ is a KV engine of version $version. $correction"
}

# expect_other_engine read|write GRANTED_PATH
expect_other_engine() {
  find_engine "$2"
  [ -n "$engine" ] ||
    refuse "A grant names $2, and Vault has no secrets engine there. Correct the path, or enable the engine first."
  [ -n "$version" ] || return 0
  [ "$1" = read ] ||
    refuse "A grant has $2 under \"write\", but pods may only read a KV engine. Move the path to \"read\"."
  refuse "A grant names $2, which is in a KV engine. In the access file, add: engines: { $engine: $version }"
}
