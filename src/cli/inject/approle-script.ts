/**
 * Generates the part of the migration report that moves apps to AppRoles: a shell script that creates the AppRoles and
 * prints the authorization rules for the chart's values. An administrator runs the script, but tenants wrote the
 * manifests, so text from a manifest reaches a command only if it is a valid name.
 */
import { shellCommand } from '../../shared/base/shell-quote.ts';
import { parseRoleName } from '../../shared/wire/role-name.ts';
import { parseAuthMount } from '../../shared/wire/vault-address.ts';
import type { App } from '../common/admission/policy.ts';
import { serviceAccountOf } from '../common/model/workloads.ts';
import type { EvaluatedApp } from './predict-failures.ts';

/**
 * A valid Kubernetes name. Names end up in the authorization rules, where `*` would be a wildcard and a quote would end
 * the string.
 */
const VALID_NAME = /^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/;

/** Returns the reasons why the script cannot move this app, if there are any. */
export function scriptBlockers(app: EvaluatedApp, mount: string): string[] {
  const { agent, role } = app.variables;
  const authPath = agent['auth-path'];
  const names = { namespace: app.namespace, 'service account': serviceAccountOf(app.pod) };
  return [
    ...(parseRoleName(role) === undefined ? ['vault.hashicorp.com/role names no role'] : []),
    ...Object.entries(names)
      .filter(([, name]) => !VALID_NAME.test(name))
      .map(([field]) => `the name of its ${field} is not valid`),
    // The script copies policies from the role at `mount`. If the app logs in at a different mount, the role of the
    // same name at `mount` may belong to an unrelated app.
    ...(authPath && parseAuthMount(authPath) !== mount
      ? [`it logs in at ${authPath}, but this cluster's mount (--auth-path) is auth/${mount}`]
      : []),
  ];
}

export function isOnHostNetwork({ pod }: App): boolean {
  return pod.spec?.hostNetwork === true;
}

/**
 * A manifest can name any role. So the script checks that the Kubernetes auth role already admits the pod's service
 * account, and grants only the access that the pod has today. The shell function `lists ROLE FIELD NAME` tests whether
 * the role's `bound_service_account_FIELD` has a pattern that matches NAME.
 */
const SCRIPT_HEADER = String.raw`
# Run this file with sh, logged in to Vault. It creates an AppRole with the policies and CIDR limits of each
# Kubernetes auth role, changes nothing that exists, and prints the rules to add to the chart's values.
set -euf
field() { vault read -field="$2" "$1" | tr -d '[]'; }
lists() {
  for pattern in $(field "$1" "bound_service_account_$2"); do
    case "$pattern" in *[!a-z0-9.*-]*) continue ;; esac # to Vault, only * is special
    case "$3" in $pattern) return 0 ;; esac
  done
  return 1
}
move() {
  login=$1 approle=$2 namespace=$3 account=$4 host_network=$5 role=$(basename "$2")
  if ! { lists "$login" namespaces "$namespace" && lists "$login" names "$account"; }; then
    echo "skipped: $login does not list the service account $namespace/$account" >&2; return
  fi
  policies=$(field "$login" token_policies)
  cidrs=$(field "$login" token_bound_cidrs)
  if ! existing=$(vault read -field=token_policies "$approle" 2>&1); then
    case "$existing" in 'No value found'*) ;; *) echo "$existing" >&2; exit 1 ;; esac
    vault write "$approle" token_policies="$(echo "$policies" | tr ' ' ,)" \
      token_bound_cidrs="$(echo "$cidrs" | tr ' ' ,)" token_period=24h secret_id_num_uses=1 secret_id_ttl=10m >&2
  elif [ "$existing" != "[$policies]" ] || [ "$(field "$approle" token_bound_cidrs)" != "$cidrs" ]; then
    echo "skipped: $approle exists, but its policies or CIDR limits differ from those of $login" >&2; return
  fi
  role_id=$(vault read -field=role_id "$approle/role-id")
  echo "    - { approles: ['$role'], namespaces: ['$namespace'], serviceAccounts: ['$account'],"
  echo "        hostNetwork: $host_network, roleIds: { '$role': '$role_id' } }"
}

printf 'authorization:\n  rules:\n'`;

/** @param mount the mount of this cluster's Kubernetes auth method */
export function approleScript(apps: readonly EvaluatedApp[], mount: string): string[] {
  return [SCRIPT_HEADER, ...new Set(apps.map((app) => moveCommand(app, mount)))];
}

function moveCommand(app: EvaluatedApp, mount: string): string {
  const { env, role } = app.variables;
  return shellCommand(
    'move',
    `auth/${mount}/role/${role}`,
    `auth/${env['VAULT_APPROLE_MOUNT'] ?? 'approle'}/role/${role}`,
    app.namespace,
    serviceAccountOf(app.pod),
    String(isOnHostNetwork(app)),
  );
}
