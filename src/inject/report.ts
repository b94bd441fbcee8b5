import { fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { parseRoleName } from '../wire/role-name.ts';
import { AGENT_LABEL, type App, type Reviews } from './policy.ts';

/** An app, and what the policy for the injector's annotations makes of it. */
interface ReviewedApp extends App {
  readonly review: Reviews['agent'];
}

/**
 * Says which apps of the Vault Agent Injector can move. The report is a shell script: it creates their AppRoles, and
 * prints the rules for the chart's values.
 */
export function migrationReport(all: readonly ReviewedApp[]): string {
  const apps = all.filter(({ review }) => review.asksAgent);
  if (apps.length === 0) return `# None of the ${all.length} apps uses the Vault Agent Injector.\n`;
  const movable = apps.filter((app) => obstaclesOf(app).length === 0);
  const lines = [
    `# ${movable.length} of ${apps.length} apps can move off the Vault Agent Injector.`,
    ...apps.flatMap(describe).map((line) => `# ${line}`.trimEnd()),
    ...(movable.length === 0 ? [] : commands(movable)),
  ];
  return `${lines.join('\n')}\n`;
}

function obstaclesOf({ review }: ReviewedApp): string[] {
  return [
    ...(parseRoleName(review.role) === undefined ? ['vault.hashicorp.com/role names no role'] : []),
    ...review.unsupported.map((what) => `${what} is not supported`),
    ...review.problems,
  ];
}

/** All of it becomes comments, so no line break from a manifest may get through. */
function describe(app: ReviewedApp): string[] {
  const obstacles = obstaclesOf(app);
  const used = Object.keys(app.review.agent).filter((key) => !/^(agent-inject|role)$/.test(key));
  return [
    '',
    `${obstacles.length === 0 ? '✓' : '✗'} ${app.title}, role ${sanitize(app.review.role)}`,
    ...used.map((key) => `    uses ${sanitize(key)}`),
    ...obstacles.map((why) => `    stays with the injector: ${sanitize(why)}`),
  ];
}

/** Anyone can name any role in a manifest, so the script gives a pod only what it can get today. */
const SCRIPT = String.raw`
# Run this file with sh, logged in to Vault. It creates an AppRole with the policies of each Kubernetes auth role,
# changes nothing that exists, and prints the rules to add to the chart's values.
set -euf
field() { vault read -field="$2" "$1" | tr -d '[]'; }
lists() {
  for pattern in $(field "$1" "bound_service_account_$2"); do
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
  if ! existing=$(vault read -field=token_policies "$approle" 2>&1); then
    case "$existing" in 'No value found'*) ;; *) echo "$existing" >&2; exit 1 ;; esac
    vault write "$approle" token_policies="$(echo "$policies" | tr ' ' ,)" \
      token_period=24h secret_id_num_uses=1 secret_id_ttl=10m >&2
  elif [ "$existing" != "[$policies]" ]; then
    echo "skipped: $approle exists, but its policies differ from those of $login" >&2; return
  fi
  role_id=$(vault read -field=role_id "$approle/role-id")
  echo "    - { approles: ['$role'], namespaces: ['$namespace'], serviceAccounts: ['$account'],"
  echo "        hostNetwork: $host_network, roleIds: { '$role': '$role_id' } }"
}

printf 'authorization:\n  rules:\n'`;

function commands(apps: readonly ReviewedApp[]): string[] {
  const label = ({ namespace }: ReviewedApp) =>
    `#   kubectl label namespace ${shell(namespace)} ${AGENT_LABEL}=enabled`;
  return [
    SCRIPT,
    ...new Set(apps.map(move)),
    '',
    '# After `helm upgrade` with these rules, label the namespaces. Each app moves when its pods are replaced.',
    ...new Set(apps.map(label)),
  ];
}

function move({ namespace, review: { agent, env, role, pod } }: ReviewedApp): string {
  const mount = (agent['auth-path'] ?? 'kubernetes').replace(/^\/?auth\/|\/$/g, '');
  const spec = fields(pod['spec']);
  return shell(
    'move',
    `auth/${mount}/role/${role}`,
    `auth/${env['VAULT_APPROLE_MOUNT'] ?? 'approle'}/role/${role}`,
    namespace,
    text(spec['serviceAccountName'] ?? spec['serviceAccount']) ?? 'default',
    String(spec['hostNetwork'] === true),
  );
}

function shell(...words: readonly string[]): string {
  const quoted = (word: string) => `'${sanitize(word).replaceAll("'", String.raw`'\''`)}'`;
  return words.map((word) => (/^[\w./-]+$/.test(word) ? word : quoted(word))).join(' ');
}
