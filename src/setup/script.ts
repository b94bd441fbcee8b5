/** The script that `setup` prints: POSIX sh, for a Vault administrator to read before running it. */
import { stringify } from 'yaml';
import { mountMark, POLICY_MARKER } from './marks.ts';
import { namesInVault, type SetupPlan } from './plan.ts';
import { setupPolicies } from './policies.ts';
import { setupRoles } from './roles.ts';
import { setupValues } from './values.ts';

export function setupScript(plan: SetupPlan): string {
  const parts = [introduction, checks, mounts, policies, roles, clusterKeys, values];
  return `${parts.map((part) => part(plan)).join('\n\n')}\n`;
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

function introduction({ cluster, vault, kv, folder }: SetupPlan): string {
  return `#!/bin/sh
# Prepares Vault for kubernetes-vault in the cluster ${cluster.name}, and writes values.yaml for the chart.
# Afterwards, the pods of each namespace can read ${kv}/${folder}/NAMESPACE/, including what is there already.
# Run it as an administrator of Vault. It is safe to run again.
set -eu
unset BAO_ADDR BAO_NAMESPACE BAO_FORMAT VAULT_FORMAT
export VAULT_ADDR=${quoted(vault.address)} VAULT_NAMESPACE=${quoted(vault.namespace ?? '')}
stop() { printf '%s\\n' "$@" >&2; exit 1; }
has() { printf '%s\\n' "$1" | grep -q "$2"; }
program=$(command -v vault || command -v bao) || stop 'Found neither vault nor bao on the PATH.'
# Vault's address may lead to a sealed node among others. Only a new process opens a new connection.
vault() (
  case " $*" in *' -') input=$(cat) ;; *) input= ;; esac
  for _ in 1 2 3 4 5 6; do
    { said=$(printf '%s\\n' "$input" | command "$program" "$@" 2>&1 >&3) && code=0 || code=$?; } 3>&1
    has "$said" 'Code: 50[23]' || break
  done
  [ -z "$said" ] || printf '%s\\n' "$said" >&2
  exit "$code"
)`;
}

function checks(plan: SetupPlan): string {
  const { cluster, kv } = plan;
  const { accounts, pods, ownRoleId, ownFolder, controllers } = namesInVault(cluster.name);
  return `# 1. Change nothing if a name is taken. What this script creates carries these marks.
mark=${quoted(mountMark(plan))}
last_line='${POLICY_MARKER}'
taken() { stop "$1 exists, and setup has not created it. Nothing was changed: choose another name with --cluster."; }
mounts=$(vault auth list)
policies=$(vault policy list)
for mount in ${accounts} ${pods}; do
  has "$mounts" "^$mount/ " || continue
  found=$(vault read -field=description "sys/auth/$mount")
  has "$found" '^kubernetes-vault setup: ' || taken "auth/$mount"
  [ "$found" = "$mark" ] || stop "auth/$mount was set up for something else, so nothing was changed." \\
    "  then: $found" "  now:  $mark" \\
    "Repeat the flags of the first setup, or give another cluster its own name with --cluster." \\
    "To take the mounts over, as for a rebuilt cluster: for m in ${accounts} ${pods}; do vault auth tune -description='$mark' \\$m; done"
done
for policy in ${ownRoleId} ${ownFolder} ${controllers}; do
  has "$policies" "^$policy$" || continue
  found=$(vault policy read "$policy")
  has "$found" "^$last_line" || taken "The policy $policy"
done
[ "$(vault read -field=type sys/mounts/${kv})" = kv ] ||
  stop "Found no KV engine at ${kv}/. Name yours with --kv, or create one: vault secrets enable -path=${kv} kv-v2"
found=$(vault read sys/mounts/${kv})
if has "$found" '^options .*version:2'; then
  data=${kv}/data on_metadata=read rollouts=true
else
  data=${kv} on_metadata=deny rollouts=false
  echo '${kv}/ is a KV engine of version 1. Rollouts need version 2, and stay off.'
fi`;
}

function mounts({ cluster }: SetupPlan): string {
  const { accounts, pods } = namesInVault(cluster.name);
  return `# 2. One auth mount for service account tokens, and one for the AppRoles of the namespaces.
has "$mounts" '^${accounts}/ ' || vault auth enable -path=${accounts} -description="$mark" jwt
has "$mounts" '^${pods}/ ' || vault auth enable -path=${pods} -description="$mark" approle
accounts=$(vault read -field=accessor sys/auth/${accounts})
pods=$(vault read -field=accessor sys/auth/${pods})
# With lockout, five failed logins of one pod would lock its whole namespace.
echo '{"user_lockout_config": {"lockout_disable": true}}' | vault write sys/auth/${pods}/tune -`;
}

function policies(plan: SetupPlan): string {
  const texts = setupPolicies(plan, {
    accountsAccessor: '$accounts',
    podsAccessor: '$pods',
    dataPrefix: '$data',
    onMetadata: '$on_metadata',
  });
  const writes = Object.entries(texts).map(
    ([name, text]) => `write_policy ${name} <<POLICY\n${text}\nPOLICY`,
  );
  return `# 3. The policies.
write_policy() {
  found=$last_line
  if has "$policies" "^$1$"; then found=$(vault policy read "$1"); fi
  { cat; printf '%s\\n' "$found" | sed -n "/^$last_line/,\\$p"; } | vault policy write "$1" -
}
${writes.join('\n')}`;
}

function roles(plan: SetupPlan): string {
  const writes = setupRoles(plan).map(
    ({ path, settings }) => `echo ${quoted(JSON.stringify(settings))} | vault write ${path} -`,
  );
  return `# 4. The logins with a service account token, and the roles of the namespaces with grants.\n${writes.join('\n')}`;
}

/** In another cluster, where Vault may run, such a name means that other cluster. */
const IN_CLUSTER = /^https:\/\/kubernetes(?:\.default(?:\.svc(?:\.[^/]*)?)?)?(?::\d+)?\/?$/;
/** All that Kubernetes signs with, so that a new key may be of another type. */
const ALGORITHMS = 'jwt_supported_algs=RS256,ES256,ES384,ES512';
/** Well-formed, and signed by no one: `{"alg":"RS256"}`, `{}`, and three zero bytes. */
const UNSIGNED_TOKEN = 'eyJhbGciOiJSUzI1NiJ9.e30.AAAA';

function clusterKeys({ cluster, copyKeys }: SetupPlan): string {
  const { accounts } = namesInVault(cluster.name);
  const keys = cluster.keys.map((key) => `jwt_validation_pubkeys=${quoted(key)}`);
  const copy = `# 5. The keys with which Vault verifies the cluster's tokens.
issuer=${quoted(cluster.issuer)}
copy_keys() {
  vault write auth/${accounts}/config ${ALGORITHMS} \\
${keys.join(' \\\n')}
  printf '%s\\n' "Vault has a copy of the cluster's keys, since $1." \\
    'When the cluster gets a new key, run kubernetes-vault setup and its script again.'
}`;
  if (copyKeys) return `${copy}\ncopy_keys 'setup was given --copy-keys'`;
  if (IN_CLUSTER.test(cluster.issuer)) {
    return `${copy}\ncopy_keys "the issuer $issuer is a name that only this cluster knows"`;
  }
  return `${copy}
# Vault fetches the keys only at a login. If it finds a dummy's signature wrong, it has got them.
discover_keys() (
  export VAULT_CLIENT_TIMEOUT=20 VAULT_MAX_RETRIES=0
  vault write auth/${accounts}/config ${ALGORITHMS} oidc_discovery_url="$issuer" bound_issuer="$issuer" &&
    vault write auth/${accounts}/login role=role-id jwt=${UNSIGNED_TOKEN} 2>&1 | grep -q 'failed to verify id token signature'
) >/dev/null 2>&1
if [ "$(vault read -field=oidc_discovery_url auth/${accounts}/config 2>/dev/null)" = "$issuer" ] || discover_keys; then
  printf '%s\\n' "Vault fetches the cluster's keys from $issuer, and follows their rotation (OIDC discovery)."
else
  copy_keys "it cannot fetch them from the issuer $issuer"
fi`;
}

function values(plan: SetupPlan): string {
  // Helm reads YAML 1.1, in which a name such as `no` needs quotes.
  const text = stringify(setupValues(plan), { version: '1.1', lineWidth: 0, singleQuote: true });
  return `# 6. The chart's values. An existing file is left as it is.
values() {
  cat <<'VALUES'
${text}VALUES
  printf 'rollouts:\\n  enabled: %s\\n' "$rollouts"
}
[ -e values.yaml ] || values >values.yaml
values | diff values.yaml - ||
  echo 'values.yaml was not changed, and differs as shown above (<: your file, >: setup). Check it before you go on.'
echo 'Vault is ready. Install the chart with:'
echo '  helm install kubernetes-vault deploy/helm/kubernetes-vault -n ${plan.namespace} --create-namespace -f values.yaml'`;
}
