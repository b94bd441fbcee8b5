/** The script's steps for the chart's values. They end with the commands that apply them. */
import { stringify } from 'yaml';
import { quoted } from '../base/shell-quote.ts';
import { choiceFlags, withChoiceInCommands } from '../kube/api/kubeconfig-choice.ts';
import { deployAdvice } from './next-steps.ts';
import { CONTROLLERS_ROLE, namesInVault, type SetupPlan } from './plan.ts';
import { sh } from './shell.ts';
import { setupValues } from './values.ts';

/** Holds what has to override a values.yaml that the script must not rewrite. */
const OVERRIDES = 'values.setup.yaml';

/** Helm reads YAML 1.1, in which a name such as `no` needs quotes. */
function printYaml(values: object): string {
  const options = { lineWidth: 0, singleQuote: true, aliasDuplicateObjects: false };
  return `cat <<'VALUES'\n${stringify(values, { version: '1.1', ...options })}VALUES`;
}

export function checkValues({ cluster }: SetupPlan): string {
  return sh`# The first line of a file of values tells whether someone has edited it.
header() { lines "# setup rewrites this file for the cluster ${cluster.name} until you edit it. Checksum: $(cksum | awk '{ print $1 }')"; }
is_unedited() { [ ! -e "$1" ] || [ "$(sed 1q "$1")" = "$(sed 1d "$1" | header)" ]; }
is_unedited ${OVERRIDES} ||
  refuse '${OVERRIDES} was edited, or is for another cluster. Move your changes to values.yaml, and delete it.'`;
}

export function writeValues(plan: SetupPlan): string {
  const { accounts, controllers } = namesInVault(plan.cluster.name);
  const values = setupValues(plan);
  // Without a list, a limit that was added to values.yaml stays in force.
  const access = {
    ...(plan.namespaces && { namespaces: plan.namespaces }),
    folder: values.namespaceRoles.folder,
    grants: plan.grants ?? [],
  };
  const { choice = {} } = plan.cluster;
  const advice = deployAdvice(plan.cluster).map(
    (line) => `\necho ${quoted(withChoiceInCommands(line, choice))}`,
  );
  const helmFlags = choiceFlags(choice, '--kube-context');
  const role = `auth/${accounts}/role/${CONTROLLERS_ROLE}`;
  return sh`# The chart's values. An edited values.yaml is left as it is, and ${OVERRIDES} overrides it.
values() {
  ${printYaml(values)}
  printf 'rollouts:\n  enabled: %s\n' "$rollouts"
}
access_values() {
  ${printYaml({ namespaceRoles: access })}
}
# The chart refuses a second way to log in or to find the CA. And with allowAll, watchNamespace guards the named AppRoles.
values_for_other_installation() {
  values | awk -v keeps_watch="$(grep -Ec '^[^#]*allowAll"?: *true' values.yaml)" '
    !(keeps_watch && /^watchNamespace:/) { print }
    /^  auth:$/ { print "    token: { existingSecret: \"\" }\n    approle: { roleId: \"\", existingSecret: \"\" }" }
    /^  ca:$/ { print "    existingConfigMap: \"\"\n    existingSecret: \"\"" }'
}
write_values() {
  text=$("$2" | header; "$2")
  if [ -e "$1" ]; then cp "$1" "$work/values"; else : >"$work/values"; fi
  [ "$text" != "$(cat "$work/values")" ] || return 0
  if will "write $1"; then lines "$text" >"$1"; fi
  [ ! -s "$work/values" ] || lines "$text" | show_difference "$work/values" | sed '/Checksum: /d'
}
files='-f values.yaml -f ${OVERRIDES}'
# Versions before the checksum knew no grants.
if is_unedited values.yaml || values | sed '/^  grants:/,/^[a-z]/{ /^ /d; }' | cmp -s values.yaml -; then
  write_values values.yaml values
  # Someone may still pass the second file to Helm, so it must not keep outdated grants.
  if [ -e ${OVERRIDES} ]; then write_values ${OVERRIDES} access_values; else files='-f values.yaml'; fi
elif grep -Eq "loginMount\"?: *.?${accounts}" values.yaml; then
  write_values ${OVERRIDES} access_values
  $dry_run || values | diff values.yaml - ||
    echo 'values.yaml was not changed, and differs as shown above (<: your file, >: setup). ${OVERRIDES} has the folder and the grants.'
else
  write_values ${OVERRIDES} values_for_other_installation
  $dry_run || echo 'values.yaml is from another kind of installation, and was not changed. ${OVERRIDES} turns namespace roles on.'
fi
if $dry_run; then exit; fi

# The new values give the controllers a new login, which needs their rights on the named AppRoles too.
if grep -Eq '^[^#]*(approles"?:|allowAll"?: *true)' values.yaml; then
  read_settings ${accounts} ${role}
  has "$(setting token_policies)" , || has "$(added_rules ${controllers})" /secret-id ||
    stop 'Vault is prepared, but with the new values, the controllers could no longer serve the named AppRoles of values.yaml.' \
      'Give their new login the policy that they have now, here kubernetes-vault, and run the script again:' \
      '  vault write ${role} role_type=jwt token_policies=${controllers},kubernetes-vault'
fi
echo 'Vault is ready. Install or upgrade the chart with:'
echo "  helm upgrade --install kubernetes-vault deploy/helm/kubernetes-vault -n ${plan.namespace} --create-namespace $files"${helmFlags && quoted(helmFlags)}${advice.join('')}`;
}
